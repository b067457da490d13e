import assert from 'node:assert/strict';
import fs from 'node:fs';
import { userInfo } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Offer, TaskInfo, TaskStatus } from '../../lib/client/index.js';
import { hasEnded, offeredPorts, taskInfo } from '../../lib/client/index.js';
import { CommandFramework, expectedEnd } from '../support/command-framework.js';
import { eventually } from '../support/eventually.js';
import { Subscription } from '../support/mesos-client.js';
import { tempFolder } from '../support/temp-folder.js';
import { tepui } from '../support/tepui-process.js';
import { UpdateTap } from '../support/update-tap.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { buildOldRelease } from './release.js';

const AGENTS = ['a1', 'a2'];
const LAUNCH_EVERY_MS = 50;
const SHORT_TASKS_AT_ONCE = 6;
/** They start before the first upgrade and are killed after the last. */
const LONG_TASKS = ['long-0', 'long-1', 'long-2', 'long-3'];

const WITH_EXECUTOR: Partial<TaskInfo> = {
  executor: {
    executor_id: { value: 'e' },
    command: {
      shell: false,
      value: process.execPath,
      arguments: ['node', fileURLToPath(new URL('./executor-main.js', import.meta.url))],
    },
  },
};

describe('a cluster of release 0.1.0 that is upgraded one process at a time', () => {
  let release: ReturnType<typeof tempFolder>;
  let folder: ReturnType<typeof tempFolder>;
  let old: string;
  let cluster: MixedCluster;
  let tap: UpdateTap;
  let load: CommandFramework;

  before(() => {
    release = tempFolder();
    old = buildOldRelease(release.path);
  });

  after(() => release.remove());

  beforeEach(async () => {
    folder = tempFolder();
    const runs = path.join(folder.path, 'runs');
    fs.mkdirSync(runs);
    cluster = await MixedCluster.in(folder.path, 3);
    tap = new UpdateTap(cluster.addresses);
    load = new CommandFramework(cluster.addresses, runs, tap);
    await cluster.start(cluster.masters, old);
    await cluster.start(AGENTS, old);
    await load.framework.start(WAIT_MS);
    await eventually(() => load.offeringAgents === AGENTS.length, WAIT_MS);
    load.launch(LONG_TASKS.map((id) => ({ id, seconds: 3600, outcome: { code: 0 } })));
    for (const name of AGENTS) {
      const { id } = (await cluster.agent(name))!;
      await eventually(() => load.runningOn(id).length === 2, WAIT_MS, `two tasks run on ${name}`);
    }
  });

  afterEach(async () => {
    await load.framework.close();
    await cluster.close();
    folder.remove();
  });

  const shortTasks = () => [...load.commands.values()].filter(({ id }) => !LONG_TASKS.includes(id));
  const unfinished = (): number => shortTasks().filter(({ id }) => !load.hasEnded(id)).length;

  async function launchSomeMore(): Promise<void> {
    const goal = load.commands.size + 2 * SHORT_TASKS_AT_ONCE;
    await eventually(() => load.commands.size >= goal, WAIT_MS, 'launches go on');
  }

  /** Launches go on before, during and after the restart. They then pause, so that digests can be compared. */
  async function upgrade(id: string): Promise<void> {
    const launcher = setInterval(() => {
      if (unfinished() >= SHORT_TASKS_AT_ONCE) return;
      const number = load.commands.size;
      load.launch([{ id: `short-${number}`, seconds: 0.2, outcome: { code: number % 3 } }]);
    }, LAUNCH_EVERY_MS);
    try {
      await launchSomeMore();
      await cluster.stop(id);
      await cluster.start([id]);
      await launchSomeMore();
    } finally {
      clearInterval(launcher);
    }
    await eventually(() => unfinished() === 0, WAIT_MS, `all tasks end after the upgrade of ${id}`);
    await assertMastersAgree();
  }

  /** The new master leads, so that a new leader has old followers. */
  async function upgradeMasters(): Promise<void> {
    for (const id of cluster.masters) {
      await upgrade(id);
      if ((await cluster.operator.status()).leader !== id) await cluster.operator.transferLeadership(id);
    }
  }

  async function assertMastersAgree(): Promise<void> {
    assert.equal(new Set(await cluster.digests()).size, 1);
    assert.deepEqual((await cluster.operator.status()).alarms, []);
  }

  /** Launches one task on the agent as a Mesos framework does, and returns the offer and the task's last update. */
  async function runOverHttp(name: string, more: Partial<TaskInfo>): Promise<[Offer, TaskStatus]> {
    const { id: agentId } = (await cluster.agent(name))!;
    const offers: Offer[] = [];
    const updates: TaskStatus[] = [];
    const subscription = await Subscription.open({
      address: cluster.http('m1'),
      info: { name: 'http', user: userInfo().username },
      onEvent: (event, stream) => {
        if (event.type === 'OFFERS') offers.push(...(event.offers.offers ?? []));
        if (event.type !== 'UPDATE') return;
        updates.push(event.update.status);
        // The teardown may overtake it.
        stream.acknowledge(event.update.status).catch(() => {});
      },
    });
    try {
      const offer = await eventually(() => offers.find((one) => one.agent_id.value === agentId), WAIT_MS);
      const { command, ...base } = taskInfo(offer, { id: 'http', cpus: 0.1, memMb: 32, command: 'true' });
      const task = { ...base, ...(more.executor === undefined ? { command: command! } : {}), ...more };
      const operations = [{ type: 'LAUNCH', launch: { task_infos: [task] } } as const];
      const { status } = await subscription.call({
        type: 'ACCEPT',
        accept: { offer_ids: [offer.id], operations },
      });
      assert.equal(status, 202);
      const last = await eventually(() => updates.find(({ state }) => hasEnded(state)), WAIT_MS);
      await subscription.call({ type: 'TEARDOWN' });
      return [offer, last];
    } finally {
      subscription.close();
    }
  }

  /** Runs `work` while the other framework holds no offers. */
  async function withAllOffers(work: () => Promise<void>): Promise<void> {
    await load.framework.suppress();
    await load.declineOffers();
    await work();
    await load.framework.revive();
  }

  const fetching = (): Partial<TaskInfo> => ({
    command: { value: 'test -s a1.yaml', uris: [{ value: path.join(folder.path, 'a1.yaml') }] },
  });

  async function assertUpgradeComplete(): Promise<void> {
    for (const id of LONG_TASKS) {
      assert.ok(!load.hasEnded(id), `${id} has ended`);
      await load.framework.kill(id);
    }
    await eventually(() => load.active === 0, WAIT_MS, 'the long tasks are killed');
    for (const command of load.commands.values()) {
      const { state, message } = tap.updates.get(command.id)!.at(-1)!;
      if (LONG_TASKS.includes(command.id)) assert.equal(state, 'TASK_KILLED');
      else assert.deepEqual([state, message], expectedEnd(command), command.id);
      assert.equal(load.starts(command.id).length, 1, `starts of ${command.id}`);
    }
    assert.deepEqual([load.problems, tap.violations], [[], []]);

    await withAllOffers(async () => {
      for (const name of AGENTS) {
        const [offer, last] = await runOverHttp(name, fetching());
        assert.deepEqual([offeredPorts(offer, 1), last.state], [[31_000], 'TASK_FINISHED'], last.message);
        assert.equal(offer.attributes?.find((one) => one.name === 'level')?.text?.value, '2');
      }
      const [, byExecutor] = await runOverHttp('a1', WITH_EXECUTOR);
      assert.equal(byExecutor.state, 'TASK_FINISHED', byExecutor.message);
      const args = ['run', '--name', 'old', '--masters', cluster.addresses.join(','), '--', 'true'];
      const { code, stderr } = await tepui(args, { program: old });
      assert.equal(code, 0, `tepui run of 0.1.0: ${stderr}`);
    });
    await assertMastersAgree();
  }

  it('runs every task once when the masters go first, and gives old agents only plain commands', async () => {
    await upgradeMasters();
    await withAllOffers(async () => {
      const [offer, plain] = await runOverHttp('a1', {});
      assert.deepEqual([offeredPorts(offer, 1), plain.state], [[], 'TASK_FINISHED']);
      for (const more of [fetching(), WITH_EXECUTOR, { container: { type: 'MESOS' } } as const]) {
        const [, refused] = await runOverHttp('a1', more);
        assert.deepEqual([refused.state, refused.source], ['TASK_ERROR', 'SOURCE_MASTER']);
        assert.match(refused.message ?? '', /upgrade/i);
      }
    });
    for (const id of AGENTS) await upgrade(id);
    await assertUpgradeComplete();
  });

  it('runs every task once when the agents go first, and offers their ports without another restart', async () => {
    for (const id of AGENTS) await upgrade(id);
    await upgradeMasters();
    await assertUpgradeComplete();
  });
});
