import assert from 'node:assert/strict';
import {
  LEVEL_OF,
  SeededRandom,
  below,
  pick,
  type FrameworkId,
} from '../../../../lib/base/primitives/index.js';
import {
  OPEN_ACL,
  TASK_STATE,
  commandNeed,
  decodeCommand,
  encodeWithAccount,
  hasAccount,
  type Command,
  type TransactionOp,
} from '../../../../lib/consensus/state/index.js';
import { isTaskCommand } from '../../../../lib/consensus/state/registry.js';
import { decodeZnodeRecord } from '../../../../lib/consensus/state/zookeeper/znode-records.js';
import { Driver, F1, SESSION, agent, framework, launch, task, update } from './support/driver.js';
import { FlushedState, wholeFlush } from './support/durable.js';

const [SHOP, BANK] = [7, 2 ** 31 - 1];
/** A team's data may have 400,000 bytes, and 450,000 with locks and launches. */
const SMALL = { memoryBudgetBytes: 1_000_000, growthShareMilli: 800 };

const transaction = (...ops: TransactionOp[]): Command => ({
  kind: 'tree-transaction',
  identities: [],
  owner: null,
  ops,
});
const put = (path: string, bytes: number): TransactionOp => ({
  op: 'put',
  path,
  data: new Uint8Array(bytes),
  fromDepth: 1,
  ephemeral: false,
});
const remove = (path: string): TransactionOp => ({ op: 'delete', path, version: -1 });
const MISSING: TransactionOp = { op: 'check', path: '/missing', version: -1 };

describe("teams' accounts in the state", () => {
  let driver: Driver;
  beforeEach(() => (driver = new Driver(SMALL)));
  const held = (): number[] => [SHOP, BANK].map((account) => driver.stateMachine.bytesOfAccount(account));
  const codeAs = (account: number, command: Command): string => {
    const result = driver.runAs(account, command);
    return result.ok ? 'ok' : result.code;
  };

  it('pay for the znodes that they create or enlarge, until those are deleted', () => {
    driver.runAs(SHOP, transaction(put('/a', 1000)));
    assert.deepEqual(held(), [1162, 0]);
    driver.runAs(BANK, transaction(put('/a', 900)));
    driver.runAs(0, transaction(put('/a', 2000)));
    assert.deepEqual(held(), [2162, 0]);
    driver.runAs(BANK, transaction(put('/a', 3000)));
    assert.deepEqual(held(), [0, 3162]);
    driver.runAs(0, transaction(remove('/a')));
    assert.deepEqual(held(), [0, 0]);
  });

  it('stay as they are after a refused transaction', () => {
    driver.runAs(SHOP, transaction(put('/a', 1000)));
    for (const account of [0, BANK])
      for (const op of [remove('/a'), put('/a', 2000), put('/b', 1)]) {
        assert.equal(codeAs(account, transaction(op, MISSING)), 'NO_NODE');
        assert.deepEqual(held(), [1162, 0]);
      }
  });

  it('pay for the memory of ACLs', () => {
    const acl = [...OPEN_ACL, { permissions: 1, scheme: 'digest', id: 'u:p' }];
    driver.runAs(
      SHOP,
      transaction({ op: 'create', path: '/a', data: null, acl, mode: 'persistent', ttlMs: 0 }),
    );
    assert.ok(held()[0]! > 1000);
    driver.runAs(SHOP, transaction(remove('/a')));
    assert.deepEqual(held(), [0, 0]);
  });

  it('add up to the size of the state, and are the same after a load', () => {
    const random = new SeededRandom(1);
    driver.done({ kind: 'tree-create', path: '/first', data: new Uint8Array(0) });
    const [base, disk] = [driver.stateMachine.usage().bytes, new FlushedState()];
    for (let step = 1; step <= 2000; step++) {
      const [key, bytes] = [String(below(random, 20)), below(random, 500)];
      const op = () => pick(random, [put(`/${below(random, 20)}`, bytes), remove(`/${key}`), MISSING]);
      const writes = [
        { namespace: 'n', key, expectedVersion: -1, value: bytes < 100 ? null : new Uint8Array(bytes) },
      ];
      const commands: Command[] = [
        transaction(op()),
        transaction(op(), op()),
        { kind: 'records-write', term: 0, writes },
      ];
      driver.runAs(pick(random, [SHOP, BANK]), pick(random, commands));
      if (step % 100 > 0) continue;
      // The state's own counters take a few bytes more as they grow.
      const rest = driver.stateMachine.usage().bytes - base - held()[0]! - held()[1]!;
      assert.ok(rest >= 0 && rest < 4, `${rest} bytes`);
      disk.take(wholeFlush(driver.stateMachine, driver.index, driver.term));
      const loaded = disk.load(step % 200 === 0);
      assert.deepEqual(
        [SHOP, BANK].map((account) => loaded.bytesOfAccount(account)),
        held(),
      );
    }
    const znodes = [...disk.records.values()]
      .filter(hasAccount)
      .flatMap((record) => decodeZnodeRecord(record) ?? []);
    assert.equal(znodes.length, driver.stateMachine.tree.size - 2);
  });

  it('may delete, shrink and take a lock when they are full', () => {
    driver.runAs(SHOP, transaction(put('/a', 399_700)));
    const create = (mode: 'persistent' | 'ephemeral-sequential'): Command => ({
      kind: 'coordination-write',
      session: SESSION,
      attachment: 1,
      multi: false,
      ops: [{ op: 'create', path: '/lock', data: new Uint8Array(500), acl: OPEN_ACL, mode, ttlMs: 0 }],
    });
    const { member } = framework().connection;
    driver.done({
      kind: 'coordination-open',
      session: SESSION,
      password: new Uint8Array(16),
      timeoutMs: 5000,
      identities: [],
      member,
    });
    const commands = [
      create('persistent'),
      create('ephemeral-sequential'),
      transaction(put('/b', 0)),
      transaction(put('/a', 399_699)),
      transaction(remove('/a')),
    ];
    assert.deepEqual(
      commands.map((command) => codeAs(SHOP, command)),
      ['GROWTH_REFUSED', 'ok', 'QUOTA_EXCEEDED', 'ok', 'ok'],
    );
  });

  it("pay for a framework's tasks and their updates", () => {
    driver.done(agent());
    driver.runAs(SHOP, framework());
    const large = (id: string) => launch([{ ...task(id, 1), spec: new Uint8Array(200_000) }]);
    assert.deepEqual(
      ['a', 'b', 'c'].map((id) => codeAs(0, large(id))),
      ['ok', 'ok', 'QUOTA_EXCEEDED'],
    );
    const status = new Uint8Array(60_000);
    const updates = [
      update('a', 1, TASK_STATE.RUNNING, { status }),
      update('a', 2, TASK_STATE.RUNNING, { status }),
    ];
    assert.deepEqual(
      updates.map((command) => codeAs(0, command)),
      ['ok', 'OVERLOADED'],
    );
    assert.equal(
      codeAs(0, { kind: 'task-kill', frameworkId: F1, taskId: task('a').taskId, graceMs: -1 }),
      'ok',
    );
  });

  it('cannot outgrow their share by enlarging frameworks', () => {
    const ids = ['f1', 'f2', 'f3'] as FrameworkId[];
    for (const id of ids) driver.runAs(SHOP, framework(id));
    const codes = ids.map((id) => codeAs(SHOP, { ...framework(id, 2), spec: new Uint8Array(200_000) }));
    assert.deepEqual(codes, ['ok', 'ok', 'QUOTA_EXCEEDED']);
  });

  it('lose a session whose unacknowledged results exceed their share', () => {
    driver.runAs(SHOP, { kind: 'session-open', session: SESSION, timeoutMs: 5000 });
    let sequence = 0;
    const command = { kind: 'tree-delete', path: '/missing', expectedVersion: -1 } as const;
    while (
      codeAs(0, {
        kind: 'in-session',
        session: SESSION,
        sequence: ++sequence,
        acknowledgedBelow: 1,
        command,
      }) === 'NO_NODE'
    )
      assert.ok(held()[0]! < 101_000);
    assert.ok(sequence > 500);
    assert.deepEqual(held(), [0, 0]);
  });

  it('precede a command, which then needs their level', () => {
    const command: Command = {
      kind: 'in-session',
      session: SESSION,
      sequence: 1,
      acknowledgedBelow: 1,
      command: update('a', 1, TASK_STATE.RUNNING),
    };
    const bytes = encodeWithAccount(command, SHOP);
    assert.deepEqual([...bytes.subarray(0, 6)], [0xf0, 7, 0, 0, 0, 1]);
    assert.deepEqual(decodeCommand(bytes), decodeCommand(encodeWithAccount(command, 0)));
    assert.equal(commandNeed(bytes).level, LEVEL_OF.teamAccounts);
    assert.ok(isTaskCommand(bytes));
  });
});
