import assert from 'node:assert/strict';
import { ModelCluster } from '../support/model-cluster.js';

const name = 'web';
const WEB = { name, command: 'serve', instances: 2, ports: ['http'], health: '/', env: { V: '1' } };

/** Two agents with 8 CPUs each. */
async function running(more: object): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, 2);
  cluster.apply({ ...WEB, ...more });
  await complete(cluster);
  return cluster;
}

function complete(cluster: ModelCluster): Promise<unknown> {
  return cluster.until(() => cluster.service(name).deployment?.state === 'complete');
}

function versions(cluster: ModelCluster): string {
  const reachable = cluster.live().filter(({ facts }) => facts.state === 'TASK_RUNNING');
  return reachable.map(({ env }) => env['V']).join();
}

const ABSENCES: Record<string, (cluster: ModelCluster, isAway: boolean) => void> = {
  disconnected: (cluster, isAway) =>
    cluster.changeAgent('a0', { status: isAway ? 'disconnected' : 'connected' }),
  unreachable: (cluster, isAway) => cluster.setReachable('a0', !isAway),
};

describe('an update after an agent has come back', () => {
  for (const [how, setAway] of Object.entries(ABSENCES)) {
    async function updated(before: object, after: object): Promise<ModelCluster> {
      const cluster = await running(before);
      cluster.apply({ ...WEB, ...after, env: { V: '2' } });
      await cluster.run(200);
      setAway(cluster, true);
      await cluster.run(500);
      setAway(cluster, false);
      await cluster.run(60_000);
      return cluster;
    }

    it(`keeps minHealthy on a full cluster, if the agent was ${how}`, async () => {
      const cluster = await updated({ cpus: 6 }, { cpus: 6 });
      // An old instance is given up while it is unreachable, which lets one new instance start.
      assert.equal(versions(cluster), how === 'unreachable' ? '1,2' : '1,1');
    });

    it(`does not complete with a version that fits only once, if the agent was ${how}`, async () => {
      const cluster = await updated({}, { cpus: 6, constraints: ['hostname IS a1.test'] });
      assert.deepEqual([cluster.service(name).deployment!.state, versions(cluster)], ['running', '1,2']);
    });
  }
});

describe('an update after an agent was lost with an instance that had never been ready', () => {
  const UNIQUE = { ...WEB, constraints: ['hostname UNIQUE'] };
  for (const fault of ['staging', 'sick'])
    it(`completes without that ${fault} instance`, async () => {
      const cluster = new ModelCluster(1, 2);
      cluster.apply({ ...UNIQUE, env: { FAULT: fault } });
      await cluster.run(2_000);
      cluster.setReachable('a0', false);
      await cluster.run(2_000);
      cluster.apply(UNIQUE);
      await cluster.until(() => cluster.service(name).deployment?.state !== 'running');
      assert.equal(cluster.service(name).deployment!.message, '1 of 2 instances waits for an agent');
    });
});

describe('an update whose launch waits for its fair share', () => {
  const REFUSAL = 'framework f is served first by fair share';

  it('still waits for the instance of a lost agent, since another agent has capacity', async () => {
    const cluster = await running({});
    cluster.setReachable('a0', false);
    cluster.apply({ ...WEB, env: { V: '2' } });
    await cluster.until(() => cluster.tasks.size > 2);
    const second = cluster.live().at(-1)!;
    cluster.refusal = REFUSAL;
    cluster.end(second, 'TASK_GONE');
    await cluster.run(30_000);
    assert.deepEqual([cluster.service(name).deployment!.state, versions(cluster)], ['running', '1,2']);
    cluster.refusal = null;
    await complete(cluster);
    assert.equal(versions(cluster), '2,2');
  });

  it('stops no stateful instance before an added one has started', async () => {
    const volumes = [{ path: 'data', size: 10 }];
    const cluster = await running({ volumes });
    cluster.refusal = REFUSAL;
    cluster.apply({ ...WEB, volumes, instances: 3, env: { V: '2' } });
    await cluster.run(30_000);
    assert.equal(versions(cluster), '1,1');
    cluster.refusal = null;
    await complete(cluster);
    assert.equal(versions(cluster), '2,2,2');
  });
});
