import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { thisPlatform } from '../../../../lib/agent/common/platform/index.js';
import { AgentRig } from '../../../support/agent/agent-process.js';
import { WAIT_MS } from '../../../support/agent/limited-tasks.js';
import { eventually } from '../../../support/eventually.js';
import { statusOf } from '../../../support/agent/executor-client.js';
import { ExecutorHarness, LIMIT_MS } from '../../../support/agent/executor-harness.js';
import { launch } from '../../../support/agent/launches.js';

interface State {
  readonly pid: string;
  readonly frameworks: { executors: { id: string; tasks: { id: string }[] }[] }[];
}

describe("an agent's listener and Mesos's tools", () => {
  let rig: ExecutorHarness;
  /** Which of the running executors holds the test's connections, by the order of their launches. */
  let owner: number | null;

  async function up(open: boolean): Promise<void> {
    await rig.up({
      hostname: 'a1.example',
      http: { listen: '127.0.0.1:0', access: { open, loopback: true, allowedHosts: [] } },
      platform: { ...thisPlatform(), ownerOfOtherEnd: (pids) => (owner === null ? undefined : pids[owner]) },
    });
  }

  const port = (): number => rig.master.connection!.registration.description.port!;

  async function read(path: string, headers: Record<string, string> = {}): Promise<[number, string]> {
    const request = get({ host: '127.0.0.1', port: port(), path, headers, agent: false });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return [response.statusCode!, await text(response)];
  }

  const listed = (body: string): unknown =>
    (JSON.parse(body) as State).frameworks.flatMap(({ executors }) =>
      executors.map(({ id, tasks }) => [id, tasks.map((task) => task.id)]),
    );

  /** Two executors and a command task, all of one framework. Returns the first executor's token. */
  async function populate(): Promise<string> {
    const environment = { variables: [{ name: 'PASSWORD', value: 'hidden-value' }] };
    const { order } = await rig.running(
      rig.launch('own', { command: { value: './hidden-program', environment } }),
    );
    await rig.running(rig.launch('hidden-task', { executor_id: { value: 'hidden-executor' } }));
    await rig.states(launch(rig.master, 'hidden-command'), ['RUNNING']);
    return order.env['MESOS_EXECUTOR_AUTHENTICATION_TOKEN']!;
  }

  beforeEach(() => {
    rig = new ExecutorHarness();
    owner = null;
  });
  afterEach(() => rig.close());

  it('takes its host name and the address of its pid as Host, and no other name', async () => {
    rig.master.answer = () => rig.master.registered({ ip: '10.0.0.7' });
    await up(true);
    const hosts = ['a1.example', '10.0.0.7', 'localhost', 'other.example', 'x.a1.example', '10.0.0.8'];
    const replies = await Promise.all(hosts.map((host) => read('/state', { host: `${host}:${port()}` })));
    assert.deepEqual(
      replies.map(([status]) => status),
      [200, 200, 200, 403, 403, 403],
    );
    assert.equal((JSON.parse(replies[0]![1]) as State).pid, `slave(1)@10.0.0.7:${port()}`);
    assert.equal((await read('/state', { origin: 'http://a1.example:1' }))[0], 403);
  });

  it('shows an executor itself and its tasks, and no other task, command, variable or token', async () => {
    await up(false);
    const token = await populate();
    const byToken = await read('/state', { authorization: `Bearer ${token}` });
    owner = 0;
    for (const [status, body] of [byToken, await read('/slave(1)/state')]) {
      assert.equal(status, 200);
      assert.deepEqual(listed(body), [['e', ['own']]]);
      assert.doesNotMatch(body, new RegExp(`hidden|PASSWORD|${token}`));
    }
  });

  it('opens nothing else to an executor, and /state to nobody else', async () => {
    await up(false);
    const authorization = `Bearer ${await populate()}`;
    assert.equal((await read('/state'))[0], 403);
    owner = 0;
    assert.equal((await read('/state', { authorization: 'Bearer wrong' }))[0], 403);
    for (const headers of [{}, { authorization }] as Record<string, string>[]) {
      assert.equal((await read('/state', { ...headers, host: 'rebound.example' }))[0], 403);
      for (const path of [
        '/containers',
        '/flags',
        '/files/browse?path=/frameworks/F1/executors/e/runs/latest',
      ])
        assert.equal((await read(path, headers))[0], 403, path);
      const container_id = { value: 'n', parent: { value: 'p' } };
      for (const call of [
        { type: 'GET_STATE' },
        { type: 'LAUNCH_CONTAINER', launch_container: { container_id } },
      ]) {
        const response = await fetch(`http://127.0.0.1:${port()}/api/v1`, {
          method: 'POST',
          headers: { ...headers, 'content-type': 'application/json' },
          body: JSON.stringify(call),
        });
        assert.equal(response.status, 403, call.type);
      }
    }
  });

  it('holds the request of an executor that is faster than the report of its start', async () => {
    await up(false);
    rig.supervisor.startsAtOnce = false;
    const order = await rig.orderOf(rig.launch('t'));
    owner = 0;
    const reply = read('/state');
    await read('/health');
    rig.supervisor.begin(order);
    assert.deepEqual(listed((await reply)[1]), [['e', ['t']]]);
  });

  it("counts tasks and executors under the names of Mesos's metrics", async () => {
    await up(false);
    const metrics = async (...names: string[]): Promise<unknown[]> => {
      const all = JSON.parse((await read('/metrics/snapshot'))[1]) as Record<string, number>;
      return names.map((name) => all[`slave/${name}`]);
    };
    const first = rig.launch('t');
    await rig.orderOf(first);
    assert.deepEqual(await metrics('executors_registering', 'executors_running', 'tasks_failed'), [1, 0, 0]);
    const { client } = await rig.running(first);
    assert.deepEqual(await metrics('executors_registering', 'executors_running'), [0, 1]);
    await client.update(statusOf('t', 'TASK_FAILED'));
    await eventually(async () => (await metrics('tasks_failed'))[0] === 1, LIMIT_MS);
    assert.deepEqual(await metrics('tasks_finished', 'tasks_killed', 'cpus_revocable_used'), [0, 0, 0]);
  });
});

describe("a real executor's request for /state", () => {
  const access = { open: false, loopback: true, allowedHosts: [] };
  let rig: AgentRig;
  before(async () => {
    rig = new AgentRig({ options: { http: { listen: '127.0.0.1:0', access } } });
    await rig.start();
  });
  after(() => rig.stop());

  it('is known by its connection, and the same request from another process is refused', async () => {
    const script = `fetch('http://' + process.env.MESOS_AGENT_ENDPOINT + '/state')
      .then((response) => response.text()).then(console.log); setInterval(() => {}, 1000)`;
    const command = { shell: false, value: process.execPath, arguments: ['node', '-e', script] };
    const { executor } = launch(rig.master, 't', {
      task: { executor: { executor_id: { value: 'e' }, command } },
    });
    const stdout = `${rig.directory}/tasks/F1/e@${executor!.revision}/stdout`;
    const body = await eventually(
      () => fs.existsSync(stdout) && (fs.readFileSync(stdout, 'utf8') || false),
      WAIT_MS,
    );
    const { pid, frameworks } = JSON.parse(body) as State;
    assert.equal(frameworks[0]!.executors[0]!.id, 'e');
    assert.equal((await fetch(`http://127.0.0.1:${pid.split(':')[1]}/state`)).status, 403);
  });
});
