import assert from 'node:assert/strict';
import { nodeId, type MemberId } from '../../../../../lib/base/primitives/index.js';
import type { LogEntry } from '../../../../../lib/consensus/raft/index.js';
import { Applier } from '../../../../../lib/consensus/replica/apply/applier.js';
import { stretchAfter } from '../../../../../lib/consensus/replica/apply/stretch.js';
import { REPLICA_LIMITS } from '../../../../../lib/consensus/replica/limits.js';
import type { ProposalQueue } from '../../../../../lib/consensus/replica/proposals/proposal-queue.js';
import { DEFAULT_LIMITS, StateMachine } from '../../../../../lib/consensus/state/index.js';

const NOTHING = (): void => undefined;

/** An applier that may take 100 bytes or 10 ms a turn, and has the empty state. Each entry takes `entryMs`. */
function applier(haltAt: number | null = null, entryMs: number = 0, others = { ms: 0 }): Applier {
  const host = {
    node: nodeId('m1' as MemberId, '1'),
    turnBytes: 100,
    turnMs: 10,
    clock: { monotonicMs: (): number => others.ms + entryMs * made.appliedIndex },
    stretch: (waitedMs: number) => stretchAfter(waitedMs, REPLICA_LIMITS),
    proposalQueue: {} as ProposalQueue,
    held: () => false,
    event: NOTHING,
    events: NOTHING,
  };
  const made = new Applier({ ...host, applyFailed: NOTHING, haltSkipped: NOTHING }, 0, haltAt);
  made.use(new StateMachine(DEFAULT_LIMITS), 0, 0);
  return made;
}

/** Returns configuration entries, which change nothing in the state machine. */
function entries(...sizes: readonly number[]): LogEntry[] {
  return sizes.map((size, i) => ({
    index: i + 1,
    term: 1,
    kind: 'configuration',
    data: new Uint8Array(size),
  }));
}

describe('replica: committed entries', () => {
  it('are applied up to a number of bytes in one turn of the loop, and the rest in the next ones', () => {
    const one = applier();
    one.take(entries(60, 60, 60, 60, 60));
    assert.deepEqual([one.appliedIndex, one.busy], [2, true]);
    assert(one.turn(false));
    assert.deepEqual([one.appliedIndex, one.busy], [4, true]);
    assert(one.turn(false));
    assert.deepEqual([one.appliedIndex, one.busy], [5, false]);
    assert(!one.turn(false));
  });

  for (const [entryMs, reached] of [
    [4, [3, 6]],
    [500, [1, 2]],
  ] as const) {
    it(`of ${entryMs} ms each are left to the next turn once its time is up, however few their bytes are`, () => {
      const one = applier(null, entryMs);
      for (const entry of entries(1, 1, 1, 1, 1, 1, 1)) one.take([entry]);
      const first = one.appliedIndex;
      one.turn(false);
      assert.deepEqual([first, one.appliedIndex, one.busy], [...reached, true]);
    });
  }

  it('get as much time as the rest of the loop took while they waited, up to a tenth of the election timeout', () => {
    const others = { ms: 0 };
    const one = applier(null, 10, others);
    one.take(entries(...Array<number>(20).fill(100)));
    const applied = [5, 30, 1000, 0].map((ms) => {
      const before = one.appliedIndex;
      others.ms += ms;
      one.turn(false);
      return one.appliedIndex - before;
    });
    assert.deepEqual(applied, [1, 3, 4, 1]);
  });

  it('yield three of four turns to a state flush that lags, and none once it has caught up', () => {
    const one = applier();
    one.take(entries(100, 100, 100, 100, 100));
    const reached = [true, true, true, true, true, false, false].map(
      (yielding) => one.turn(yielding) && one.appliedIndex,
    );
    assert.deepEqual(reached, [2, 2, 2, 2, 3, 4, 5]);
  });

  it('are applied however large one of them is', () => {
    const one = applier();
    one.take(entries(1000, 1000));
    assert.deepEqual([one.appliedIndex, one.busy], [1, true]);
    one.turn(false);
    assert.deepEqual([one.appliedIndex, one.busy], [2, false]);
  });

  it('schedule no turn when the only one left is an entry that this release failed to apply', () => {
    const one = applier(2);
    one.take(entries(10, 10));
    assert.deepEqual([one.appliedIndex, one.busy, one.halted], [1, false, true]);
  });
});
