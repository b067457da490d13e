// Tags: slow
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { RecordIoReader, mesosJson, type mesos } from '../../../lib/protocol/wire/index.js';
import { ServiceClient } from '../../unit/platform/orchestrator/support/service-client.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { MarathonClient } from '../../support/marathon-client.js';

const TIMEOUT_MS = 60_000;

interface Task {
  readonly name: string;
  readonly state: string;
  readonly slave_id: string;
  readonly discovery: { name: string };
  readonly statuses: { container_status: { container_id: mesos.ContainerID } }[];
}

interface State {
  readonly slaves: { id: string; pid: string; hostname: string }[];
  readonly frameworks: { name: string; tasks: Task[] }[];
}

describe("what Mesos's own tools need of a cluster", () => {
  let cluster: DevCluster;
  let task: Task;

  async function read<T>(path: string, headers: Record<string, string> = {}): Promise<T> {
    return (await fetch(`http://${cluster.master('m1').http}${path}`, { headers })).json() as Promise<T>;
  }

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 2 });
    const app = {
      id: '/shop/web',
      cmd: 'exec sleep 600',
      cpus: 0.01,
      mem: 16,
      portDefinitions: [{ port: 0, name: 'http' }],
    };
    await new MarathonClient(cluster.master('m1').http!).send(201, 'POST', '/apps', app);
    const services = new ServiceClient(cluster.grpcAddresses);
    await services.apply({ name: 'native', command: 'exec sleep 600' });
    services.operator.close();
    task = await eventually(async () => {
      const running = (await read<{ tasks: Task[] }>('/tasks')).tasks.filter(
        ({ state }) => state === 'TASK_RUNNING',
      );
      return running.length === 2 && running.find(({ name }) => name === 'shop/web');
    }, TIMEOUT_MS);
  });
  after(() => cluster.stop());

  it('has agents with host names of their own, and an IP address in each pid', async () => {
    const { slaves } = await read<State>('/state');
    assert.deepEqual(slaves.map(({ hostname }) => hostname).sort(), ['127.0.0.1', 'localhost']);
    for (const { pid } of slaves) {
      assert.match(pid, /^slave\(1\)@127\.0\.0\.1:\d+$/);
      const own = await fetch(`http://${pid.split('@')[1]}/state`);
      assert.equal(((await own.json()) as { pid: string }).pid, pid);
    }
  });

  it('runs a command in the container that /tasks names, on the agent that /slaves names', async () => {
    const { pid } = (await read<State>('/slaves')).slaves.find(({ id }) => id === task.slave_id)!;
    const container_id = { value: 'session', parent: task.statuses[0]!.container_status.container_id };
    const command = { shell: false, value: 'sh', arguments: ['sh', '-c', 'echo $MARATHON_APP_ID'] };
    const response = await fetch(`http://${pid.split('@')[1]}/api/v1`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        type: 'LAUNCH_NESTED_CONTAINER_SESSION',
        launch_nested_container_session: { container_id, command },
      }),
    });
    const [record] = new RecordIoReader().push(Buffer.from(await response.arrayBuffer()));
    assert.equal(Buffer.from(mesosJson.processIo.decode(record!).data!.data!).toString(), '/shop/web\n');
  });

  it('shows the apps of /v2 as tasks of a framework `marathon` to Mesos-DNS, and to no other client', async () => {
    const listed = async (headers = {}): Promise<string[][]> =>
      (await read<State>('/master/state', headers)).frameworks.map(({ name, tasks }) =>
        tasks.map(({ discovery }) => `${discovery.name} of ${name === 'marathon' ? name : 'tepui'}`).sort(),
      );
    const own = ['native of tepui', 'shop/web of tepui'];
    assert.deepEqual(await listed(), [own]);
    assert.deepEqual(await listed({ 'user-agent': 'Mesos-DNS' }), [own, ['web.shop of marathon']]);
  });

  it("answers Mesos-DNS's names of an app, of its group and of Marathon", async () => {
    const resolver = new Resolver();
    resolver.setServers([cluster.master('m1').dns!]);
    const srv = (name: string) => resolver.resolveSrv(name).catch(() => []);
    await eventually(async () => (await srv('_http._web.shop._tcp.marathon.mesos')).length === 1, TIMEOUT_MS);
    for (const name of ['marathon', 'chronos', 'master0'])
      assert.deepEqual(await resolver.resolve4(`${name}.mesos`), ['127.0.0.1']);
    await assert.rejects(resolver.resolve4('shop.marathon.mesos'), { code: 'ENODATA' });
    await assert.rejects(resolver.resolve4('other.marathon.mesos'), { code: 'ENOTFOUND' });
  });

  it("has the master's timers under the names of Mesos's metrics", async () => {
    const metrics = await read<Record<string, number>>('/metrics/snapshot');
    assert.ok(metrics['allocator/mesos/allocation_runs']! > 0);
    for (const timer of ['allocator/mesos/allocation_run_ms', 'registrar/state_store_ms']) {
      const values = ['/min', '', '/max'].map((suffix) => metrics[timer + suffix]!);
      assert.ok(values[0]! <= values[1]! && values[1]! <= values[2]!, `${timer}: ${values.join()}`);
    }
  });
});
