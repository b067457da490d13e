import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { newToken } from '../../../../lib/protocol/auth/index.js';
import { authService } from '../../../../lib/protocol/wire/index.js';
import { JuteReader, OP, readReplyHeader, ZK_ERROR } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { FOREIGN_REALM, Kdc, REALM, ZOOKEEPER_SERVICE } from '../../../support/kdc.js';
import { freeListeners, LoopbackCluster, type Listeners } from '../../../support/loopback-cluster.js';
import { processesMentioning } from '../../../support/processes.js';
import { Program } from '../../../support/program.js';
import { NEW_SESSION, RawSession } from '../../../support/raw-session.js';
import { servesClients } from '../../../support/real-zookeeper.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { PYTHON } from '../clients/needs.js';

const HERE = path.resolve('test/compat/zookeeper/kerberos');
const ALICE = `alice@${REALM}`;
const GUEST = `alice@${FOREIGN_REALM}`;
const DEEP = `alice/one/two@${REALM}`;
const NOTHING = Buffer.alloc(0);
const NO_LAYER = Buffer.of(1, 0, 0, 0);

/** A session's `sasl` id, or how its login ended without one. */
type Outcome = { readonly id: string } | 'refused' | 'disconnected';

interface LoginOptions {
  readonly service?: string;
  readonly mutual?: boolean;
  /** The security layer and the authorization id. */
  readonly choice?: Buffer;
}

describe('Kerberos logins at a master', function () {
  this.timeout(120_000);
  const stops: (() => unknown)[] = [];
  let directory: ReturnType<typeof tempDirectory>;
  let kdc: Kdc;
  let serviceKeys: string;
  let userKeys: string;
  let cluster: LoopbackCluster;
  let listen: Listeners;
  let keytab: string;

  before(async () => {
    debianPackages('python3-kazoo', 'python3-pure-sasl', 'python3-kerberos');
    directory = tempDirectory();
    kdc = new Kdc(directory.path);
    await kdc.start();
    serviceKeys = kdc.addPrincipals(ZOOKEEPER_SERVICE, `HTTP/127.0.0.1@${REALM}`);
    userKeys = kdc.addPrincipals(ALICE, GUEST, DEEP);
  });

  beforeEach(async () => {
    cluster = new LoopbackCluster();
    listen = await freeListeners();
    keytab = path.join(cluster.dir, 'keytab');
    copyFileSync(serviceKeys, keytab);
  });

  afterEach(async () => {
    for (const stop of stops.splice(0)) await stop();
    await cluster.stop();
  });

  after(async () => {
    await kdc?.stop();
    directory?.remove();
  });

  function configure(kerberos: object | null, more: object = {}): void {
    const names = { removeHostFromPrincipal: true, removeRealmFromPrincipal: true };
    const zookeeper = {
      saslUsers: { bob: 'builder' },
      ...(kerberos !== null && { kerberos: { keytab, ...names, ...kerberos } }),
    };
    cluster.writeConfig('master', { id: 'm1', listen, members: { m1: listen.peer }, zookeeper, ...more });
  }

  async function start(kerberos: object | null = {}, more: object = {}): Promise<void> {
    configure(kerberos, more);
    cluster.start('master', 'm1', { env: kdc.env });
    await cluster.waitFor('the master serves', async () => (await open()).greeting !== null);
  }

  async function open(): Promise<RawSession> {
    const session = await RawSession.open(listen.zookeeper, NEW_SESSION, 40_000);
    stops.push(() => session.destroy());
    return session;
  }

  /** Returns a client's first token, and a function for its later ones. */
  async function initiate(principal: string, { service = 'zookeeper', mutual = true }: LoginOptions = {}) {
    const args = [
      '-B',
      path.join(HERE, 'initiator.py'),
      `${service}@127.0.0.1`,
      mutual ? 'mutual' : 'one-way',
    ];
    const python = new Program(PYTHON, args, { env: kdc.login(principal, userKeys) });
    stops.push(() => python.kill());
    const call = async (verb: 'step' | 'wrap', token: Uint8Array): Promise<Buffer> => {
      python.write(`${verb} ${Buffer.from(token).toString('base64')}`);
      return Buffer.from(await python.next('token'), 'base64');
    };
    return { ticket: await call('step', NOTHING), call };
  }

  async function send(
    session: RawSession,
    token: Uint8Array,
  ): Promise<Uint8Array | 'refused' | 'disconnected'> {
    session.send([{ op: OP.sasl, token }]);
    const [answer] = await session.answers();
    if (answer === undefined) return 'disconnected';
    const r = new JuteReader(answer.frame);
    const { err } = readReplyHeader(r);
    if (err === ZK_ERROR.ok) return r.buffer() ?? NOTHING;
    assert.equal(err, ZK_ERROR.authFailed);
    await session.end();
    return 'refused';
  }

  /** Goes through the exchange, and returns the session with the last token, which is not yet sent. */
  async function approach(principal: string, options: LoginOptions = {}) {
    const [session, { ticket, call }] = [await open(), await initiate(principal, options)];
    const first = await send(session, ticket);
    if (typeof first === 'string') return first;
    if (options.mutual !== false) await send(session, await call('step', first));
    return { session, ticket, last: await call('wrap', options.choice ?? NO_LAYER) };
  }

  async function login(principal: string, options: LoginOptions = {}): Promise<Outcome> {
    const begun = await approach(principal, options);
    if (typeof begun === 'string') return begun;
    // The question is pipelined, so it has to wait for the verdict.
    begun.session.send([{ op: OP.sasl, token: begun.last }, { op: OP.whoAmI }]);
    const [, answer] = await begun.session.answers();
    if (answer === undefined) return 'refused';
    const r = new JuteReader(answer.frame);
    readReplyHeader(r);
    const identities = Array.from({ length: r.int() }, () => [r.text(), r.text()]);
    return { id: identities.find(([scheme]) => scheme === 'sasl')![1]! };
  }

  function refusals(): { cause: string; reason: string }[] {
    const lines = readFileSync(path.join(cluster.dataDir('m1'), 'log.jsonl'), 'utf8').split('\n');
    return lines
      .filter((line) => line.includes('"reason"') && line.includes('"cause"'))
      .map((line) => JSON.parse(line));
  }

  async function assertLogged(cause: string, reason: RegExp): Promise<void> {
    const line = await cluster.waitFor(`a line about ${cause}`, async () =>
      refusals().find((one) => one.cause === cause),
    );
    assert.match(line.reason, reason);
  }

  function kerberosProcess(): number {
    const found = processesMentioning(path.join(cluster.dataDir('m1'), 'kerberos.rcache'));
    assert.equal(found.length, 1);
    return found[0]!.pid;
  }

  async function checkConfig(env: Record<string, string> = kdc.env): Promise<string> {
    const { code, stderr } = await cluster.runCli(['config', 'check', cluster.configOf('master', 'm1')], {
      env,
    });
    return code === 0 ? 'valid' : stderr;
  }

  it('give kazoo its sasl id for ACLs, beside a user with a password', async () => {
    await start();
    const args = ['-B', path.join(HERE, 'acls.py'), listen.zookeeper];
    const kazoo = new Program(PYTHON, args, { env: kdc.login(ALICE, userKeys) });
    assert.equal(await kazoo.exited, 0, kazoo.tail);
    assert.deepEqual(JSON.parse(kazoo.lines.at(-1)!), {
      owner: 'alice',
      alice: ['hers', 'no permission'],
      bob: ['no permission', 'his'],
      anybody: ['no permission', 'no permission'],
    });
  });

  it('work with and without mutual authentication', async () => {
    await start();
    assert.deepEqual(await login(ALICE), { id: 'alice' });
    assert.deepEqual(await login(ALICE, { mutual: false }), { id: 'alice' });
  });

  it('never take the authorization id that the client asks for', async () => {
    await start();
    const choice = Buffer.concat([NO_LAYER, Buffer.from('hdfs')]);
    assert.deepEqual(await login(ALICE, { choice }), { id: 'alice' });
    assert.deepEqual(await login(GUEST, { choice }), { id: GUEST });
  });

  it('get the policies that are bound to their id', async () => {
    const { token, digest } = newToken();
    await start({}, { auth: { bootstrapToken: digest } });
    const policies = [
      { name: 'hdfs', principals: ['alice'], rules: [{ actions: ['tree.read'], paths: ['/hdfs'] }] },
    ];
    await cluster
      .connect({ addresses: [listen.grpc], token })
      .invoke(authService.methods.putPolicies, { policies });
    const errors = async (principal: string): Promise<number[]> => {
      const begun = await approach(principal);
      assert.ok(typeof begun === 'object');
      const reads = ['/hdfs', '/other'].map(
        (znode) => ({ op: OP.getData, path: znode, watch: false }) as const,
      );
      begun.session.send([{ op: OP.sasl, token: begun.last }, ...reads]);
      return (await begun.session.answers()).map(({ frame }) => readReplyHeader(new JuteReader(frame)).err);
    };
    const { ok, noNode, noAuth } = ZK_ERROR;
    assert.deepEqual(await errors(ALICE), [ok, noNode, noAuth]);
    assert.deepEqual(await errors(GUEST), [ok, noAuth, noAuth]);
  });

  it('refuse a replayed ticket, also after a restart, and log the cause once', async () => {
    await start();
    const { ticket } = await initiate(ALICE);
    assert.ok((await send(await open(), ticket)) instanceof Uint8Array);
    for (let i = 0; i < 3; i++) assert.equal(await send(await open(), ticket), 'refused');
    await cluster.end('m1');
    assert.deepEqual(
      refusals().map(({ cause, reason }) => `${cause}: ${reason}`),
      ['auth_failed: Request is a replay'],
    );
    await start();
    assert.equal(await send(await open(), ticket), 'refused');
  });

  it("refuse the last token of another client's exchange", async () => {
    await start();
    const [one, other] = [await approach(ALICE), await approach(GUEST)];
    assert.ok(typeof one === 'object' && typeof other === 'object');
    assert.equal(await send(one.session, other.last), 'refused');
  });

  it('refuse a client that asks for encryption', async () => {
    await start();
    assert.equal(await login(ALICE, { choice: Buffer.of(4, 0, 1, 0) }), 'refused');
    await assertLogged('auth_failed', /security layer/);
  });

  it('refuse a principal with three components', async () => {
    await start();
    assert.equal(await login(DEEP), 'refused');
    await assertLogged('auth_failed', /alice\/one\/two@TEPUI.TEST cannot be mapped/);
  });

  it('refuse damaged and oversized tokens, and go on', async () => {
    await start();
    const { ticket } = await initiate(ALICE);
    const flipped = Buffer.from(ticket);
    flipped[ticket.length - 1]! ^= 1;
    for (const token of [ticket.subarray(0, 1), ticket.subarray(0, 100), flipped, Buffer.alloc(70_000, 0x60)])
      assert.equal(await send(await open(), token), 'refused');
    assert.deepEqual(await login(ALICE), { id: 'alice' });
  });

  it('accept every service of the keytab, or only the one that is named', async () => {
    await start();
    assert.deepEqual(await login(ALICE, { service: 'HTTP' }), { id: 'alice' });
    await cluster.end('m1');
    await start({ principal: 'zookeeper/127.0.0.1' });
    assert.deepEqual(await login(ALICE), { id: 'alice' });
    assert.equal(await login(ALICE, { service: 'HTTP' }), 'refused');
    await assertLogged('auth_failed', /HTTP\/127\.0\.0\.1/);
  });

  it('use a rotated keytab without a restart', async () => {
    await start();
    assert.deepEqual(await login(ALICE), { id: 'alice' });
    kdc.rotateKey(ZOOKEEPER_SERVICE, serviceKeys);
    assert.equal(await login(ALICE), 'refused');
    await assertLogged('auth_failed', /kvno 3 not found in keytab/);
    copyFileSync(serviceKeys, `${keytab}.new`);
    renameSync(`${keytab}.new`, keytab);
    assert.deepEqual(await login(ALICE), { id: 'alice' });
  });

  it('only disconnect the client while the keytab is missing', async () => {
    await start();
    rmSync(keytab);
    assert.equal(await login(ALICE), 'disconnected');
    await assertLogged('kerberos_unavailable', /zookeeper\.kerberos\.keytab: .* is nonexistent/);
    copyFileSync(serviceKeys, keytab);
    assert.deepEqual(await login(ALICE), { id: 'alice' });
  });

  it('only disconnect the client while the replay cache cannot be written', async () => {
    await start();
    mkdirSync(path.join(cluster.dataDir('m1'), 'kerberos.rcache'));
    assert.equal(await login(ALICE), 'disconnected');
    await assertLogged('kerberos_unavailable', /kerberos\.rcache/);
  });

  it('leave the master serving while the library hangs, and work again afterwards', async () => {
    await start();
    rmSync(keytab);
    execFileSync('mkfifo', [keytab]);
    const [session, { ticket }] = [await open(), await initiate(ALICE)];
    const stuck = send(session, ticket);
    await cluster.waitFor('the Kerberos process', async () => kerberosProcess());
    await (await open()).settle();
    assert.ok(!session.closed && (await servesClients(listen.zookeeper)));
    assert.equal(await stuck, 'disconnected');
    await assertLogged('kerberos_unavailable', /did not answer within 10 s/);
    rmSync(keytab);
    copyFileSync(serviceKeys, keytab);
    assert.deepEqual(await login(ALICE), { id: 'alice' });
  });

  it('go on after the Kerberos process dies, even those that are half done', async () => {
    await start();
    const begun = await approach(ALICE);
    assert.ok(typeof begun === 'object');
    const pid = kerberosProcess();
    process.kill(pid, 'SIGKILL');
    await cluster.waitFor('the master reaps it', async () => !existsSync(`/proc/${pid}`));
    assert.deepEqual(await send(begun.session, begun.last), NOTHING);
    assert.deepEqual(await login(ALICE), { id: 'alice' });
  });

  it('leave no process behind when the master is killed', async () => {
    await start();
    await login(ALICE);
    await cluster.kill('m1');
    await cluster.waitFor(
      'the Kerberos process ends',
      async () => processesMentioning(cluster.dir).length === 0,
    );
  });

  it('are refused with that cause by a master without a keytab', async () => {
    await start(null);
    assert.equal(await login(ALICE), 'refused');
    await assertLogged('auth_failed', /no zookeeper\.kerberos/);
  });

  it('have their settings checked by `config check`', async () => {
    configure({});
    assert.equal(await checkConfig(), 'valid');
    configure({ keytab: `${keytab}.absent` });
    assert.match(await checkConfig(), /zookeeper\.kerberos\.keytab: .*absent must be a keytab/);
    configure({ keytab: cluster.configOf('master', 'm1') });
    assert.match(await checkConfig(), /zookeeper\.kerberos\.keytab: .*m1\.yaml must be a keytab/);
    configure({ principal: 'zookeeper/elsewhere' });
    assert.match(await checkConfig(), /must be a keytab with a key of zookeeper\/elsewhere/);
    configure({ authToLocal: ['RULE:1'] });
    assert.match(await checkConfig(), /authToLocal: RULE:1 is not valid/);

    const env = { KRB5_CONFIG: path.join(cluster.dir, 'krb5.conf') };
    writeFileSync(env.KRB5_CONFIG, '[libdefaults]\ndns_lookup_realm = false\n');
    configure({});
    assert.match(await checkConfig(env), /no default realm: set default_realm/);
    configure({ principal: ZOOKEEPER_SERVICE });
    assert.equal(await checkConfig(env), 'valid');
    writeFileSync(env.KRB5_CONFIG, '[libdefaults\n');
    assert.match(await checkConfig(env), /correct the host's krb5\.conf: Improper format/);
  });
});
