// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { MemberId } from '../../../../lib/base/primitives/index.js';
import { Tree, type TepuiError, type TreeOptions } from '../../../../lib/client/index.js';
import { eventually } from '../../../support/eventually.js';
import { ZnodeCluster } from '../../interfaces/api/znodes/znode-cluster.js';
import { outcomeOf } from '../outcome.js';

describe("the SDK's Tree with real masters", function () {
  this.timeout(60_000);
  let cluster: ZnodeCluster;
  let trees: Tree[] = [];

  afterEach(async () => {
    await Promise.all(trees.map((tree) => tree.close()));
    trees = [];
    await cluster.stop();
  });

  function connect(at: readonly MemberId[] = [cluster.leader], options: Partial<TreeOptions> = {}): Tree {
    const tree = new Tree({ addresses: at.map((id) => cluster.client(id).address), ...options });
    trees.push(tree);
    return tree;
  }

  it('creates each kind of znode, and reads it', async () => {
    cluster = await ZnodeCluster.start();
    const [tree, other] = [connect(), connect()];
    const job = await tree.create('/a/b/job-', { json: 7 }, { parents: true, sequential: true });
    const { signal, stat } = await tree.create('/a/me', 'x', { ephemeral: true });
    await tree.create('/a/container', '', { container: true });
    const { index } = await tree.create('/a/ttl', '', { ttlMs: 600_000 });
    assert.equal(job.path, '/a/b/job-0000000000');
    assert.match(stat.ephemeralOwner, /^[0-9a-f]{16}$/);
    assert.deepEqual([await other.exists('/a/me'), (await other.get('/a/me')).stat], [stat, stat]);
    const subtree = await other.readSubtree('/a');
    assert.ok(subtree.index >= index);
    assert.deepEqual(
      [subtree.znodes.length, subtree.znodes.find(({ path }) => path === job.path)?.json()],
      [6, 7],
    );
    assert.deepEqual((await other.readSubtree('/none')).znodes, []);
    await tree.close();
    assert.deepEqual([signal.aborted, await other.exists('/a/me')], [true, null]);
  });

  it('gives plain writes their results and refusals', async () => {
    cluster = await ZnodeCluster.start();
    const tree = connect();
    const plainCalls = async (): Promise<unknown[]> => [
      (await tree.create('/a', 'x')).stat.dataLength,
      (await outcomeOf(tree.create('/a'))).error?.code,
      (await outcomeOf(tree.create('a'))).error?.code,
      (await outcomeOf(tree.create('/b/c'))).error?.code,
      (await tree.set('/a', new Uint8Array(1 << 20), 0)).stat.version,
      (await outcomeOf(tree.set('/a', new Uint8Array((1 << 20) + 1)))).error?.code,
      (await outcomeOf(tree.delete('/a', 0))).error?.code,
      Object.keys(await tree.delete('/a', 1)),
    ];
    const expected = [1, 'NODE_EXISTS', 'BAD_PATH', 'NO_NODE', 1, 'TOO_LARGE', 'BAD_VERSION', ['index']];
    assert.deepEqual(await plainCalls(), expected);
  });

  it('puts, and deletes a subtree that takes several transactions', async () => {
    cluster = await ZnodeCluster.start();
    const tree = connect();
    const versions = [await tree.put('/a/b/c', 'one'), await tree.put('/a/b/c', 'two')].map(
      ({ stat }) => stat.version,
    );
    assert.deepEqual([versions, (await tree.get('/a/b/c')).text()], [[0, 1], 'two']);
    await Promise.all(Array.from({ length: 2500 }, (_, i) => tree.put(`/a/b/${i}`, '')));
    await Promise.all([tree.deleteAll('/a'), tree.put('/a/later', 'kept')]);
    assert.deepEqual((await tree.children('/a')).children, ['later']);
    await Promise.all([tree.deleteAll('/a'), tree.deleteAll('/a')]);
    assert.equal(await tree.exists('/a'), null);
  });

  it('grants shared locks and semaphores together', async () => {
    cluster = await ZnodeCluster.start();
    const tree = connect();
    const once = { timeoutMs: 0 };
    await Promise.all([tree.lock('/l', { shared: true }), tree.lock('/l', { shared: true })]);
    await assert.rejects(tree.lock('/l', once), { code: 'LOCK_TIMEOUT' });
    const [first] = await Promise.all([tree.semaphore('/s', 2), tree.semaphore('/s', 2)]);
    await assert.rejects(tree.semaphore('/s', 2, once), { code: 'LOCK_TIMEOUT' });
    await first.release();
    await tree.transaction([(await tree.semaphore('/s', 2, once)).fence]);
  });

  it('fails only the call that is too large', async () => {
    cluster = await ZnodeCluster.start();
    const tree = connect();
    const checks = Array.from({ length: 110_000 }, () => ({ op: 'check', path: '/' }) as const);
    const calls = [
      tree.create('/a'),
      tree.transaction(checks),
      tree.set('/a', new Uint8Array(5 << 20)),
      tree.set('/a', 'x'),
    ];
    const outcomes = await Promise.all(calls.map((call) => outcomeOf<unknown>(call)));
    assert.deepEqual(
      outcomes.map(({ error }) => error?.code),
      [undefined, 'TOO_LARGE', 'TOO_LARGE', undefined],
    );
  });

  it('keeps a registration through a deletion and a lost session, until it is released', async () => {
    cluster = await ZnodeCluster.start();
    const [tree, other] = [connect(undefined, { sessionTimeoutMs: 1500 }), connect()];
    const registration = await tree.register('/members/a', 'here');
    const stat = () => cluster.state.tree.exists('/members/a');
    const returns = async (remove: () => Promise<unknown>): Promise<void> => {
      const { czxid } = stat()!;
      await remove();
      await eventually(() => (stat()?.czxid ?? 0) > czxid && registration.isPresent, 30_000);
    };
    await returns(() => other.delete('/members/a'));
    await returns(() =>
      cluster.commit({ kind: 'coordination-close', session: stat()!.ephemeralOwner!, attachment: 1 }),
    );
    assert.equal((await other.get('/members/a')).text(), 'here');
    await assert.rejects(other.register('/members'), { code: 'NODE_EXISTS', message: /persistent/ });
    await assert.rejects(tree.register('/members/a'), {
      code: 'NODE_EXISTS',
      message: /this client already/,
    });
    const successor = other.register('/members/a', 'next');
    await registration.release();
    await successor;
    assert.deepEqual([registration.isPresent, (await other.get('/members/a')).text()], [false, 'next']);
  });

  it('applies a transaction whole or not at all, and a watch shows it as one update', async () => {
    cluster = await ZnodeCluster.start();
    const tree = connect();
    const watch = tree.watch('/a', { recursive: true });
    const start = (await watch.next()).value!;
    assert.deepEqual(start, { type: 'state', index: start.index, reason: 'start', znodes: [] });
    const create = { op: 'create', path: '/a', data: 'one' } as const;
    const { error } = await outcomeOf(tree.transaction([create, { op: 'check', path: '/a', version: 5 }]));
    assert.deepEqual([error?.code, error?.fields['operation']], ['BAD_VERSION', 1]);
    const { index } = await tree.transaction([
      { op: 'check', path: '/a', absent: true },
      create,
      { op: 'set', path: '/a', data: 'two', version: 0 },
      { op: 'delete', path: '/a' },
    ]);
    for (const source of [watch, tree.watch('/a', { afterIndex: start.index })]) {
      const update = (await source.next()).value!;
      assert.ok(update.type === 'changes' && update.index === index);
      const changes = update.changes.map((change) => `${change.type} ${change.text()}`);
      assert.deepEqual(changes, ['created one', 'changed two', 'deleted ']);
    }
  });

  it('delivers every change to a consumer that is far behind', async () => {
    cluster = await ZnodeCluster.start();
    const tree = connect();
    await tree.create('/a');
    const watch = tree.watch('/a');
    await watch.next();
    await Promise.all(Array.from({ length: 2500 }, (_, i) => tree.set('/a', { json: i })));
    for (let i = 0; i < 2500; i++) {
      const update = (await watch.next()).value!;
      assert.equal(update.type === 'changes' && update.changes[0]!.json(), i);
    }
  });

  it("works within the guide's policy, and names its principal in ACLs", async () => {
    cluster = await ZnodeCluster.start({ secured: true });
    const { token } = await cluster.grant('shop', { actions: ['tree.read', 'tree.write'], paths: ['/shop'] });
    const tree = connect(undefined, { token });
    const leadership = await tree.campaign('/shop/leader', 'a');
    await leadership.setValue('b');
    assert.equal((await tree.leader('/shop/leader'))?.text(), 'b');
    await tree.create('/shop/secret', 'x', { acl: [{ scheme: 'auth', id: '', permissions: 'ra' }] });
    assert.deepEqual((await tree.getAcl('/shop/secret')).acl, [
      { scheme: 'sasl', id: 'shop', permissions: 'ra' },
    ]);
    const own = [{ scheme: 'sasl', id: 'shop', permissions: 'cdrwa' }];
    await tree.create('/shop/private', '', { acl: own });
    await Promise.all([tree.put('/shop/private/a/b', ''), tree.register('/shop/private/c/d')]);
    for (const name of ['a', 'a/b', 'c', 'c/d'])
      assert.deepEqual((await tree.getAcl(`/shop/private/${name}`)).acl, own);
    await tree.setAcl('/shop/secret', [{ scheme: 'sasl', id: 'other', permissions: 'r' }], 0);
    await assert.rejects(tree.get('/shop/secret'), { code: 'NO_AUTH' });
    await assert.rejects(tree.lock('/other'), { code: 'PERMISSION_DENIED' });
    await assert.rejects(tree.watch('/other').next(), { code: 'PERMISSION_DENIED' });
    assert.equal(leadership.signal.aborted, false);
  });

  it('passes a lock on in order, and fences the former owner', async () => {
    cluster = await ZnodeCluster.start();
    const [first, second] = [connect(), connect()];
    const grant = await first.lock('/l');
    await assert.rejects(second.lock('/l', { timeoutMs: 0 }), { code: 'LOCK_TIMEOUT' });
    const waiting = [second.lock('/l', { value: 'next' }), second.lock('/l')] as const;
    await second.delete(grant.path);
    const next = await waiting[0];
    await eventually(() => grant.signal.aborted, 30_000);
    await assert.rejects(first.transaction([grant.fence, { op: 'create', path: '/a' }]), { code: 'FENCED' });
    const leader = await first.leader('/l');
    assert.deepEqual([leader?.token, leader?.text()], [next.token, 'next']);
    await next.release();
    await (await waiting[1]).release();
    assert.equal(await first.leader('/l'), null);
  });

  it('aborts the signal before the lock passes on if its only master is partitioned', async () => {
    cluster = await ZnodeCluster.start({ size: 3 });
    const { id } = cluster.group.followers[0]!;
    const grant = await connect([id], { sessionTimeoutMs: 3000 }).lock('/l');
    const abortedAtHandover = connect()
      .lock('/l')
      .then(() => grant.signal.aborted);
    const aborted = once(grant.signal, 'abort');
    cluster.group.isolate(id);
    await aborted;
    assert.notEqual(cluster.state.tree.get(grant.path), undefined);
    assert.equal((grant.signal.reason as TepuiError).code, 'ZNODE_SESSION_LOST');
    assert.equal(await abortedAtHandover, true);
  });

  it('keeps its lock, its place in the queue and its watch if its master, the leader, is partitioned', async () => {
    cluster = await ZnodeCluster.start({ size: 3 });
    const { leader, group } = cluster;
    const masters = [leader, ...group.followers.map(({ id }) => id)];
    const [owner, waiter] = [connect(masters), connect(masters)];
    const grant = await owner.lock('/l');
    const waiting = waiter.lock('/l');
    const watch = waiter.watch('/a');
    await watch.next();
    group.isolate(leader);
    await owner.transaction([grant.fence, { op: 'create', path: '/a' }]);
    assert.equal((await watch.next()).value?.type, 'changes');
    assert.equal(grant.signal.aborted, false);
    await grant.release();
    assert.ok((await waiting).token > grant.token);
  });
});
