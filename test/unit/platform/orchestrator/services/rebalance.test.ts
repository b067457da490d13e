import assert from 'node:assert/strict';
import { rebalanceWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const WEB = { name: 'web', command: 'run', instances: 3 };

/** All instances are on a0, and a1 and a2 have just joined. */
async function crowded(more: Partial<ServiceInput> = {}): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, 1);
  cluster.apply({ ...WEB, ...more });
  await cluster.healthy('web');
  for (const id of ['a1', 'a2']) cluster.addAgent(id);
  return cluster;
}

function places(cluster: ModelCluster): string {
  return cluster
    .service('web')
    .instances.flatMap((one) => (one.ready ? one.agent_id : []))
    .sort()
    .join(' ');
}

/** Returns why it gave up. */
async function request(cluster: ModelCluster): Promise<string> {
  cluster.call((situation) => rebalanceWrites(situation, { name: 'web' }));
  await cluster.until(() => cluster.service('web').rebalancing?.running !== true, 29_000);
  return cluster.service('web').rebalancing?.fault ?? '';
}

describe('replicas that share an agent', () => {
  it('move to new agents after 30 s, one at a time and new before old, whoever leads', async () => {
    const cluster = await crowded();
    cluster.observers.push(() => assert.ok(cluster.service('web').ready >= 3 && cluster.live().length <= 4));
    await cluster.run(29_000);
    assert.equal(cluster.tasks.size, 3);
    await cluster.until(() => cluster.tasks.size === 4, 2000);
    cluster.failOver();
    await cluster.run(600_000);
    assert.deepEqual([places(cluster), cluster.tasks.size], ['a0 a1 a2', 5]);
  });

  for (const more of [
    { rebalance: false },
    { unreachable: { replaceAfter: 'never' as const } },
    { affinity: ['hostname IS a0.test'] },
  ])
    it(`move only on request with ${JSON.stringify(more)}`, async () => {
      const cluster = await crowded(more);
      await cluster.run(600_000);
      assert.equal(cluster.tasks.size, 3);
      assert.deepEqual([await request(cluster), places(cluster)], ['', 'a0 a1 a2']);
    });

  it('keep their failures in a row when they move', async () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply({ ...WEB, instances: 2 });
    await cluster.healthy('web');
    for (const task of cluster.live()) cluster.end(task, 'TASK_FAILED');
    await cluster.run(10_000);
    cluster.addAgent('a1');
    assert.deepEqual([await request(cluster), places(cluster)], ['', 'a0 a1']);
    const failures = cluster.service('web').instances.map((one) => one.failures_in_a_row);
    assert.deepEqual(failures, [1, 1]);
  });

  it('stay if an earlier release stored their service, also after an unchanged apply', async () => {
    const cluster = await crowded();
    const { key, value } = cluster.truth.record('service/web')!;
    cluster.call(() => [{ key, value: { ...value, mayRebalance: undefined } }]);
    cluster.apply(WEB);
    await cluster.run(600_000);
    assert.equal(cluster.tasks.size, 3);
  });

  it('stay if a move would make their racks uneven', async () => {
    const cluster = new ModelCluster(1, 0);
    for (const [i, rack] of ['x', 'y', 'y', 'y'].entries()) cluster.addAgent(`a${i}`, { rack });
    cluster.apply({ ...WEB, instances: 4, spread: ['rack'] });
    await cluster.run(600_000);
    assert.deepEqual([places(cluster), cluster.tasks.size], ['a0 a0 a1 a2', 4]);
  });

  it('wait twice as long each time that a host fails again', async () => {
    const cluster = await crowded({
      instances: 2,
      constraints: ['hostname UNLIKE a2.test'],
      unreachable: { replaceAfter: 0 },
    });
    for (const seconds of [30, 60, 120]) {
      const [{ size }, startMs] = [cluster.tasks, cluster.time.wallMs()];
      await cluster.until(() => cluster.tasks.size > size);
      assert.equal(Math.floor((cluster.time.wallMs() - startMs) / 10_000) * 10, seconds);
      for (const isReachable of [false, true]) {
        await cluster.run(20_000);
        cluster.setReachable('a1', isReachable);
      }
    }
  });

  it('preempt nothing for a move, and are not shown as waiting', async () => {
    const cluster = await crowded({ preempt: true });
    cluster.apply({ name: 'filler', command: 'run', instances: 2, cpus: 8, priority: 1 });
    await cluster.healthy('filler');
    cluster.observers.push(() => assert.deepEqual(cluster.service('web').waiting, []));
    assert.match(await request(cluster), /no further instance/);
    assert.deepEqual([cluster.tasks.size, cluster.live().length], [5, 5]);
  });

  it('stay if the new instance fails', async () => {
    const cluster = await crowded();
    cluster.time.after(2000, () => cluster.end(cluster.live()[3]!, 'TASK_FAILED'));
    assert.match(await request(cluster), /did not become ready/);
    assert.deepEqual([places(cluster), cluster.tasks.size], ['a0 a0 a0', 4]);
  });

  it('are not moved, even on request, if they are stateful or packed', async () => {
    await assert.rejects(request(await crowded({ stateful: true })), /stay on their agents/);
    await assert.rejects(request(await crowded({ packing: 'binpack' })), /binpack/);
    await assert.rejects(crowded({ packing: 'binpack', rebalance: true }), /rebalance: .*binpack/);
  });
});
