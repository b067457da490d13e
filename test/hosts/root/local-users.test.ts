// Tags: ci
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { freePort } from '../../../chaos/cluster/ports.js';
import { TepuiError } from '../../../lib/base/primitives/index.js';
import { Operator, Scheduler } from '../../../lib/client/index.js';
import { PREFACE } from '../../../lib/consensus/transport/peer-port.js';
import { GrpcChannel, parseAddress } from '../../../lib/protocol/net/index.js';
import { operatorService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { httpGet } from '../../support/http-get.js';
import { LoopbackCluster, freeListeners } from '../../support/loopback-cluster.js';
import { Program, TIMEOUT_MS } from '../../support/program.js';
import { TEPUI, TepuiProcess } from '../../support/tepui-process.js';

const [STRANGER, FRIEND, NOBODY] = [61_234, 61_235, 65_534];

/** Forwards ports from `first` on to the targets, so that the connections to those belong to the relay's user. */
const RELAY = `
  const net = require("net");
  const [first, ...targets] = process.argv.slice(1);
  Promise.all(targets.map((target, i) => new Promise((listening) => net.createServer({ allowHalfOpen: true }, (from) => {
    const [, host, port] = /^\\[?(.*?)\\]?:(\\d+)$/.exec(target);
    const to = net.connect({ host, port, allowHalfOpen: true });
    from.pipe(to).pipe(from);
    for (const one of [from, to]) one.on("error", () => (from.destroy(), to.destroy()));
  }).listen(Number(first) + i, "127.0.0.1", listening)))).then(() => console.log("ready"));`;

type Targets = Record<string, string>;
let lastScheduler = '';
const cleanUp: (() => Promise<unknown>)[] = [];

async function relayPorts<T extends Targets>(targets: T): Promise<{ args: string[]; relayed: T }> {
  const first = await freePort(Object.keys(targets).length);
  const relayed = Object.keys(targets).map((name, i) => [name, `127.0.0.1:${first + i}`]);
  return { args: [String(first), ...Object.values(targets)], relayed: Object.fromEntries(relayed) as T };
}

async function asUser<T extends Targets>(uid: number, targets: T): Promise<T> {
  const { args, relayed } = await relayPorts(targets);
  const ids = [`--reuid=${uid}`, `--regid=${uid}`, '--clear-groups'];
  const relay = new Program('setpriv', [...ids, process.execPath, '-e', RELAY, ...args], { cwd: '/' });
  cleanUp.push(() => relay.end());
  await relay.line(/^ready/);
  return relayed;
}

async function asTask<T extends Targets>(
  cluster: Pick<DevCluster, 'connection' | 'waitFor'>,
  targets: T,
): Promise<T> {
  const { args, relayed } = await relayPorts(targets);
  lastScheduler = `relay-${args[0]}`;
  const scheduler = await Scheduler.start({ ...cluster.connection, name: lastScheduler, user: 'nobody' });
  cleanUp.push(() => scheduler.close());
  const command = `"${process.execPath}" -e "$RELAY" ${args.join(' ')} & wait`;
  scheduler.run({ id: lastScheduler, command, env: { RELAY }, cpus: 0.1, memMb: 128 }).catch(() => undefined);
  const last = connectsTo(Object.values(relayed).at(-1)!);
  await cluster.waitFor('the task listens', last);
  return relayed;
}

function connectsTo(address: string): () => Promise<boolean> {
  return async () => {
    const socket = connect(parseAddress(address));
    return once(socket, 'connect')
      .then(
        () => true,
        () => false,
      )
      .finally(() => socket.destroy());
  };
}

/** `served`, or the error. */
async function grpcAnswer(address: string): Promise<string> {
  const channel = new GrpcChannel(address, { credentials: null });
  try {
    await channel.call(operatorService.methods.status, { member: '' }, { deadlineMs: TIMEOUT_MS });
    return 'served';
  } catch (error) {
    assert.ok(error instanceof TepuiError);
    return `${error.code}: ${error.message}`;
  } finally {
    channel.close();
  }
}

/** The first bytes of the answer; empty if the server closes the connection without any. */
function answerTo(address: string, request: string | Buffer): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(parseAddress(address));
    socket.on('error', () => undefined).on('close', () => resolve(''));
    socket.on('data', (bytes) => (resolve(String(bytes)), socket.destroy())).write(request);
  });
}

async function statusOf(url: string, host?: string): Promise<string> {
  const body = await httpGet(`http://${url}`, host === undefined ? {} : { headers: { host } });
  return /^status (\d+)$/.exec(body)?.[1] ?? '200';
}

async function endRelays(): Promise<void> {
  for (const step of cleanUp.splice(0)) await step();
}

describe('a dev cluster without auth', function () {
  this.timeout(3 * TIMEOUT_MS);
  let cluster: DevCluster;
  let listeners: Record<'grpc' | 'http' | 'zk' | 'peer' | 'agent', string>;

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    chmodSync(cluster.dir, 0o755);
    const { grpc, http, zk, peer } = cluster.master('m1');
    listeners = { grpc, http: http!, zk: zk!, peer, agent: cluster.announcement.agents[0]!.http! };
  });

  afterEach(endRelays);
  after(() => cluster.stop());

  async function served({ grpc, http, zk, peer, agent }: typeof listeners): Promise<string[]> {
    const answers = {
      grpc: (await grpcAnswer(grpc)) === 'served',
      http: (await statusOf(`${http}/state`)) === '200',
      commands: (await statusOf(`${http}/commands/dump`)) === '200',
      zk: (await answerTo(zk, 'ruok')) === 'imok',
      peer: (await answerTo(peer, PREFACE)) !== '',
      agent: (await statusOf(`${agent}/flags`)) === '200',
    };
    return Object.entries(answers).flatMap(([name, isServed]) => (isServed ? name : []));
  }

  it('serves the user who started it on every listener', async () => {
    assert.deepEqual(await served(listeners), ['grpc', 'http', 'commands', 'zk', 'peer', 'agent']);
  });

  it('serves another user only health and metrics, and names the remedy', async () => {
    const relayed = await asUser(STRANGER, listeners);
    assert.deepEqual(await served(relayed), []);
    assert.match(await grpcAnswer(relayed.grpc), /^PERMISSION_DENIED: .*uid 61234.*localUsers/);
    for (const page of [`${relayed.http}/readyz`, `${relayed.http}/metrics`, `${relayed.agent}/metrics`])
      assert.equal(await statusOf(page), '200', page);
  });

  it('serves its own task but on the peer port, and no other process of that user', async () => {
    assert.deepEqual(await served(await asTask(cluster, listeners)), [
      'grpc',
      'http',
      'commands',
      'zk',
      'agent',
    ]);
    assert.deepEqual(await served(await asUser(NOBODY, listeners)), []);
  });

  it('serves a command that its agent runs in a task', async () => {
    await asTask(cluster, { grpc: listeners.grpc });
    const { id } = await cluster.waitFor('the task runs', async () =>
      (await cluster.tasks()).find(
        ({ id, state }) => id.startsWith(lastScheduler) && state === 'TASK_RUNNING',
      ),
    );
    const script = `fetch('http://${listeners.http}/state').then(({ status }) => console.log(process.getuid(), status))`;
    const { stdout, stderr } = await cluster.runCli(['exec', id, '--', process.execPath, '-e', script]);
    assert.equal(stdout, `${NOBODY} 200\n`, stderr);
  });

  it("does not serve another cluster's task", async () => {
    const other = await DevCluster.start({ masters: 1, agents: 1 });
    try {
      chmodSync(other.dir, 0o755);
      await asTask(cluster, { grpc: listeners.grpc });
      assert.deepEqual(await served(await asTask(other, listeners)), []);
    } finally {
      await endRelays();
      await other.stop();
    }
  });

  it("forwards a task's port only for the user who asked, also in the SDK, and for --local-users", async () => {
    const operator = new Operator(cluster.connection);
    cleanUp.push(async () => operator.close());
    const server =
      'require("http").createServer((_, reply) => reply.end()).listen(process.env.PORT_HTTP, "127.0.0.1")';
    const command = `exec "${process.execPath}" -e '${server}'`;
    await operator.services.apply([
      { name: 'web', command, mem: 128, ports: ['http'], ready: { type: 'tcp' } },
    ]);
    await cluster.waitFor('web is ready', async () => (await operator.services.get('web')).ready === 1);
    async function servedUids(...flags: string[]): Promise<number[]> {
      const masters = ['--masters', listeners.grpc];
      const forward = new TepuiProcess(['port-forward', ...masters, 'web', ':http', ...flags]);
      cleanUp.push(() => forward.end());
      return servedAt(/127\.0\.0\.1:\d+/.exec(await forward.line(/^Forwarding .*/))![0]);
    }
    async function servedAt(address: string): Promise<number[]> {
      const uids: number[] = [];
      for (const uid of [0, FRIEND, STRANGER]) {
        const relayed = await asUser(uid, { address });
        if ((await answerTo(relayed.address, 'GET / HTTP/1.0\r\n\r\n')).startsWith('HTTP')) uids.push(uid);
      }
      return uids;
    }
    const ofSdk = await operator.portForward({ to: { service: 'web' }, port: 'http' });
    cleanUp.unshift(() => ofSdk.close());
    assert.deepEqual(await servedAt(`127.0.0.1:${ofSdk.local.port}`), [0]);
    assert.deepEqual(await servedUids(), [0]);
    assert.deepEqual(await servedUids('--local-users', String(FRIEND)), [0, FRIEND]);
    assert.deepEqual(await servedUids('--local-users', '*'), [0, FRIEND, STRANGER]);
  });

  it('shows no metrics or status to a request with a foreign Host', async () => {
    const { http, agent } = listeners;
    const pages = ['/metrics', '/metrics/snapshot', '/commands/dump', '/v2/info'].map((page) => http + page);
    for (const page of [...pages, `${agent}/metrics`, `${agent}/metrics/snapshot`])
      assert.deepEqual([await statusOf(page), await statusOf(page, 'foreign.example')], ['200', '403'], page);
    assert.equal(await statusOf(`${http}/readyz`, 'foreign.example'), '200');
  });

  it("keeps its masters' and agents' data from other users", () => {
    for (const name of ['m1', 'a1/meta', 'a1/config.yaml', 'a1/output.log', 'a1/log.jsonl'])
      assert.equal(statSync(path.join(cluster.dir, name)).mode & 0o007, 0, name);
  });
});

describe('a master without auth', function () {
  this.timeout(3 * TIMEOUT_MS);
  let cluster: LoopbackCluster;

  beforeEach(() => void (cluster = new LoopbackCluster()));
  afterEach(() => endRelays().then(() => cluster.stop()));

  it('serves localUsers, also over IPv6, and everybody on a listener of openListeners', async () => {
    const listen = { ...(await freeListeners()) };
    listen.grpc = listen.grpc.replace('127.0.0.1', '[::1]');
    const access = { localUsers: [FRIEND], openListeners: ['zookeeper'] };
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer }, ...access });
    await cluster.waitFor('the master listens', connectsTo(listen.http));
    const [friend, stranger] = [await asUser(FRIEND, listen), await asUser(STRANGER, listen)];
    assert.equal(await grpcAnswer(friend.grpc), 'served');
    assert.match(await grpcAnswer(stranger.grpc), /uid 61234/);
    assert.equal(await answerTo(stranger.zookeeper, 'ruok'), 'imok');
  });

  it('under a service account, serves its own task of nobody, and no other process of nobody', async () => {
    const listen = await freeListeners();
    const [installation, dataDir] = [path.join(cluster.dir, 'tepui'), cluster.dataDir('m1')];
    for (const directory of [installation, dataDir]) mkdirSync(directory);
    chownSync(dataDir, FRIEND, FRIEND);
    // The account may be unable to enter the directories above the repository.
    const script = `mount --bind "${path.join(TEPUI, '../..')}" ${installation} && exec setpriv --reuid=${FRIEND} --regid=${FRIEND} --clear-groups "$@"`;
    cluster.launch(
      'master',
      { id: 'm1', listen, members: { m1: listen.peer } },
      {
        program: path.join(installation, 'bin/tepui'),
        cwd: '/',
        before: `set -- unshare --mount sh -c '${script}' sh "$@"`,
      },
    );
    cluster.launch('agent', { id: 'a1', masters: [listen.grpc] });
    const own = { connection: { addresses: [listen.grpc] }, waitFor: cluster.waitFor.bind(cluster) };
    await cluster.waitFor('the master serves', async () => (await grpcAnswer(listen.grpc)) === 'served');
    assert.equal(statSync(path.join(dataDir, 'pid')).uid, FRIEND);
    assert.equal(await grpcAnswer((await asTask(own, { grpc: listen.grpc })).grpc), 'served');
    assert.match(await grpcAnswer((await asUser(NOBODY, listen)).grpc), /^PERMISSION_DENIED: .*uid 65534/);
  });

  it('serves the user who started it with sudo', async () => {
    const listen = await freeListeners();
    const env = { SUDO_UID: String(FRIEND) };
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer } }, { env });
    await cluster.waitFor('the master listens', connectsTo(listen.http));
    assert.equal(await grpcAnswer((await asUser(FRIEND, listen)).grpc), 'served');
  });

  it('with auth but no TLS, leaves other users to the policies, except on the peer port', async () => {
    const listen = await freeListeners();
    const auth = { anonymous: ['read-only'] };
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer }, auth });
    await cluster.waitFor('the master listens', connectsTo(listen.http));
    const stranger = await asUser(STRANGER, listen);
    assert.equal(await grpcAnswer(stranger.grpc), 'served');
    assert.equal(await answerTo(stranger.peer, PREFACE), '');
  });
});
