import assert from 'node:assert/strict';
import type { HistoryEvent } from '../../../../chaos/history/history.js';
import type {
  LockSharing,
  RecordedOperation,
  SeenSubtree,
  RecordedTreeAction,
} from '../../../../chaos/history/znodes.js';
import { checkFencedLock } from '../../../../chaos/invariants/znodes/fenced-lock.js';
import { checkSubtreeWatches } from '../../../../chaos/invariants/znodes/subtree-watch.js';
import { checkTransactions } from '../../../../chaos/invariants/znodes/transactions.js';
import { evidence } from '../planted-histories.js';

interface Call {
  readonly action: RecordedTreeAction;
  readonly process?: string;
  /** The times of the call and of its answer, in ms. */
  readonly ms: readonly [number, number];
  /** An index acknowledges the call. A text is the code of its refusal, except that DEADLINE leaves the outcome open. */
  readonly answer: number | string;
  readonly subtree?: SeenSubtree;
  /** The indexes of the call's receipts. By default, only an acknowledged write has one. */
  readonly receipts?: readonly number[];
}

/** The calls get the ids 1, 2 and so on. */
function historyOf(calls: readonly Call[], more: readonly HistoryEvent[] = []): HistoryEvent[] {
  const events = calls.flatMap(({ action, process = 'p', ms, answer, subtree = {} }, i): HistoryEvent[] => {
    const end = { ns: ms[1] * 1e6, id: i + 1 };
    return [
      { ns: ms[0] * 1e6, type: 'invoke', id: i + 1, process, ...action },
      typeof answer === 'number'
        ? { ...end, type: 'ok', index: answer, subtree }
        : { ...end, type: answer === 'DEADLINE' ? 'info' : 'fail', code: answer },
    ];
  });
  const receipts = (['transaction', 'fenced-write'] as const).map((f) => {
    const found = calls.flatMap(({ action, answer, receipts: given }, i) => {
      const indexes = given ?? (typeof answer === 'number' ? [answer] : []);
      return action.f === f ? indexes.map((index) => ({ id: i + 1, index })) : [];
    });
    return evidence(1000, { kind: 'receipts', f, receipts: found });
  });
  return [...events, ...more, ...receipts].sort((a, b) => a.ns - b.ns);
}

function assertFinds(problems: readonly string[], expected: RegExp): void {
  assert.equal(problems.length, 1, problems.join('\n'));
  assert.match(problems[0]!, expected);
}

const transaction = (...operations: RecordedOperation[]): RecordedTreeAction => ({
  f: 'transaction',
  operations,
});
const READ: RecordedTreeAction = { f: 'read-subtree' };
const CREATE: Call = {
  action: transaction({ op: 'create', name: 'a', value: 'v1' }, { op: 'create', name: 'b', value: 'v2' }),
  ms: [0, 10],
  answer: 5,
};
const CREATED: SeenSubtree = { a: { value: 'v1', version: 0 }, b: { value: 'v2', version: 0 } };
const UPDATE: Call = {
  action: transaction({ op: 'set', name: 'a', value: 'v3' }, { op: 'delete', name: 'b', version: 0 }),
  ms: [20, 30],
  answer: 8,
};
const UPDATED: SeenSubtree = { a: { value: 'v3', version: 1 } };
const SET = transaction({ op: 'set', name: 'a', value: 'v4' });
const SET_IF_NEW = transaction({ op: 'set', name: 'a', value: 'v4', version: 0 });

describe('the checker of transactions', () => {
  const check = (...calls: Call[]): string[] => checkTransactions(historyOf([CREATE, ...calls]));

  it('accepts either state for a read during a transaction', () => {
    const before: Call = { action: READ, ms: [21, 29], answer: 7, subtree: CREATED };
    assert.deepEqual(check(UPDATE, before, { ...before, answer: 8, subtree: UPDATED }), []);
  });

  it('accepts a transaction with an unknown outcome, whether it takes effect late or never', () => {
    const read: Call = { action: READ, ms: [40, 50], answer: 7, subtree: CREATED };
    for (const receipts of [[], [8]])
      assert.deepEqual(check({ ...UPDATE, answer: 'DEADLINE', receipts }, read), []);
  });

  it('finds a transaction that was applied twice, even if its outcome was unknown', () => {
    for (const answer of [9, 'DEADLINE'])
      assertFinds(
        check({ action: SET, ms: [20, 30], answer, receipts: [8, 9] }),
        /2 of p was applied 2 times/,
      );
  });

  it('finds an acknowledged transaction that is lost, and a refused one that took effect', () => {
    assertFinds(check({ ...UPDATE, receipts: [] }), /acknowledged with index 8, but had no effect/);
    assertFinds(check({ ...UPDATE, answer: 'NO_LEADER', receipts: [8] }), /refused with NO_LEADER, but took/);
  });

  it('finds a read that shows half of a transaction', () => {
    const read: Call = { action: READ, ms: [21, 29], answer: 8, subtree: { ...CREATED, ...UPDATED } };
    assertFinds(check(UPDATE, read), /b is v2 \(version 0\), but at index 8 it was absent/);
  });

  it('finds a stale read', () => {
    const read: Call = { action: READ, ms: [40, 50], answer: 7, subtree: CREATED };
    assertFinds(check(UPDATE, read), /read-subtree 3 of p has index 7, but began after transaction 2/);
  });

  it('finds a transaction that took effect although its condition did not hold', () => {
    assertFinds(check(UPDATE, { action: SET_IF_NEW, ms: [40, 50], answer: 9 }), /deserved BAD_VERSION/);
    const absent = transaction({ op: 'absent', name: 'a' });
    assertFinds(check({ action: absent, ms: [40, 50], answer: 9 }), /deserved NODE_EXISTS/);
  });

  it('accepts a conflict only with a transaction that began before the refusal', () => {
    assert.deepEqual(check(UPDATE, { action: SET_IF_NEW, ms: [12, 22], answer: 'BAD_VERSION' }), []);
    assertFinds(check(UPDATE, { action: SET_IF_NEW, ms: [12, 18], answer: 'BAD_VERSION' }), /no state/);
  });

  it('finds a conflict with a state that was over before the call', () => {
    const create = transaction({ op: 'create', name: 'b', value: 'v4' });
    assert.deepEqual(check(UPDATE, { action: create, ms: [25, 50], answer: 'NODE_EXISTS' }), []);
    assertFinds(check(UPDATE, { action: create, ms: [40, 50], answer: 'NODE_EXISTS' }), /no state/);
  });
});

describe('the checker of fenced locks', () => {
  const write = (process: string, token: number, answer: number | string, sharing?: LockSharing): Call => ({
    action: { f: 'fenced-write', token, sharing },
    process,
    ms: [0, 100],
    answer,
  });
  const grant = (
    client: string,
    token: number,
    beginMs: number,
    endMs: number,
    sharing?: LockSharing,
  ): HistoryEvent =>
    evidence(endMs, { kind: 'grant', client, token, sharing, beginNs: beginMs * 1e6, endNs: endMs * 1e6 });

  it('accepts clients that take turns, and a late write that is refused', () => {
    const writes = [write('one', 3, 5), write('one', 3, 6), write('two', 4, 8), write('one', 3, 'FENCED')];
    assert.deepEqual(
      checkFencedLock(historyOf(writes, [grant('one', 3, 0, 10), grant('two', 4, 11, 20)])),
      [],
    );
  });

  it('finds a late write that took effect, even if its client never learned of that', () => {
    const late = { ...write('one', 3, 'DEADLINE'), receipts: [9] };
    assertFinds(
      checkFencedLock(historyOf([write('one', 3, 5), write('two', 4, 8), late])),
      /^one wrote with token 3 at index 9, after two wrote with token 4 at index 8$/,
    );
  });

  it('finds two clients that write with one token', () => {
    assertFinds(
      checkFencedLock(historyOf([write('one', 3, 5), write('two', 3, 8)])),
      /two wrote with token 3/,
    );
  });

  it('accepts readers, and the contenders of a semaphore within its limit, together and in any order', () => {
    for (const sharing of ['reader', 2] as const) {
      const writes = [
        write('two', 4, 6, sharing),
        write('one', 3, 7, sharing),
        write('two', 4, 8, sharing),
        write('three', 5, 9, sharing),
        write('one', 3, 10, sharing),
      ];
      const grants = [
        grant('two', 4, 0, 10, sharing),
        grant('one', 3, 1, 30, sharing),
        grant('three', 5, 11, 20, sharing),
      ];
      assert.deepEqual(checkFencedLock(historyOf(writes, grants)), []);
    }
  });

  it('finds a semaphore above its limit, in its grants and in its writes', () => {
    const grants = ['one', 'two', 'three'].map((client, i) => grant(client, 3 + i, i, 30, 2));
    assertFinds(checkFencedLock(historyOf([], grants)), /^three .* had the lock while one .* and two/);
    const writes = [3, 4, 5, 3, 4].map((token, i) => write(`c${token}`, token, 10 + i, 2));
    assertFinds(checkFencedLock(historyOf(writes)), /^c5 .* had the lock while c3 .* and c4/);
  });

  it('finds a reader beside or before an earlier contender of another kind', () => {
    for (const sharing of [undefined, 2]) {
      const first = grant('one', 3, 20, 30, sharing);
      assertFinds(
        checkFencedLock(historyOf([], [first, grant('two', 4, 21, 25, 'reader')])),
        /had the lock while/,
      );
      assertFinds(
        checkFencedLock(historyOf([], [first, grant('two', 4, 0, 5, 'reader')])),
        /no higher fencing token/,
      );
      assertFinds(
        checkFencedLock(historyOf([write('two', 4, 8, 'reader'), write('one', 3, 9, sharing)])),
        /^one wrote with token 3/,
      );
    }
  });

  it('finds two clients that have the lock at once', () => {
    const grants = [grant('one', 3, 0, 30), grant('two', 4, 11, 20)];
    assertFinds(checkFencedLock(historyOf([], grants)), /two .* had the lock while one/);
  });
});

describe('the checker of subtree watches', () => {
  const LAST: SeenSubtree = { a: { value: 'v4', version: 2 } };
  const check = (...updates: [cause: string, index: number, copy: SeenSubtree][]): string[] => {
    const watched = updates.map(([cause, index, copy], i) =>
      evidence(100 + i, { kind: 'watched', client: 'w', cause, index, copy }),
    );
    return checkSubtreeWatches(
      historyOf([CREATE, UPDATE, { action: SET, ms: [40, 50], answer: 9 }], watched),
    );
  };

  it('accepts every change in order, and a later state in place of changes', () => {
    assert.deepEqual(check(['start', 2, {}], ['changes', 5, CREATED], ['changes', 8, UPDATED]), []);
    assert.deepEqual(check(['start', 6, CREATED], ['behind', 12, LAST]), []);
  });

  it('finds a copy that differs from the tree at its index', () => {
    assertFinds(check(['start', 8, CREATED]), /a is v1 \(version 0\), but at index 8 it was v3/);
    assertFinds(check(['start', 5, CREATED], ['changes', 8, { ...CREATED, ...UPDATED }]), /b is v2/);
  });

  it('finds a change that is left out or repeated, although the copy is right', () => {
    assertFinds(
      check(['start', 5, CREATED], ['changes', 9, LAST]),
      /index 9 after 5, but the next were of 8/,
    );
    assertFinds(check(['start', 9, LAST], ['changes', 9, LAST]), /the next were of none/);
  });

  it('finds a watcher that goes back in time', () => {
    assertFinds(check(['start', 8, UPDATED], ['behind', 6, CREATED]), /went back from index 8 to 6/);
  });
});
