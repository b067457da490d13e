import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { digestId } from '../../../../lib/cluster/coordination/auth/index.js';
import { authService, type api } from '../../../../lib/protocol/wire/index.js';
import {
  JuteReader,
  OP,
  readReplyHeader,
  ZK_ERROR,
  type ZkRequest,
} from '../../../../lib/protocol/wire/zookeeper/index.js';
import { LoginAttempt } from '../../../compat/zookeeper/differential/logins.js';
import { ZnodeCluster } from '../../interfaces/api/znodes/znode-cluster.js';
import { ListenerWorld, RawClient } from './listener-world.js';

const saslUsers = new Map([
  ['admin', 'secret'],
  ['bob', 'secret'],
  ['super', 'secret'],
]);
const ROOT = { op: OP.getChildren, path: '/', watch: false } as const;

const digest = (text: string): ZkRequest => ({
  op: OP.auth,
  scheme: 'digest',
  credentials: Buffer.from(text),
});
const errorOf = (answer: JuteReader | number): number => (typeof answer === 'number' ? answer : ZK_ERROR.ok);

async function logIn(client: RawClient, user: string): Promise<RawClient> {
  const attempt = new LoginAttempt({ user, password: 'secret', flaw: 'none' });
  const challenge = (await client.ask({ op: OP.sasl, token: attempt.first() })) as JuteReader;
  const token = Buffer.from(attempt.response(Buffer.from(challenge.buffer()!).toString()));
  assert.equal(errorOf(await client.ask({ op: OP.sasl, token })), ZK_ERROR.ok);
  return client;
}

describe('logins on the ZooKeeper port', () => {
  let world: ListenerWorld;

  afterEach(() => world.close());

  it('let the SASL user that is a superuser pass every ACL, and no digest user of that name', async () => {
    world = await ListenerWorld.open({ saslUsers, superUsers: ['sasl:admin'] });
    const bob = await logIn(await world.session(), 'bob');
    const acl = [{ permissions: 31, scheme: 'sasl', id: 'carol' }];
    await bob.ask({ op: OP.create, path: '/hers', data: null, acl, flags: 0, ttlMs: 0 });
    const read = { op: OP.getData, path: '/hers', watch: false } as const;
    await bob.ask(digest('admin:secret'));
    assert.equal(await bob.ask(read), ZK_ERROR.noAuth);
    assert.equal(errorOf(await (await logIn(await world.session(), 'admin')).ask(read)), ZK_ERROR.ok);
  });

  for (const saslSuper of [true, false])
    it(`let the SASL user super match ${saslSuper ? 'every sasl entry with' : 'only itself without'} saslSuper`, async () => {
      world = await ListenerWorld.open({ saslUsers, saslSuper });
      const client = await logIn(await world.session(), 'super');
      const errors = [];
      // A long ACL takes another path through the check.
      for (const length of [1, 20])
        for (const scheme of ['sasl', 'x509']) {
          const path = `/${scheme}-${length}`;
          const acl = Array.from({ length }, (_, i) => ({ permissions: 2, scheme, id: `CN=${i}` }));
          await client.ask({ op: OP.create, path, data: null, acl, flags: 0, ttlMs: 0 });
          errors.push(errorOf(await client.ask({ op: OP.setData, path, data: null, version: -1 })));
          assert.equal(await client.ask({ op: OP.getData, path, watch: false }), ZK_ERROR.noAuth);
        }
      const expected = [saslSuper ? ZK_ERROR.ok : ZK_ERROR.noAuth, ZK_ERROR.noAuth];
      assert.deepEqual(errors, [...expected, ...expected]);
      assert.equal(((await client.ask({ op: OP.whoAmI })) as JuteReader).int(), 2);
    });

  it('are required in one of the listed schemes, or the connection is closed', async () => {
    world = await ListenerWorld.open({ saslUsers, requireLogin: ['sasl'] });
    const stranger = await world.session();
    assert.equal(errorOf(await stranger.ask(digest('bob:secret'))), ZK_ERROR.ok);
    assert.equal(await stranger.ask(ROOT), ZK_ERROR.sessionClosedRequireSasl);
    await stranger.end();
    assert.equal(world.listener.source.refusals.byCause.get('login_required'), 1);
    assert.equal(errorOf(await (await logIn(await world.session(), 'bob')).ask(ROOT)), ZK_ERROR.ok);
  });

  it('count for a request that is sent right behind them, but not on the next connection', async () => {
    world = await ListenerWorld.open({ requireLogin: ['digest'] });
    const client = world.client();
    const { session, password } = await client.greet();
    client.socket.cork();
    for (const request of [digest('bob:secret'), ROOT]) client.send(request);
    client.socket.uncork();
    for (let i = 0; i < 2; i++)
      assert.equal(readReplyHeader(new JuteReader(await client.next())).err, ZK_ERROR.ok);
    const again = world.client();
    await again.greet(10_000, { session, password });
    assert.equal(await again.ask(ROOT), ZK_ERROR.sessionClosedRequireSasl);
  });
});

describe('logins on the ZooKeeper port of a cluster with auth', () => {
  const clients: RawClient[] = [];
  let cluster: ZnodeCluster;
  let port: number;

  before(async () => {
    cluster = await ZnodeCluster.start({ secured: true });
    const digestUsers = ['alice:old', 'alice:new', 'bob:secret'].map((one) => digestId(Buffer.from(one)));
    port = await cluster.listenForZooKeeper({ digestUsers, saslUsers, superUsers: ['sasl:admin'] });
    const rules = [{ actions: ['tree.read', 'tree.write'], paths: ['/alice'] }];
    await cluster.client().call(authService.methods.putPolicies, {
      policies: [
        {
          name: 'alice',
          principals: ['digest:alice', 'digest:mallory'],
          rules,
        } as unknown as api.AccessPolicy,
      ],
    });
  });

  after(async () => {
    for (const { socket } of clients) socket.destroy();
    await cluster.stop();
  });

  async function session(login?: string): Promise<RawClient> {
    const client = new RawClient(connect(port, '127.0.0.1'));
    clients.push(client);
    await client.greet(40_000);
    if (login !== undefined) assert.equal(errorOf(await client.ask(digest(login))), ZK_ERROR.ok);
    return client;
  }

  it('give a listed digest user its policy, under each of its passwords', async () => {
    const alice = await session('alice:old');
    assert.equal(errorOf(await alice.create('/alice')), ZK_ERROR.ok);
    assert.equal(await alice.create('/other'), ZK_ERROR.noAuth);
    assert.equal(errorOf(await (await session('alice:new')).create('/alice/new')), ZK_ERROR.ok);
  });

  it('give that policy to no wrong password, unlisted user or other user', async () => {
    for (const login of ['alice:guess', 'alice', 'mallory:any', 'bob:secret'])
      assert.equal(await (await session(login)).create('/alice/x'), ZK_ERROR.noAuth, login);
  });

  it('hold a superuser to its policies', async () => {
    assert.equal(await (await logIn(await session(), 'admin')).create('/any'), ZK_ERROR.noAuth);
  });
});
