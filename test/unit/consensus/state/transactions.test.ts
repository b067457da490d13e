import assert from 'node:assert/strict';
import {
  OPEN_ACL,
  PERMISSION,
  type TransactionOp,
  type TreeTransaction,
} from '../../../../lib/consensus/state/index.js';
import { bytes, Driver, SESSION } from './support/driver.js';
import { FlushedState, wholeFlush } from './support/durable.js';
import { acl, Client, create, PASSWORD, remove, set, setAcl } from './zookeeper/client.js';
import { SAMPLES } from './support/samples.js';

function transaction(ops: readonly TransactionOp[], owner: Client | null = null): TreeTransaction {
  return {
    kind: 'tree-transaction',
    identities: [],
    owner: owner && { session: owner.session, password: PASSWORD },
    ops,
  };
}

const CONTEND: TransactionOp = { op: 'contend', path: '/lock/c-', data: bytes(''), fromDepth: 1 };

describe('The command tree-transaction', () => {
  it('emits no events if it is refused', () => {
    const driver = new Driver();
    const owner = new Client(driver, 'a1');
    assert.equal(driver.refused(transaction([create('/a'), CONTEND, remove('/none')], owner)), 'NO_NODE');
    assert.deepEqual(driver.kinds(), []);
  });

  it('repeats its result and its refusal in a session, also after the state was loaded', () => {
    const driver = new Driver();
    const owner = new Client(driver, 'a1');
    driver.done({ ...SAMPLES['member-info'], commandLevel: 17 });
    driver.done({ kind: 'session-open', session: SESSION, timeoutMs: 60_000 });
    const commands = [
      [create('/a'), remove('/a'), CONTEND],
      [CONTEND, remove('/none')],
    ].map(
      (ops, i) =>
        ({
          kind: 'in-session',
          session: SESSION,
          sequence: i + 1,
          acknowledgedBelow: 1,
          command: transaction(ops, owner),
        }) as const,
    );
    const first = driver.run(...commands);
    assert.deepEqual(
      first.map((result) =>
        !result.ok
          ? result.operation
          : result.value.kind === 'transaction' &&
            result.value.writes.map(({ operation, path }) => [operation, path]),
      ),
      [
        [
          [0, null],
          [2, '/lock/c-0000000000'],
        ],
        1,
      ],
    );
    const durable = new FlushedState();
    durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
    assert.deepEqual(driver.after(durable.load()).run(...commands), first);
  });

  it('admits 10,000 contenders to a lock', () => {
    const driver = new Driver();
    const owner = new Client(driver, 'a1');
    const contenders = Array.from({ length: 1_000 }, () => CONTEND);
    for (let i = 0; i < 10; i++) driver.done(transaction(contenders, owner));
    assert.equal(driver.refused(transaction([CONTEND], owner)), 'TOO_LARGE');
  });

  it('deletes and shrinks znodes in a full state, but stores few stats there', () => {
    const driver = new Driver({ records: 12 });
    const owner = new Client(driver, 'a1');
    driver.done(transaction(Array.from({ length: 12 }, (_, i) => create(`/${i}`))));
    const shrink = (count: number): TransactionOp[] =>
      Array.from({ length: count }, () => set('/0', -1, null));
    assert.equal(driver.refused(transaction([CONTEND], owner)), 'GROWTH_REFUSED');
    assert.equal(driver.refused(transaction(shrink(5))), 'GROWTH_REFUSED');
    const put = (path: string, size: number): TransactionOp => ({
      op: 'put',
      ephemeral: false,
      path,
      data: new Uint8Array(size),
      fromDepth: 1,
    });
    const reader: TransactionOp = {
      op: 'contend-shared',
      path: '/lock/c-',
      data: new Uint8Array(0),
      fromDepth: 1,
      limit: 0,
    };
    for (const ops of [
      [put('/new', 0)],
      [put('/0', 1_000)],
      Array<TransactionOp>(5).fill(put('/0', 0)),
      [reader],
    ])
      assert.equal(driver.refused(transaction(ops, owner)), 'GROWTH_REFUSED');
    driver.done(transaction([put('/0', 0), { op: 'delete-all', path: '/3', descendants: [], denied: '' }]));
    driver.done(transaction([...shrink(4), remove('/1'), remove('/2')]));
  });
});

describe('The znodes that a contender creates', () => {
  const DEEP: TransactionOp = { ...CONTEND, path: '/app/lock/c-' };
  const BLUE = { scheme: 'sasl', id: 'blue' };

  function collectable({ stateMachine }: Driver): string[] {
    return stateMachine.coordination.childlessContainersAndTtlNodes().map(({ path }) => path);
  }

  function locked(): { driver: Driver; owner: Client; other: Client } {
    const driver = new Driver();
    const owner = new Client(driver, 'a1');
    driver.done(transaction([CONTEND], owner));
    return { driver, owner, other: new Client(driver, 'a2') };
  }

  for (const [what, ops] of [
    ['data', [set('/lock')]],
    ['an ACL', [setAcl('/lock', OPEN_ACL)]],
    ['a persistent child', [create('/lock/item'), remove('/lock/item')]],
  ] as const) {
    it(`stay once they have got ${what}, also after the state was loaded`, () => {
      const { driver, owner } = locked();
      const durable = new FlushedState();
      durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
      const loaded = driver.after(durable.load());
      const other = new Client(loaded, 'a3');
      for (const op of ops) other.done(op);
      loaded.done({ kind: 'coordination-close', session: owner.session, attachment: 1 });
      assert.deepEqual(collectable(loaded), []);
    });

    it(`are still deleted if the transaction that gave them ${what} was refused`, () => {
      const { driver, owner, other } = locked();
      owner.close();
      for (const first of [ops, [remove('/lock')]])
        assert.equal(driver.refused(transaction([...first, remove('/none')])), 'NO_NODE');
      assert.deepEqual(collectable(driver), ['/lock']);
      for (const op of ops) other.done(op);
      assert.deepEqual(collectable(driver), []);
    });
  }

  it("are deleted after Curator's contenders, as is a client's own container with data", () => {
    const { driver, owner, other } = locked();
    other.create('/lock/curator-', 'ephemeral-sequential');
    other.create('/own', 'container');
    other.done(set('/own'));
    for (const client of [owner, other]) client.close();
    assert.deepEqual(collectable(driver).sort(), ['/lock', '/own']);
  });

  it('get the ACL of the nearest znode that exists', () => {
    const driver = new Driver();
    const owner = new Client(driver, 'a1', [BLUE]);
    const own = acl(PERMISSION.all, BLUE.scheme, BLUE.id);
    owner.create('/app', 'persistent', own);
    driver.done({ ...transaction([DEEP], owner), identities: [BLUE] });
    const paths = ['/app/lock', '/app/lock/c-0000000000'];
    assert.deepEqual(
      paths.map((path) => driver.stateMachine.tree.acl(path)),
      [own, own],
    );
    assert.equal(driver.refused(transaction([set(paths[1]!)])), 'NO_AUTH');
  });

  it('are refused if the contender could not be followed or released', () => {
    for (const missing of [PERMISSION.read, PERMISSION.delete]) {
      const driver = new Driver();
      const owner = new Client(driver, 'a1');
      owner.create('/lock', 'persistent', acl(PERMISSION.all - missing, 'world', 'anyone'));
      assert.equal(driver.refused(transaction([CONTEND], owner)), 'NO_AUTH');
    }
  });
});
