import assert from 'node:assert/strict';
import { HOST_LOCK } from '../../../../../lib/protocol/auth/index.js';
import type { GrpcChannel } from '../../../../../lib/protocol/net/index.js';
import { authService, znodesService, type api } from '../../../../../lib/protocol/wire/index.js';
import { Received } from '../listener-world.js';
import { Connection } from './connection.js';
import {
  attempt,
  check,
  commit,
  contend,
  contendSemaphore,
  contendShared,
  create,
  openSession,
  openZnodeSession,
  put,
  read,
  remove,
  set,
  setAcl,
} from './requests.js';
import { ZnodeCluster } from './znode-cluster.js';

const OWN = { scheme: 'auth', id: '', permissions: 'cdrwa' };
const OPEN = { scheme: 'world', id: 'anyone', permissions: 'cdrwa' };

describe('the rights of gRPC clients in the tree', () => {
  let cluster: ZnodeCluster;
  let admin: GrpcChannel;
  let blue: GrpcChannel;
  let red: GrpcChannel;

  async function team(name: string, ...paths: string[]): Promise<GrpcChannel> {
    const { token } = await cluster.grant(name, { actions: ['tree.*'], paths });
    return cluster.client(cluster.leader, token);
  }

  before(async () => {
    cluster = await ZnodeCluster.start({ secured: true });
    admin = cluster.client();
    blue = await team('blue', '/blue', '-/blue/secret', '/shared', '/teams/blue');
    red = await team('red', '/red', '/shared');
    await commit(
      admin,
      ['/blue', '/blue/secret', '/red', '/shared'].map((path) => create(path)),
    );
  });

  after(() => cluster.stop());

  it("refuse a whole transaction for one operation on an excepted path or another team's", async () => {
    const { key } = await openZnodeSession(blue);
    for (const path of ['/blue/secret', '/red']) {
      for (const operation of [
        check(path),
        check(`${path}/a`, { absent: true }),
        check(path, { czxid: 1 }),
        create(`${path}/a`),
        set(path, 'x'),
        remove(path),
        setAcl(path, OPEN),
        contend(path),
        contendShared(path),
        contendSemaphore(path, 2),
        put(path),
      ])
        assert.equal(
          await attempt(blue, [create('/blue/first'), operation], key),
          'PERMISSION_DENIED at 1',
          JSON.stringify(operation),
        );
    }
    assert.equal(await attempt(blue, [create('/blue', { sequential: true })]), 'PERMISSION_DENIED at 0');
    assert.equal(cluster.state.tree.exists('/blue/first'), null);
  });

  it('need tree.write for every transaction and znode session', async () => {
    const { token } = await cluster.grant('reader', { actions: ['tree.read'] });
    const reader = cluster.client(cluster.leader, token);
    await assert.rejects(attempt(reader, [check('/')]), { code: 'PERMISSION_DENIED' });
    await assert.rejects(openZnodeSession(reader), { code: 'PERMISSION_DENIED' });
  });

  it('create only the parents that the caller may write', async () => {
    const operations = [create('/teams/blue/a/b', { parents: true })];
    assert.equal(await attempt(blue, operations), 'NO_NODE at 0');
    assert.equal(cluster.state.tree.exists('/teams'), null);
    await commit(admin, [create('/teams')]);
    assert.equal(await attempt(blue, operations), 'committed');
  });

  it("protect Tepui's own znodes from a team that may write everywhere", async () => {
    const wide = await team('wide', '/');
    const { key } = await openZnodeSession(wide);
    for (const operation of [
      contend(HOST_LOCK),
      setAcl('/', OPEN),
      create(`/zookeeper/quota${HOST_LOCK}/zookeeper_limits`, { parents: true }),
    ])
      assert.equal(await attempt(wide, [operation], key), 'PERMISSION_DENIED at 0', operation.path);
    const below = create(`/zookeeper/quota${HOST_LOCK}/zookeeper_limits/child`, { parents: true });
    assert.equal(await attempt(wide, [below]), 'NO_NODE at 0');
  });

  it("know the caller's principal in ACLs, and keep a second team out", async () => {
    const [created] = await commit(blue, [
      create('/shared/own', { acl: [OWN] }),
      create('/shared/own/child'),
    ]);
    const path = '/shared/own';
    assert.deepEqual((await read(blue, path, { acl: true })).acl, [{ ...OWN, scheme: 'sasl', id: 'blue' }]);
    await assert.rejects(read(red, path, { without_data: true }), { code: 'NO_AUTH' });
    for (const operation of [
      check(path),
      check(path, { absent: true }),
      check(path, { czxid: created!.stat!.czxid + 1 }),
      set(path, 'x'),
      setAcl(path, OPEN),
      create(`${path}/a/b`, { parents: true }),
      remove(`${path}/child`),
    ])
      assert.equal(await attempt(red, [operation]), 'NO_AUTH at 0', JSON.stringify(operation));
  });

  it("know the caller's address, and hide a digest from whoever may not change the ACL", async () => {
    const acl: api.Acl[] = [
      { scheme: 'sasl', id: 'blue', permissions: 'a' },
      { scheme: 'ip', id: '127.0.0.0/8', permissions: 'r' },
      { scheme: 'digest', id: 'user:hash', permissions: 'w' },
    ];
    await commit(blue, [create('/shared/digest', { acl })]);
    assert.deepEqual((await read(blue, '/shared/digest', { acl: true })).acl, acl);
    assert.equal((await read(red, '/shared/digest', { acl: true })).acl[2]!.id, 'user:x');
  });

  it('end with a revoked token, whose streams close and whose znode session then expires', async () => {
    const client = await team('leaver', '/shared');
    const { key } = await openZnodeSession(client, 20_000);
    const renewals = client.open(znodesService.methods.keepAlive);
    const writes = new Connection(client, await openSession(client));
    const streams = [new Received<api.KeepAliveReply>(renewals), writes.received];
    renewals.write({ znode_session: key, id: 1 });
    writes.transact(writes.numbered([create('/shared/leaver', { ephemeral: true })], key));
    for (const stream of streams) await stream.count(1);
    assert.notEqual(cluster.state.tree.exists('/shared/leaver'), null);
    await admin.call(authService.methods.revokeToken, { principal: 'leaver' } as api.RevokeTokenRequest);
    for (const stream of streams) assert.equal(await stream.end(), 'UNAUTHENTICATED');
    await assert.rejects(attempt(client, [check('/shared')]), { code: 'UNAUTHENTICATED' });
    await cluster.group.until(
      'the znode session expires',
      () => cluster.state.tree.exists('/shared/leaver') === null,
    );
  });
});
