// Tags: slow
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { freeAddress } from '../../../chaos/cluster/ports.js';
import { newToken } from '../../../lib/protocol/auth/index.js';
import { Operator, Tree } from '../../../lib/client/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import {
  ADD_WATCH,
  CREATE_FLAGS,
  JuteReader,
  OP,
  ZK_ERROR,
  readReplyHeader,
  type ZkRequest,
} from '../../../lib/protocol/wire/zookeeper/index.js';
import { eventually } from '../../support/eventually.js';
import { LoneMaster } from '../../support/lone-master.js';
import type { RawSession } from '../../support/raw-session.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui } from '../../support/tepui-process.js';
import { openSession } from '../../support/zookeeper-client.js';

const TIMEOUT_MS = 60_000;
/** As release 0.3.0 spells it. */
const LOCK = '/tepui-host-lock';
const OPEN = [{ permissions: 31, scheme: 'world', id: 'anyone' }];
const { ok, noAuth, authFailed } = ZK_ERROR;

const create = (path: string, flags: number = CREATE_FLAGS.persistent) =>
  ({ op: OP.create, path, data: null, acl: OPEN, flags, ttlMs: 0 }) as const;
const get = (path: string) => ({ op: OP.getData, path, watch: false }) as const;
const setAcl = (path: string) => ({ op: OP.setAcl, path, acl: OPEN, version: -1 }) as const;
const login = (scheme: string, secret: string): ZkRequest => ({
  op: OP.auth,
  scheme,
  credentials: Buffer.from(secret),
});

describe('the tree of a cluster with auth', function () {
  this.timeout(180_000);
  const directory = tempDirectory();
  const bootstrap = newToken();
  let master: LoneMaster;
  let admin: Operator;
  let kafka: string;

  async function token(principal: string, policy = 'kafka'): Promise<string> {
    return (await admin.invoke(authService.methods.createToken, { principal, policies: [policy] })).token;
  }

  /** Sends all in one piece, so the requests behind a login arrive before it is verified. */
  async function errors(session: RawSession, ...requests: ZkRequest[]): Promise<number[]> {
    session.send(requests);
    const answers = (await session.answers()).filter(({ request }) => request !== null);
    return answers.map(({ frame }) => readReplyHeader(new JuteReader(frame)).err);
  }

  const fresh = (): Promise<RawSession> => openSession(master.listener, 30_000);

  before(async () => {
    master = await LoneMaster.in(
      directory.path,
      { auth: { bootstrapToken: bootstrap.digest }, mesos: { zkPath: '/mesos' } },
      { http: await freeAddress(), token: bootstrap.token },
    );
    await master.start();
    admin = new Operator({ addresses: [master.address], token: bootstrap.token, timeoutMs: TIMEOUT_MS });
    const rules = [{ actions: ['tree.*'], paths: ['/apps/kafka'] }];
    await admin.invoke(authService.methods.putPolicies, { policies: [{ name: 'kafka', rules }] });
    kafka = await token('kafka');
    assert.deepEqual(
      await errors(await fresh(), login('token', bootstrap.token), create('/apps'), create('/other')),
      [ok, ok, ok],
    );
    await eventually(async () => (await errors(await fresh(), get('/mesos')))[0] === ok, TIMEOUT_MS);
  });

  after(async () => {
    admin.close();
    await master.end();
    directory.remove();
  });

  it('lets an anonymous ZooKeeper client read the masters, and nothing else', async () => {
    const session = await fresh();
    assert.deepEqual(await errors(session, { op: OP.getChildren, path: '/mesos', watch: true }), [ok]);
    const refused: ZkRequest[] = [
      get('/'),
      get(''),
      get('/other'),
      get('/mesos-2'),
      create('/new'),
      { op: OP.exists, path: '/other', watch: false },
      { op: OP.getAcl, path: '/other' },
      { op: OP.getAllChildrenNumber, path: '/' },
      { op: OP.addWatch, path: '/', kind: ADD_WATCH.persistentRecursive },
      { op: OP.multiRead, requests: [get('/mesos'), get('/other')] },
      { op: OP.setData, path: '/other', data: null, version: -1 },
      { op: OP.setAcl, path: '/other', acl: OPEN, version: -1 },
      { op: OP.delete, path: '/other', version: -1 },
      { op: OP.reconfig, joining: null, leaving: '1', newMembers: null, configId: -1 },
    ];
    assert.deepEqual(await errors(session, login('digest', 'some:one'), ...refused), [
      ok,
      ...refused.map(() => noAuth),
    ]);
  });

  it('restores no watch that a client may not set', async () => {
    const session = await fresh();
    const none = { relativeZxid: 0, exists: [], children: [], persistent: [] };
    session.send([{ op: OP.setWatches2, ...none, data: ['/other'], persistentRecursive: ['/'] }]);
    const events = (await session.answers()).filter(({ request }) => request === null);
    await errors(await fresh(), login('token', bootstrap.token), create('/other/child'));
    assert.deepEqual([...events, ...(await session.settle())], []);
  });

  it('lets not even an admin write under mesos.zkPath', async () => {
    const requests = [
      login('token', bootstrap.token),
      create('/mesos/json.info_0'),
      { op: OP.multi, requests: [create('/mesos/x')] },
    ] as const;
    assert.deepEqual(await errors(await fresh(), ...requests), [ok, noAuth, noAuth]);
    const tree = new Tree({ addresses: [master.address], token: bootstrap.token });
    await assert.rejects(tree.create('/mesos/x', Buffer.alloc(0)), /only masters write under \/mesos/);
    await tree.close();
  });

  async function tokenFor(name: string, paths: string[]): Promise<string> {
    const rules = [{ actions: ['tree.*'], paths }];
    await admin.invoke(authService.methods.putPolicies, { policies: [{ name, rules }] });
    return token(name, name);
  }

  it('keeps the lock of upgrades for operators, and for policies that name it', async () => {
    const team = await tokenFor('any-znode', ['/']);
    const tree = new Tree({ addresses: [master.address], token: team });
    await assert.rejects(tree.create(LOCK, Buffer.alloc(0)), /lock of upgrades/);
    await tree.close();
    const set = { op: OP.setData, path: LOCK, data: null, version: -1 } as const;
    const remove = { op: OP.delete, path: LOCK, version: -1 } as const;
    const refused: ZkRequest[] = [
      set,
      remove,
      setAcl(LOCK),
      create(`${LOCK}/child`),
      { op: OP.multi, requests: [remove] },
    ];
    for (const holder of [bootstrap.token, await token('ops', 'operator'), await tokenFor('lock', [LOCK])]) {
      const session = await fresh();
      assert.deepEqual(await errors(session, login('token', holder), create(LOCK)), [ok, ok]);
      assert.deepEqual(await errors(await fresh(), login('token', team), get(LOCK), ...refused), [
        ok,
        ok,
        ...refused.map(() => noAuth),
      ]);
      assert.deepEqual(await errors(session, set, remove), [ok, ok]);
    }
  });

  it("lets no team block Tepui's znodes with a quota, or with the ACL of a parent", async () => {
    const quota = (path: string, error: number): [ZkRequest, number][] => [
      [create(`/zookeeper/quota${path}`), ok],
      [create(`/zookeeper/quota${path}/zookeeper_limits`), error],
    ];
    const expected: [ZkRequest, number][] = [
      [login('token', await tokenFor('any-znode', ['/'])), ok],
      [setAcl('/'), noAuth],
      ...quota(LOCK, noAuth),
      ...quota('/mesos', noAuth),
      [create(`${LOCK}s`), ok],
      [setAcl(`${LOCK}s`), ok],
      ...quota(`${LOCK}s`, ok),
    ];
    assert.deepEqual(
      await errors(await fresh(), ...expected.map(([request]) => request)),
      expected.map(([, error]) => error),
    );
    assert.deepEqual(await errors(await fresh(), login('token', bootstrap.token), setAcl('/')), [ok, ok]);
  });

  it('keeps a token to its paths, over ZooKeeper and over gRPC', async () => {
    const expected: [ZkRequest, number][] = [
      [login('digest', `kafka:${kafka}`), ok],
      [{ op: OP.exists, path: '/apps', watch: false }, ok],
      [create('/apps/kafka'), ok],
      [create('/apps/kafka/a'), ok],
      [create('/apps/kafka', CREATE_FLAGS.persistentSequential), noAuth],
      [create('/apps/kafka2'), noAuth],
      [create('/apps/kafka/../../escaped'), ZK_ERROR.noNode],
      [{ op: OP.multi, requests: [create('/apps/kafka/b'), create('/other/b')] }, noAuth],
      [get('/apps/kafka/b'), ZK_ERROR.noNode],
      [get('/other'), noAuth],
    ];
    assert.deepEqual(
      await errors(await fresh(), ...expected.map(([request]) => request)),
      expected.map(([, error]) => error),
    );
    const tree = new Tree({ addresses: [master.address], token: kafka });
    await assert.rejects(tree.create('/other/c', Buffer.alloc(0)), { code: 'PERMISSION_DENIED' });
    await assert.rejects(tree.get('/other'), { code: 'PERMISSION_DENIED' });
    await tree.create('/apps/kafka/c', Buffer.alloc(0));
    await tree.close();
    const anonymous = new Tree({ addresses: [master.address] });
    await assert.rejects(anonymous.get('/other'), { code: 'UNAUTHENTICATED' });
    await anonymous.close();
  });

  it("names a token's principal in ACLs, so that its next token passes them too", async () => {
    const acl = [{ permissions: 31, scheme: 'auth', id: '' }];
    await errors(await fresh(), login('token', kafka), { ...create('/apps/kafka/private'), acl });
    const read = async (secret: string) =>
      (await errors(await fresh(), login('token', secret), get('/apps/kafka/private')))[1];
    assert.deepEqual([await read(await token('kafka')), await read(await token('neighbour'))], [ok, noAuth]);
  });

  it("refuses a wrong token and another principal's, and closes the connection of a revoked one", async () => {
    assert.deepEqual(await errors(await fresh(), login('token', newToken().token), get('/mesos')), [
      authFailed,
    ]);
    assert.deepEqual(await errors(await fresh(), login('digest', `admin:${kafka}`)), [authFailed]);
    const session = await fresh();
    await errors(session, login('token', await token('short-lived')));
    await admin.invoke(authService.methods.revokeToken, { principal: 'short-lived' });
    await eventually(() => session.closed, 20_000);
  });

  it('answers no four-letter word but those of liveness', async () => {
    const [host, port] = master.listener.split(':');
    const ask = (word: string): Promise<string> => text(connect(Number(port), host).end(word));
    assert.deepEqual([await ask('ruok'), await ask('isro')], ['imok', 'rw']);
    for (const word of ['mntr', 'srvr', 'conf', 'envi'])
      assert.match(await ask(word), /not executed because it needs credentials/);
  });

  it('takes --token in tepui zk', async () => {
    const { stdout, stderr } = await tepui([
      'zk',
      'ls',
      '/apps/kafka',
      '--servers',
      master.listener,
      '--token',
      kafka,
    ]);
    assert.match(stdout, /^private$/m, stderr);
  });
});
