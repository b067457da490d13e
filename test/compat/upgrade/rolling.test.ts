// Tags: release
import assert from 'node:assert/strict';
import { userInfo } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Offer, TaskInfo, TaskStatus } from '../../../lib/client/index.js';
import { hasEnded, taskInfo } from '../../../lib/client/index.js';
import { TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { MesosSubscription } from '../../support/mesos-client.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { Load } from './load.js';
import { PREVIOUS, buildRelease } from './release.js';
import {
  UNCHANGED,
  applyWorkloads,
  databaseStarts,
  orchestrate,
  runningWork,
  servicesHealthy,
  startWorkloads,
} from './workloads.js';

const MASTERS = ['m1', 'm2', 'm3'];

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

describe(`a rolling upgrade from ${PREVIOUS} with services, jobs, a framework and a lock`, () => {
  let directory: ReturnType<typeof tempDirectory>;
  let old: string;
  let cluster: MixedCluster;
  let load: Load;
  let work: object[];
  let holder: Program | undefined;

  beforeEach(async () => {
    old = buildRelease(PREVIOUS);
    directory = tempDirectory();
    cluster = await MixedCluster.in(directory.path, MASTERS.length, { timeoutMs: WAIT_MS });
    load = new Load(cluster);
  });

  afterEach(async () => {
    await Promise.all([load.close(), holder?.kill()]);
    await cluster.stop();
    directory.remove();
  });

  const lock = (program: string, ...args: string[]): Program =>
    new Program(program, [
      'lock',
      '/lock',
      '--masters',
      cluster.addresses.join(),
      '--session-timeout',
      '60',
      ...args,
    ]);

  async function startWith(program: string): Promise<void> {
    await cluster.startAndWait(MASTERS, program);
    await cluster.startAndWait(['a1'], program);
    await startWorkloads(cluster, program);
    await load.start(['a1']);
    work = await runningWork(cluster.operator);
  }

  /** Upgrades the processes from the previous release, and checks after each that no task and no lock was lost. */
  async function upgrade(order: readonly string[]): Promise<void> {
    holder = lock(old, '--', 'sh', '-c', 'echo ready; read line');
    await holder.next('ready');
    for (const id of order) {
      await load.during(() => cluster.restart(id, TEPUI));
      // m3 is the last master to be upgraded, so leaders of both releases take their turns.
      for (const leader of ['m1', 'm3']) await orchestrate(cluster, leader);
      for (const program of [old, TEPUI])
        assert.deepEqual(await applyWorkloads(cluster.addresses, program), UNCHANGED);
      await servicesHealthy(cluster.operator);
      assert.deepEqual(await runningWork(cluster.operator), work, `after the upgrade of ${id}`);
      assert.equal(await lock(TEPUI, '--no-wait', '--', 'true').exited, 124);
      if (id === 'm3' || id === 'a1') await assertMesosTasksRun();
    }
    holder.write('');
    assert.equal(await holder.exited, 0);
    assert.equal(databaseStarts(cluster.dataDir('a1')), 1);
    await load.finish();
    await cluster.assertMastersAgree();
  }

  /** Launches one task on the agent as a Mesos framework does, and returns its last update. */
  async function runOverHttp(more: Partial<TaskInfo>): Promise<TaskStatus> {
    const offers: Offer[] = [];
    const updates: TaskStatus[] = [];
    const subscription = await MesosSubscription.open({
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
      const offer = await eventually(() => offers[0], WAIT_MS);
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
      return last;
    } finally {
      subscription.close();
    }
  }

  async function assertMesosTasksRun(): Promise<void> {
    const fetching = {
      command: { value: 'test -s a1.yaml', uris: [{ value: cluster.configOf('agent', 'a1') }] },
    };
    await load.commands.framework.suppress();
    await load.commands.declineOffers();
    for (const more of [fetching, WITH_EXECUTOR]) {
      const { state, message } = await runOverHttp(more);
      assert.equal(state, 'TASK_FINISHED', message);
    }
    await load.commands.framework.revive();
  }

  it('restarts no task and loses no lock when the masters go first', async () => {
    await startWith(old);
    await upgrade([...MASTERS, 'a1']);
  });

  it('does the same when the agent goes first, with tasks and a task supervisor that 0.5.0 started', async () => {
    await startWith(buildRelease('0.5.0'));
    for (const id of [...MASTERS, 'a1']) await cluster.restart(id, old);
    await upgrade(['a1', ...MASTERS]);
  });
});
