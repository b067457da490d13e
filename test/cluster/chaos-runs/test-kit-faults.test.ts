// Tags: slow
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import path from 'node:path';
import { processState } from '../../../chaos/cluster/process-state.js';
import { MesosSubscription } from '../../../chaos/mesos/subscription.js';
import { TestCluster } from '../../../chaos/test-kit.js';
import type { TepuiError } from '../../../lib/base/primitives/index.js';
import { Framework, Operator, Tree, taskInfo, type Offer } from '../../../lib/client/index.js';
import { SYSTEM } from '../../../lib/client/internal/index.js';
import { OPEN_ACL, ZooKeeper, socketWires } from '../../../lib/client/zookeeper/index.js';
import { until } from '../../support/system-ports.js';

const WAIT_MS = 60_000;
const isUnknown = (error: TepuiError): boolean => error.certainty !== 'not-done';

describe("the test kit's faults", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let direct: Tree;
  let operator: Operator;
  let clients: { close(): unknown }[] = [];

  before(async () => {
    cluster = await TestCluster.start({ replicas: 2, auth: true, agentTimeoutMs: 5000 });
    direct = new Tree({ addresses: cluster.addresses, token: cluster.token });
    operator = new Operator({ addresses: cluster.addresses, token: cluster.token });
  });

  afterEach(async () => {
    for (const client of clients) await client.close();
    clients = [];
  });

  after(async () => {
    operator.close();
    await direct.close();
    await cluster.stop();
  });

  function closedLater<T extends { close(): unknown }>(client: T): T {
    clients.push(client);
    return client;
  }

  const connection = (replica: string) => ({
    addresses: cluster.replica(replica).addresses,
    token: cluster.token,
  });

  function zooKeeper(replica: string): ZooKeeper {
    const servers = cluster.replica(replica).zookeeper.split(',');
    const credentials = [{ scheme: 'token', secret: cluster.token! }];
    const options = { servers, sessionTimeoutMs: 4000, timeoutMs: WAIT_MS, credentials };
    return closedLater(new ZooKeeper(options, { connect: socketWires(null), world: SYSTEM }));
  }

  /** Starts a framework on `r1`, and resolves with its first offer and the states of its tasks. */
  async function framework(): Promise<{
    launch: (id: string, command: string) => Promise<unknown>;
    states: string[];
  }> {
    const offers: Offer[] = [];
    const states: string[] = [];
    const started = new Framework({
      ...connection('r1'),
      name: 'test',
      failoverTimeoutMs: 0,
      handlers: {
        offers: (more) => void offers.push(...more),
        update: ({ state }) => void states.push(state),
        error: () => {},
      },
    });
    await closedLater(started).start(WAIT_MS);
    await until('an offer comes', () => offers.length > 0, WAIT_MS);
    const [offer] = offers as [Offer];
    const launch = (id: string, command: string) =>
      started.accept([offer.id.value], [taskInfo(offer, { id, command, cpus: 0.1, memMb: 32 })]);
    return { launch, states };
  }

  it('refuses a client without the token', async () => {
    const anonymous = closedLater(new Tree({ addresses: cluster.addresses, callTimeoutMs: 3000 }));
    await assert.rejects(anonymous.create('/anonymous'), { code: 'UNAUTHENTICATED' });
    const status = async (headers: Record<string, string>) =>
      (await fetch(`http://${cluster.http[0]}/state`, { headers })).status;
    assert.deepEqual(
      [await status({}), await status({ authorization: `Bearer ${cluster.token}` })],
      [401, 200],
    );
  });

  it("shows a replica its own proxies in the masters' znodes and redirects", async () => {
    const { http } = cluster.replica('r2');
    const client = zooKeeper('r2');
    const read = async (znode: string) => Buffer.from((await client.get(znode)).data!).toString();
    const [first] = (await client.children('/mesos')).names;
    const { hostname, port } = JSON.parse(await read(`/mesos/${first}`)) as {
      hostname: string;
      port: number;
    };
    assert.ok(http.includes(`${hostname}:${port}`));
    assert.doesNotMatch(await read('/zookeeper/config'), /;/);
    const { headers } = await fetch(`http://${http[0]}/redirect`, { redirect: 'manual' });
    assert.ok(http.includes(headers.get('location')!.slice('//'.length)));
  });

  it('commits a write whose outcome the client reports as unknown, over gRPC and ZooKeeper', async () => {
    const tree = closedLater(new Tree(connection('r1')));
    await assert.rejects(
      cluster.dropReply('r1', 'write', () => tree.create('/grpc')),
      isUnknown,
    );
    await direct.get('/grpc');
    const client = zooKeeper('r1');
    const create = () =>
      client.create({
        path: '/zk',
        data: null,
        acl: OPEN_ACL,
        kind: { kind: 'persistent', sequential: false },
      });
    await assert.rejects(cluster.dropReply('r1', 'write', create), { code: 'OUTCOME_UNKNOWN' });
    await direct.get('/zk');
  });

  it('commits a launch whose outcome the framework reports as unknown', async () => {
    const { launch } = await framework();
    await assert.rejects(
      cluster.dropReply('r1', 'launch', () => launch('unknown', 'true')),
      isUnknown,
    );
    assert.ok((await operator.tasks({ completed: true })).items.some(({ id }) => id === 'unknown'));
  });

  it("commits a launch over Mesos's HTTP API whose request fails", async () => {
    const offers: Offer[] = [];
    const subscription = await MesosSubscription.open({
      address: cluster.replica('r1').http[0]!,
      authorization: `Bearer ${cluster.token}`,
      info: { user: userInfo().username, name: 'http' },
      onEvent: (event) => offers.push(...(event.type === 'OFFERS' ? (event.offers.offers ?? []) : [])),
    });
    closedLater(subscription);
    await until('an offer comes', () => offers.length > 0, WAIT_MS);
    const task_infos = [taskInfo(offers[0]!, { id: 'http', command: 'true', cpus: 0.1, memMb: 32 })];
    const operations = [{ type: 'LAUNCH' as const, launch: { task_infos } }];
    const launch = () =>
      subscription.call({ type: 'ACCEPT', accept: { offer_ids: [offers[0]!.id], operations } });
    await assert.rejects(cluster.dropReply('r1', 'launch', launch), { code: 'ECONNRESET' });
    assert.ok((await operator.tasks({ completed: true })).items.some(({ id }) => id === 'http'));
  });

  it("expires one replica's session, and leaves the other's alone", async () => {
    for (const name of ['r1', 'r2'])
      await zooKeeper(name).create({
        path: `/${name}`,
        data: null,
        acl: OPEN_ACL,
        kind: { kind: 'ephemeral', sequential: false },
      });
    await cluster.expireSession('r1');
    const { children } = await direct.children('/');
    assert.deepEqual(
      children.filter((name) => /^r\d$/.test(name)),
      ['r2'],
    );
  });

  it('rejects a fault that reaches no client', async () => {
    await assert.rejects(cluster.expireSession('r1'), /no effect: r1 used no session/);
    await assert.rejects(cluster.expireSession('r3'), /there is no replica "r3"; use one of r1, r2/);
  });

  it('refuses a bad argument before it injects anything', async () => {
    const refuses = (call: Promise<unknown>, message: RegExp) =>
      assert.rejects(call, { code: 'INVALID_ARGUMENT', message });
    await refuses(cluster.pauseAgent('a1', '2s' as never), /^during must be a number of ms .*, not '2s'/);
    await refuses(cluster.pauseLeader(-1), /^during must be/);
    await refuses(cluster.killAgent('a1', Promise.resolve() as never), /^during must be/);
    await refuses(cluster.pauseFramework('r1', undefined as never), /needs a running child process/);
    await refuses(cluster.dropRequest('r1', 'write', undefined as never), /^act must be a function/);
    await refuses(TestCluster.start({ master: 1 } as never), /no option "master"/);
    await refuses(TestCluster.start({ auth: 'yes' } as never), /^auth must be true or false/);
  });

  it('commits no write whose request is dropped', async () => {
    const tree = closedLater(new Tree(connection('r1')));
    await assert.rejects(
      cluster.dropRequest('r1', 'write', () => tree.create('/dropped')),
      isUnknown,
    );
    await assert.rejects(direct.get('/dropped'), { code: 'NO_NODE' });
  });

  it('leaves connections dead, so that a client has to open new ones', async () => {
    const tree = closedLater(new Tree(connection('r1')));
    await tree.get('/');
    await cluster.silenceConnections('r1');
    await tree.create('/reconnected');
    await direct.get('/reconnected');
  });

  it('stops the descendants of a replica too', async () => {
    const shell = spawn('/bin/sh', ['-c', 'sleep 600 & echo $!; wait']);
    const pid = Number(String(await once(shell.stdout, 'data')));
    closedLater({ close: () => process.kill(pid, 'SIGKILL') });
    await cluster.pauseFramework('r1', shell, () =>
      until('it is stopped', () => processState(pid) === 'stopped'),
    );
    assert.equal(processState(pid), 'alive');
  });

  it('stops the process of a replica for as long as the test wants', async () => {
    const child = spawn('sleep', ['600']);
    closedLater({ close: () => child.kill('SIGKILL') });
    await cluster.pauseFramework('r1', child, async () => assert.equal(processState(child.pid!), 'stopped'));
    assert.equal(processState(child.pid!), 'alive');
  });

  it('loses an agent with its task, and starts another', async () => {
    const { launch, states } = await framework();
    const file = path.join(cluster.directory, 'task.pid');
    await launch('lost', `echo $$ > ${file}.new; mv ${file}.new ${file}; sleep 600`);
    await until('the task runs', () => existsSync(file) && states.includes('TASK_RUNNING'), WAIT_MS);
    assert.deepEqual(await cluster.loseAgent(), ['lost']);
    assert.equal(processState(Number(readFileSync(file, 'utf8'))), 'gone');
    await until('the task is unreachable', () => states.at(-1) === 'TASK_UNREACHABLE', WAIT_MS);
    assert.deepEqual((await operator.agents()).items.map(({ state }) => state).toSorted(), [
      'registered',
      'unreachable',
    ]);
  });

  it('serves writes while the leader is paused or isolated, and while an agent is down', async () => {
    await cluster.pauseLeader(() => direct.create('/paused'));
    await cluster.isolateLeader(() => direct.create('/isolated'));
    await cluster.pauseAgent('a1', () => direct.get('/paused'));
    await cluster.killAgent('a1', () => direct.get('/isolated'));
  });

  it('holds back the write of an isolated replica until the heal', async () => {
    const tree = closedLater(new Tree(connection('r1')));
    await tree.get('/');
    let write: Promise<unknown> | undefined;
    await cluster.isolateFramework('r1', async () => {
      write = tree.create('/held');
      await direct.create('/meanwhile');
      assert.ok(!(await direct.children('/')).children.includes('held'));
    });
    await write;
    await direct.get('/held');
  });
});
