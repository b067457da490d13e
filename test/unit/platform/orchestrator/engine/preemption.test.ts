// Tags: slow, ci
import assert from 'node:assert/strict';
import { deleteWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { ownerOf } from '../../../../../lib/platform/orchestrator/engine/records.js';
import { UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const command = 'serve';
const urgent = { name: 'urgent', command, cpus: 8, priority: 90, preempt: true };

/** One agent, which two services fill. */
async function full(seed: number): Promise<ModelCluster> {
  const cluster = new ModelCluster(seed, 1);
  cluster.apply(...['one', 'two'].map((name) => ({ name, command, cpus: 4, priority: 10, drainDelay: 0 })));
  await cluster.healthy('one');
  await cluster.healthy('two');
  await cluster.run(2000);
  return cluster;
}

describe('preemption by the orchestrator', () => {
  it('the freed capacity goes to the service that preempted, not to the replacements of its victims', async () => {
    for (let seed = 1; seed <= 100; seed++) {
      const cluster = await full(seed);
      cluster.apply(urgent);
      await cluster.healthy('urgent');
      assert.equal(cluster.tasks.size, 3, `seed ${seed}: ${[...cluster.tasks.keys()].join(' ')}`);
    }
  });

  for (const spread of [[], ['hostname']])
    it(`spreads instances over agents with equal victims, with spread: [${spread.join()}]`, async () => {
      const cluster = new ModelCluster(1, 3);
      cluster.apply({ name: 'low', command, instances: 24, cpus: 1, priority: 10, drainDelay: 0 });
      await cluster.healthy('low');
      cluster.apply({ ...urgent, cpus: 2, instances: 3, spread });
      await cluster.healthy('urgent');
      assert.equal(new Set(cluster.service('urgent').instances.map((one) => one.agent_id)).size, 3);
    });

  it('the victims run again when the service that preempted them is deleted before it starts', async () => {
    const cluster = await full(1);
    cluster.apply(urgent);
    await cluster.until(() => cluster.live().length === 1);
    cluster.call((situation) => deleteWrites(situation, { name: 'urgent', delete_volumes: false }));
    await cluster.until(() => cluster.tasks.size === 4, 2000);
  });

  it("a service that may not preempt kills a backup's drill, and no other job", async () => {
    const cluster = new ModelCluster(1, 1);
    const drill = { service: 'db', ordinal: 0, ports: {}, lookups: [] };
    for (const [name, more] of Object.entries({ drill: { drill }, other: {} })) {
      const spec = parseSpec({ kind: 'job', name, command, cpus: 4 });
      const desired = { spec, version: 1, manager: '', grant: UNRESTRICTED, createdMs: 0, updatedMs: 0 };
      cluster.call(() => [{ key: ownerOf('job', name), value: { ...desired, ...more } }]);
    }
    await cluster.until(() => cluster.live().length === 2, 15_000);
    cluster.apply({ name: 'modest', command, cpus: 4, priority: 0 });
    await cluster.until(() => cluster.service('modest').state === 'healthy', 15_000);
    assert.deepEqual(
      cluster.live().map(({ facts }) => facts.id.split('.')[0]),
      ['other', 'modest'],
    );
  });

  it('an agent is not kept for instances that have no victim there', async () => {
    const cluster = await full(1);
    cluster.apply({ ...urgent, cpus: 6, instances: 2 });
    await cluster.until(() => cluster.tasks.size === 3);
    cluster.apply({ name: 'small', command, cpus: 1 });
    await cluster.until(() => cluster.service('small').state === 'healthy', 15_000);
  });
});
