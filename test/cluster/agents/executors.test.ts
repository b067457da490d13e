// Tags: slow, ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Operator } from '../../../lib/client/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { MesosSubscription } from '../../support/mesos-client.js';

const LIMIT_MS = 60_000;
const RESOURCES: mesos.Resource[] = [
  { name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } },
  { name: 'mem', type: 'SCALAR', scalar: { value: 32 } },
];
const EXECUTOR: mesos.ExecutorInfo = {
  executor_id: { value: 'plain' },
  resources: RESOURCES,
  command: {
    value: `"${process.execPath}" executor.mjs`,
    uris: [
      {
        value: fileURLToPath(new URL('../../support/agent/plain-executor.js', import.meta.url)),
        output_file: 'executor.mjs',
      },
    ],
  },
};

/** Tries to fail a task of the executor, and prints the status code that it gets. */
const INTRUDER = `
  const { MESOS_AGENT_ENDPOINT, MESOS_FRAMEWORK_ID } = process.env;
  const status = { task_id: { value: 'stays' }, state: 'TASK_FAILED', source: 'SOURCE_EXECUTOR', uuid: btoa('0123456789abcdef') };
  const call = { type: 'UPDATE', framework_id: { value: MESOS_FRAMEWORK_ID }, executor_id: { value: 'plain' }, update: { status } };
  fetch('http://' + MESOS_AGENT_ENDPOINT + '/api/v1/executor', {
    method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(call),
  }).then((response) => console.log(response.status));`;

describe('a framework on the Mesos HTTP API and a real agent', () => {
  let cluster: DevCluster;
  let framework: MesosSubscription;
  let agentId: mesos.AgentID;
  const events: mesos.Event[] = [];
  const offers = new Map<string, mesos.Offer>();

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1, respawn: true });
    framework = await MesosSubscription.open({
      address: cluster.master('m1').http!,
      info: { user: '', name: 'executors', checkpoint: true },
      onEvent: (event, subscription) => {
        events.push(event);
        if (event.type === 'UPDATE') subscription.acknowledge(event.update.status).catch(() => {});
        if (event.type === 'RESCIND') offers.delete(event.rescind.offer_id.value);
        if (event.type === 'OFFERS')
          for (const one of event.offers.offers ?? []) offers.set(one.id.value, one);
      },
    });
  });
  after(async () => {
    framework.close();
    await cluster.stop();
  });

  async function launch(tasks: Record<string, Partial<mesos.TaskInfo>>): Promise<void> {
    const all = await eventually(() => offers.size > 0 && [...offers.values()], LIMIT_MS);
    offers.clear();
    agentId = all[0]!.agent_id;
    const task_infos = Object.entries(tasks).map(([name, task]) => ({
      name,
      task_id: { value: name },
      agent_id: agentId,
      resources: RESOURCES,
      ...task,
    }));
    const accept = {
      offer_ids: all.map(({ id }) => id),
      operations: [{ type: 'LAUNCH' as const, launch: { task_infos } }],
      filters: { refuse_seconds: 0 },
    };
    assert.equal((await framework.call({ type: 'ACCEPT', accept })).status, 202);
  }

  /** An update that is sent again has the same uuid, and counts once. */
  function statesOf(taskId: string): string[] {
    const statuses = events.flatMap((event) => (event.type === 'UPDATE' ? [event.update.status] : []));
    const own = statuses.filter(({ task_id }) => task_id.value === taskId);
    return [
      ...new Map(own.map(({ uuid, state }) => [Buffer.from(uuid ?? []).toString('hex'), state])).values(),
    ];
  }

  async function states(taskId: string, expected: string[]): Promise<void> {
    await eventually(
      () => statesOf(taskId).length >= expected.length,
      LIMIT_MS,
      `${taskId}: ${expected.join()}`,
    );
    assert.deepEqual(
      statesOf(taskId),
      expected.map((state) => `TASK_${state}`),
    );
  }

  /** Messages are best effort, so this asks until the executor answers. */
  function answerTo(text: string): Promise<string> {
    const message = { agent_id: agentId, executor_id: EXECUTOR.executor_id, data: Buffer.from(text) };
    return eventually(async () => {
      await framework.call({ type: 'MESSAGE', message });
      const answers = events.flatMap((event) =>
        event.type === 'MESSAGE' ? [String(event.message.data)] : [],
      );
      return answers.find((answer) => answer.startsWith(text))?.slice(text.length);
    }, LIMIT_MS);
  }

  function read(sandbox: string, file: string): string {
    const directory = path.join(cluster.dir, 'a1', 'tasks', framework.frameworkId);
    const name = fs.readdirSync(directory).find((one) => one.split('@')[0] === sandbox)!;
    return fs.readFileSync(path.join(directory, name, file), 'utf8');
  }

  it('run a task as Spark launches it, twice under one id, each time in an empty sandbox', async () => {
    const job = path.join(cluster.dir, 'job.txt');
    fs.writeFileSync(job, 'fetched\n');
    const command = { value: 'cat job.txt; echo $MESOS_AGENT_ENDPOINT', uris: [{ value: job }] };
    const once = ['STARTING', 'RUNNING', 'FINISHED'];
    for (const expected of [once, [...once, ...once]]) {
      await launch({ '0': { container: { type: 'MESOS' }, command } });
      await states('0', expected);
      assert.equal(read('0', 'stdout'), `fetched\n${cluster.announcement.agents[0]!.http}\n`);
      await acknowledged();
    }
  });

  /** The id of a task is free once its terminal update is acknowledged. */
  async function acknowledged(): Promise<void> {
    const last = events.findLast((event) => event.type === 'UPDATE');
    await framework.acknowledge(last!.update.status);
  }

  it('keep an executor that sends no token, and its tasks, across kill -9 of the agent', async () => {
    const executor = EXECUTOR;
    await launch({ stays: { executor }, killed: { executor }, 'finishes alone': { executor } });
    for (const id of ['stays', 'killed', 'finishes alone']) await states(id, ['RUNNING']);
    const before = await answerTo('one');

    await launch({
      intruder: { command: { shell: false, value: process.execPath, arguments: ['node', '-e', INTRUDER] } },
    });
    await states('intruder', ['STARTING', 'RUNNING', 'FINISHED']);
    assert.equal(read('intruder', 'stdout'), '401\n');

    cluster.signal('a1', 'SIGKILL');
    await states('finishes alone', ['RUNNING', 'FINISHED']);
    assert.equal(await answerTo('two'), before);
    await framework.call({ type: 'KILL', kill: { task_id: { value: 'killed' } } });
    await states('killed', ['RUNNING', 'KILLED']);
    assert.deepEqual(read('plain', 'launches').trim().split('\n').sort(), [
      'finishes alone',
      'killed',
      'stays',
    ]);

    await framework.call({
      type: 'SHUTDOWN',
      shutdown: { agent_id: agentId, executor_id: executor.executor_id },
    });
    await states('stays', ['RUNNING', 'FAILED']);
    const { failure } = await eventually(() => events.find((event) => event.type === 'FAILURE'), LIMIT_MS);
    assert.deepEqual(failure, { agent_id: agentId, executor_id: executor.executor_id, status: 7 << 8 });
  });

  it("show an ended task of an executor that executor's sandbox", async () => {
    const operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: LIMIT_MS });
    try {
      const { data } = await operator.taskFiles(framework.frameworkId, 'killed').read('launches');
      assert.equal(Buffer.from(data).toString(), read('plain', 'launches'));
    } finally {
      operator.close();
    }
  });
});
