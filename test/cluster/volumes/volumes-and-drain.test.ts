// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import type { master, mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { OperatedCluster, TIMEOUT_MS } from '../../support/operated-cluster.js';

const isVolume = (one: mesos.Resource): boolean => one.disk?.persistence?.id === 'data';
const isRevocable = (one: mesos.Resource): boolean => one.revocable !== undefined;
const isCpus = (one: mesos.Resource): boolean => one.name === 'cpus' && !isRevocable(one);

function part(offer: mesos.Offer, wanted: (one: mesos.Resource) => boolean, value: number): mesos.Resource {
  return { ...offer.resources!.find(wanted)!, scalar: { value } };
}

function sleeper(wanted: (one: mesos.Resource) => boolean): (offer: mesos.Offer) => Partial<mesos.TaskInfo> {
  return (offer) => ({
    resources: [part(offer, wanted, 1)],
    command: { value: 'trap "" TERM; sleep 600' },
    kill_policy: { grace_period: { nanoseconds: '600000000000' } },
  });
}

describe('an agent with a reserved disk and revocable CPUs', function () {
  this.timeout(300_000);
  let cluster: OperatedCluster;
  let disk: string;

  const configured = (revocableCpus: number): object => ({
    resources: { 'cpus(db)': 4, mem: 1024, disk: 0 },
    disks: [{ root: disk, sizeMb: 100, role: 'db' }],
    oversubscription: { cpus: revocableCpus, intervalMs: 500 },
  });
  const agents = async (): Promise<readonly master.ResponseGetAgentsAgent[]> =>
    (await cluster.read('GET_AGENTS')).get_agents.agents ?? [];

  before(async () => {
    cluster = await OperatedCluster.start();
    disk = path.join(cluster.dir, 'disk');
    fs.mkdirSync(disk);
    await cluster.restartAgent(configured(2));
  });

  after(() => cluster.stop());

  it('keeps what a task wrote to a volume when it and the leader are killed, until the volume is destroyed', async () => {
    const isDisk = (one: mesos.Resource): boolean => one.disk?.source?.type === 'PATH';
    const offer = await cluster.offer(isDisk);
    const { allocation_info: _, ...space } = part(offer, isDisk, 10);
    const use = { persistence: { id: 'data' }, volume: { container_path: 'var/db', mode: 'RW' } };
    const named = { agent_id: offer.agent_id, volumes: [{ ...space, disk: { ...space.disk, ...use } }] };
    const run = async (id: string, value: string): Promise<void> => {
      const task = (one: mesos.Offer): Partial<mesos.TaskInfo> => ({
        resources: [part(one, isVolume, 10)],
        command: { value },
      });
      const { state, message } = await cluster.run(id, isVolume, task, 'TASK_FINISHED');
      assert.equal(state, 'TASK_FINISHED', message);
    };
    await cluster.change('/api/v1', { type: 'CREATE_VOLUMES', create_volumes: named });
    await run('writer', 'echo precious > var/db/file');

    await Promise.all([cluster.startFailover(), cluster.restartAgent(configured(2))]);
    await run('reader', 'test "$(cat var/db/file)" = precious');

    const waiter = (one: mesos.Offer): Partial<mesos.TaskInfo> => ({
      resources: [part(one, isVolume, 10)],
      command: { value: 'sleep 600' },
    });
    await cluster.run('waiter', isVolume, waiter, 'TASK_RUNNING');
    const operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: TIMEOUT_MS });
    const { frameworkId } = (await operator.tasks()).items[0]!;
    const { data } = await operator.taskFiles(frameworkId, 'waiter').read('var/db/file');
    assert.equal(Buffer.from(data).toString(), 'precious\n');
    await operator.killTask(frameworkId, 'waiter');
    operator.close();
    await cluster.update('waiter', 'TASK_KILLED');

    const volumes = path.join(disk, 'volumes', offer.agent_id.value);
    assert.equal(fs.readdirSync(volumes).length, 1);
    await cluster.change('/api/v1', { type: 'DESTROY_VOLUMES', destroy_volumes: named });
    await cluster.change('/api/v1', { type: 'CREATE_VOLUMES', create_volumes: named });
    await eventually(() => fs.readdirSync(volumes).join() === '.trash', TIMEOUT_MS);
    await run('newcomer', 'test -d var/db && test ! -e var/db/file');
    await cluster.change('/api/v1', { type: 'DESTROY_VOLUMES', destroy_volumes: named });
  });

  it('lists an orphan on its disk, and every entry of a large trash', async () => {
    const { agent_id: agentId } = await cluster.offer((one) => one.disk?.source?.type === 'PATH');
    const volumes = path.join(disk, 'volumes', agentId.value);
    fs.mkdirSync(path.join(volumes, 'forgotten@999999'), { recursive: true });
    const names = Array.from({ length: 2_001 }, (_, n) => `old-${n}`);
    names.forEach((volumeId, n) => {
      const entry = path.join(volumes, '.trash', n.toString(16));
      fs.mkdirSync(path.join(entry, 'data'), { recursive: true });
      const record = { volumeId, trashedMs: Date.now() - 60_000 - 100 * n, cause: 'failover' };
      fs.writeFileSync(path.join(entry, 'entry.json'), JSON.stringify(record));
    });
    await cluster.restartAgent(configured(2));
    const { entries } = await eventually(async () => {
      const listing = await cluster.operator.volumeTrash.list();
      return listing.unanswered.length === 0 && listing;
    }, 60_000);
    assert.deepEqual(
      entries.map(({ name }) => name).filter((name) => name.startsWith('old-')),
      names,
    );
    assert.deepEqual(
      (await cluster.operator.volumeData.orphans()).items.map(({ id }) => id),
      ['forgotten'],
    );
    fs.rmSync(path.join(volumes, '.trash'), { recursive: true });
  });

  it('evicts the newest revocable task when its estimate falls', async () => {
    for (const id of ['older', 'newer']) {
      const { state, message } = await cluster.run(id, isRevocable, sleeper(isRevocable), 'TASK_RUNNING');
      assert.equal(state, 'TASK_RUNNING', message);
    }
    await cluster.restartAgent(configured(1));
    const { state, reason } = await cluster.update('newer', 'TASK_GONE');
    assert.deepEqual([state, reason], ['TASK_GONE', 'REASON_CONTAINER_PREEMPTED']);
    await eventually(
      async () => (await agents())[0]?.total_resources?.find(isRevocable)?.scalar?.value === 1,
      TIMEOUT_MS,
    );
    assert.deepEqual(
      (await agents())[0]?.allocated_resources?.map(({ scalar }) => scalar?.value),
      [1],
    );
  });

  it('is emptied by a drain that began under a leader that was then killed', async () => {
    await cluster.run('stubborn', isCpus, sleeper(isCpus), 'TASK_RUNNING');
    const agent_id = (await agents())[0]?.agent_info.id;
    const drain_agent = { agent_id, deadline: { seconds: 3 }, max_grace_period: { seconds: 1 } };
    await cluster.change('/api/v1', { type: 'DRAIN_AGENT', drain_agent });
    await cluster.startFailover();
    const { state, reason } = await cluster.update('stubborn', 'TASK_KILLED');
    assert.deepEqual([state, reason], ['TASK_KILLED', 'REASON_AGENT_DRAINING']);
    await eventually(async () => (await agents())[0]?.drain_info?.state === 'DRAINED', TIMEOUT_MS);
    await cluster.change('/api/v1', { type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } });
    await cluster.offer(isCpus);
  });

  it('cannot register while its machine is down', async () => {
    const machines = [{ hostname: 'own.test' }];
    const windows = [{ machine_ids: machines, unavailability: { start: { nanoseconds: 1 } } }];
    await cluster.change('/maintenance/schedule', { windows });
    assert.deepEqual(JSON.parse((await cluster.request('/maintenance/schedule')).text), { windows });
    await cluster.change('/machine/down', machines);
    const log = path.join(cluster.agentDir, 'log.jsonl');
    await eventually(
      () => fs.readFileSync(log, 'utf8').includes('own.test is down for maintenance'),
      TIMEOUT_MS,
    );
    assert.deepEqual(await agents(), []);
    assert.deepEqual(JSON.parse((await cluster.request('/maintenance/status')).text), {
      down_machines: machines,
    });
    await cluster.change('/machine/up', machines);
    await eventually(async () => (await agents())[0]?.active, TIMEOUT_MS);
  });
});
