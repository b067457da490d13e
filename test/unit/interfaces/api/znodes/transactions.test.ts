import assert from 'node:assert/strict';
import type { SessionId } from '../../../../../lib/base/primitives/index.js';
import type { GrpcChannel } from '../../../../../lib/protocol/net/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { Connection } from './connection.js';
import {
  attempt,
  check,
  commit,
  contend,
  create,
  openSession,
  openZnodeSession,
  outcome,
  read,
  remove,
  set,
  setAcl,
  transact,
  transaction,
} from './requests.js';
import { ZnodeCluster } from './znode-cluster.js';

const READ_ONLY = { scheme: 'world', id: 'anyone', permissions: 'r' };

describe('Znodes.Transact', () => {
  let cluster: ZnodeCluster;
  let client: GrpcChannel;
  let session: api.OpenZnodeSessionReply;

  before(async () => {
    cluster = await ZnodeCluster.start();
    client = cluster.client();
    session = await openZnodeSession(client, 3_600_000);
  });

  after(() => cluster.stop());

  function subtree(path: string): unknown[] {
    const { tree } = cluster.state;
    return [path, tree.get(path), ...tree.children(path)!.map((name) => subtree(`${path}/${name}`))];
  }

  it('applies operations in order at one revision, and returns a result for each', async () => {
    const operations = [
      create('/a'),
      create('/a/n-', { sequential: true }),
      set('/a', 'x', 0),
      check('/a', { version: 1 }),
      create('/a/b'),
      remove('/a/b'),
    ];
    const { index, results } = (await transact(client, operations)).committed!;
    assert.deepEqual(
      results.map(({ path, stat }) => [path, stat?.mzxid, stat?.version]),
      [
        ['/a', index, 0],
        ['/a/n-0000000000', index, 0],
        ['/a', index, 1],
        ['/a', undefined, undefined],
        ['/a/b', index, 0],
        ['/a/b', undefined, undefined],
      ],
    );
    assert.deepEqual((await read(client, '/a', { children: true })).children, ['n-0000000000']);
  });

  it('takes back every kind of operation when a later one is refused', async () => {
    await commit(client, [create('/undo'), create('/undo/set'), create('/undo/acl'), create('/undo/gone')]);
    await commit(client, [create('/undo/owned', { ephemeral: true })], session.key);
    const before = subtree('/undo');
    const operations = [
      create('/undo/plain'),
      create('/undo/n-', { sequential: true }),
      create('/undo/ephemeral', { ephemeral: true }),
      create('/undo/container', { container: true }),
      create('/undo/ttl', { ttl_ms: 60_000 }),
      create('/undo/x/y/z', { parents: true }),
      contend('/undo/locks/one'),
      set('/undo/set', 'new'),
      setAcl('/undo/acl', READ_ONLY),
      remove('/undo/gone'),
      remove('/undo/owned'),
    ];
    const reply = await transact(client, [...operations, check('/undo/none')], session.key);
    assert.equal(outcome(reply), 'NO_NODE at 11');
    assert.equal(reply.refused!.message, 'operation 11 (check /undo/none): /undo/none does not exist');
    assert.deepEqual(subtree('/undo'), before);
    assert.deepEqual(cluster.state.coordination.ephemerals(session.id as SessionId), ['/undo/owned']);
    assert.equal((await commit(client, operations, session.key))[1]!.path, '/undo/n-0000000005');
  });

  it('takes back the parents of a single create that is refused', async () => {
    assert.equal(
      await attempt(client, [create('/p/q', { parents: true, acl: [READ_ONLY] })]),
      'NO_AUTH at 0',
    );
    assert.equal(cluster.state.tree.exists('/p'), null);
  });

  it('checks that a znode is absent, has a version, or was created at a revision', async () => {
    const { czxid } = (await commit(client, [create('/checked')]))[0]!.stat!;
    const cases: [api.Operation, string][] = [
      [check('/checked', { absent: true }), 'NODE_EXISTS at 0'],
      [check('/none', { absent: true }), 'committed'],
      [check('/checked', { version: 1 }), 'BAD_VERSION at 0'],
      [check('/checked', { version: 0, czxid }), 'committed'],
      [check('/checked', { version: 1, czxid }), 'BAD_VERSION at 0'],
      [check('/checked', { version: 1, czxid: czxid - 1 }), 'FENCED at 0'],
      [check('/checked', { czxid: 0 }), 'FENCED at 0'],
      [check('/none', { czxid }), 'FENCED at 0'],
    ];
    for (const [operation, expected] of cases)
      assert.equal(await attempt(client, [operation]), expected, JSON.stringify(operation));
  });

  it('names contenders for Curator and kazoo, below containers', async () => {
    const [lock, latch] = await commit(client, [contend('/locks/a'), contend('/locks/a', true)], session.key);
    assert.match(
      lock!.path,
      /^\/locks\/a\/0{10}_c_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}__WRIT__0{10}__lock__0{10}$/,
    );
    assert.match(latch!.path, /^\/locks\/a\/0000000001_c_.{36}__WRIT__0000000001__lock__0000000001$/);
    assert.equal(lock!.stat!.ephemeral_owner, session.id);
    await commit(client, [remove(lock!.path), remove(latch!.path)]);
    await cluster.group.until(
      'the containers are deleted',
      () => cluster.state.tree.exists('/locks') === null,
      600_000,
    );
  });

  it('refuses invalid operations with their position', async () => {
    const cases: [api.Operation, string][] = [
      [create('relative'), 'BAD_PATH'],
      [create('/a/'), 'BAD_PATH'],
      [remove('/'), 'BAD_PATH'],
      [create(`/${'x'.repeat(5000)}`), 'TOO_LARGE'],
      [create('/big', { data: new Uint8Array((1 << 20) + 1) }), 'TOO_LARGE'],
      [create('/e', { ephemeral: true }), 'INVALID_ARGUMENT'],
      [contend('/lock'), 'INVALID_ARGUMENT'],
      [create('/c', { container: true, sequential: true }), 'INVALID_ARGUMENT'],
      [create('/t', { ttl_ms: 2 ** 40 }), 'INVALID_ARGUMENT'],
      [check('/', { absent: true, version: 0 }), 'INVALID_ARGUMENT'],
      [setAcl('/', { ...READ_ONLY, permissions: 'x' }), 'INVALID_ACL'],
      [setAcl('/', { ...READ_ONLY, scheme: 'auth' }), 'INVALID_ACL'],
      [setAcl('/'), 'INVALID_ACL'],
    ];
    for (const [operation, code] of cases)
      assert.equal(
        await attempt(client, [check('/'), operation]),
        `${code} at 1`,
        operation.path.slice(0, 20),
      );
    assert.equal(await attempt(client, [check('/')], 'no key'), 'INVALID_ARGUMENT');
  });

  it('refuses a transaction above its limits', async () => {
    const times = (count: number, make: (i: number) => api.Operation): api.Operation[] =>
      Array.from({ length: count }, (_, i) => make(i));
    const deep = (i: number): api.Operation => create(`/deep${i}${'/d'.repeat(600)}`, { parents: true });
    const data = new Uint8Array(1 << 20);
    assert.equal(
      await attempt(
        client,
        times(1_000, () => check('/')),
      ),
      'committed',
    );
    assert.equal(
      await attempt(
        client,
        times(1_001, () => check('/')),
      ),
      'TOO_LARGE',
    );
    assert.equal(
      await attempt(
        client,
        times(2, (i) => create(`/large${i}`, { data })),
      ),
      'TOO_LARGE',
    );
    assert.equal(await attempt(client, times(2, deep)), 'TOO_LARGE at 1');
    assert.equal(await attempt(client, times(17, deep)), 'TOO_LARGE');
    assert.equal(
      await attempt(
        client,
        times(17, (i) => create(`/zookeeper/quota/${i}/zookeeper_stats`)),
      ),
      'TOO_LARGE',
    );
    const acl = Array.from({ length: 100 }, () => READ_ONLY);
    assert.equal(await attempt(client, [create('/long/acl', { parents: true, acl })]), 'TOO_LARGE at 0');
    assert.equal(cluster.state.tree.exists('/deep0'), null);
  });

  it('enforces a quota, and counts nothing of a refused transaction against it', async () => {
    await commit(client, [
      create('/limited'),
      create('/zookeeper/quota/limited/zookeeper_limits', {
        parents: true,
        data: Buffer.from('count=-1,bytes=-1=;countHardLimit=3'),
      }),
      create('/zookeeper/quota/limited/zookeeper_stats'),
    ]);
    assert.equal(await attempt(client, [create('/limited/a/b/c', { parents: true })]), 'QUOTA_EXCEEDED at 0');
    assert.equal(await attempt(client, [create('/limited/a/b', { parents: true })]), 'committed');
  });

  it("applies a stream's transactions in order, also when costly ones must wait", async () => {
    const stream = new Connection(client, await openSession(client));
    const deepest = `/order${'/d'.repeat(900)}`;
    for (let sequence = 1; sequence <= 20; sequence++) {
      const first = sequence % 2 === 1 ? [create(`${deepest}/${sequence}`, { parents: true })] : [];
      stream.transact(stream.numbered([...first, set('/order', '', sequence - 1)]));
    }
    stream.transact(transaction([create('/unnumbered')]));
    assert.equal(await stream.end(), 'ended well');
    const replies = await stream.transacted(21);
    assert.deepEqual(replies.map(outcome), ['INVALID_ARGUMENT', ...Array<string>(20).fill('committed')]);
  });
});

describe('a transaction that is resent after its leader was lost', () => {
  it('returns its first reply, with the same sequential names or the same refusal', async () => {
    const cluster = await ZnodeCluster.start({ size: 3 });
    try {
      const first = cluster.client();
      const session = await openSession(first);
      const { key } = await openZnodeSession(first, 3_600_000);
      const requests = [
        transaction([create('/queue/n-', { sequential: true, parents: true }), contend('/lock')], key),
        transaction([check('/queue'), check('/later')]),
      ].map((request, i) => ({ ...request, session, sequence: i + 1 }));
      const send = (client: GrpcChannel): Promise<api.TransactReply[]> => {
        const stream = new Connection(client, session);
        stream.transact(...requests);
        return stream.transacted(2);
      };
      const replies = await send(first);
      assert.deepEqual(replies.map(outcome), ['committed', 'NO_NODE at 1']);
      cluster.group.leader!.crash();
      await cluster.group.untilServing();
      const second = cluster.client();
      await commit(second, [create('/later')]);
      const again = await send(second);
      assert.deepEqual(again[0]!.committed!.results, replies[0]!.committed!.results);
      assert.equal(again[0]!.committed!.index, replies[0]!.committed!.index);
      assert.deepEqual(again[1], replies[1]);
      assert.deepEqual(
        ['/queue', '/lock'].map((path) => cluster.state.tree.exists(path)!.numChildren),
        [1, 1],
      );
    } finally {
      await cluster.stop();
    }
  });
});
