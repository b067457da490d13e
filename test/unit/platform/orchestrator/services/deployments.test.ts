import assert from 'node:assert/strict';
import {
  deleteWrites,
  killWrites,
  promoteWrites,
  restartWrites,
  scaleWrites,
  undoWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const name = 'web';

function web(more: Partial<ServiceInput> = {}): ServiceInput {
  return { name, command: 'serve', instances: 3, ports: ['http'], health: '/', env: { V: '1' }, ...more };
}

async function running(spec: ServiceInput, agents = 3): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, agents);
  cluster.apply(spec);
  await cluster.healthy(spec.name);
  return cluster;
}

/** The versions of the instances that get traffic. */
function serving(cluster: ModelCluster): number[] {
  return cluster
    .service(name)
    .instances.flatMap(({ ready, version }) => (ready ? version : []))
    .sort((a, b) => a - b);
}

function deploymentIs(cluster: ModelCluster, state: string): Promise<void> {
  return cluster.until(() => cluster.service(name).deployment?.state === state);
}

describe('deployments', () => {
  for (const [strategy, before] of [
    ['canary', [1, 1, 1, 2]],
    ['blue-green', [1, 1, 1]],
  ] as const) {
    it(`a ${strategy} deployment waits for its promotion, past the deadline, and replaces old instances with old ones`, async () => {
      const cluster = await running(web());
      cluster.apply(web({ env: { V: '2' }, update: { strategy, deadline: 10 } }));
      await deploymentIs(cluster, 'awaiting-promotion');
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.run(60_000);
      assert.deepEqual(serving(cluster), before);
      cluster.call((situation) => promoteWrites(situation, { name }));
      await cluster.healthy(name);
      assert.deepEqual(serving(cluster), [2, 2, 2]);
    });

    it(`undo ends a ${strategy} deployment without touching the old instances`, async () => {
      const cluster = await running(web());
      const old = cluster.live();
      cluster.apply(web({ env: { V: '2' }, update: { strategy } }));
      await deploymentIs(cluster, 'awaiting-promotion');
      cluster.call((situation) => undoWrites(situation, { name, version: 0, abandon_volumes: false }));
      await cluster.healthy(name);
      assert.deepEqual(cluster.live(), old);
    });
  }

  for (const [update, most, fewest] of [
    [{ maxSurge: 1 }, 16, 8],
    [{ maxSurgeCount: 1 }, 9, 8],
    [{ maxSurgeCount: 3, minHealthyCount: 20 }, 11, 8],
    [{ maxSurgeCount: 0, minHealthyCount: 5 }, 8, 5],
  ] as const) {
    it(`with ${JSON.stringify(update)}, up to ${most} of 8 instances run and at least ${fewest} serve`, async () => {
      const cluster = await running(web({ instances: 8 }));
      const [alive, ready]: [number[], number[]] = [[], []];
      cluster.observers.push(() => {
        alive.push(cluster.live().length);
        ready.push(serving(cluster).length);
      });
      cluster.apply(web({ instances: 8, env: { V: '2' }, update }));
      await cluster.healthy(name);
      assert.deepEqual([Math.max(...alive), Math.min(...ready)], [most, fewest]);
    });
  }

  it('without autoRollback a deployment that misses its deadline stops where it is', async () => {
    const cluster = await running(web());
    cluster.apply(web({ env: { FAULT: 'sick' }, update: { autoRollback: false, deadline: 30 } }));
    await deploymentIs(cluster, 'failed');
    assert.equal(
      cluster.service(name).deployment?.message,
      'no progress for 30 s: 0 of 3 instances are ready',
    );
    await cluster.run(60_000);
    assert.deepEqual([cluster.service(name).version, serving(cluster)], [2, [1, 1, 1]]);
  });

  it('a version without checks that exits at once replaces no instance', async () => {
    const cluster = await running(web({ health: undefined, instances: 1 }));
    const old = cluster.live();
    cluster.apply(web({ health: undefined, instances: 1, env: { FAULT: 'crash' } }));
    await cluster.healthy(name);
    assert.deepEqual([cluster.service(name).deployment?.rollback_of, cluster.live()], [2, old]);
  });

  it('undo skips a version that was rolled back, and keeps the number of instances', async () => {
    const cluster = await running(web());
    for (const env of [{ V: '2' }, { FAULT: 'crash' }]) {
      cluster.apply(web({ env }));
      await cluster.healthy(name);
    }
    cluster.call((situation) => scaleWrites(situation, { name, instances: 2 }));
    cluster.call((situation) => undoWrites(situation, { name, version: 0, abandon_volumes: false }));
    await cluster.healthy(name);
    assert.deepEqual(
      cluster.live().map(({ env }) => env['V']),
      ['1', '1'],
    );
  });

  it('a change of policy restarts nothing, and a restart replaces everything', async () => {
    const cluster = await running(web());
    const old = cluster.live();
    cluster.apply(web({ description: 'new', priority: 1, update: { minHealthy: 0.5 } }));
    await cluster.healthy(name);
    assert.deepEqual(cluster.live(), old);
    cluster.call((situation) => restartWrites(situation, { name }));
    await cluster.healthy(name);
    assert.deepEqual(serving(cluster), [3, 3, 3]);
  });

  it('a service starts once its dependencies are deployed', async () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply(web({ dependsOn: ['db'] }), web({ name: 'db', env: { FAULT: 'sick' } }));
    await cluster.run(10_000);
    assert.deepEqual(cluster.service(name).instances, []);
    assert.equal(cluster.service(name).waiting[0]?.reason, 'waiting for db to be deployed');
    cluster.apply(web({ name: 'db' }));
    await cluster.healthy(name);
  });
});

describe('instances', () => {
  it('the wait between failures grows to its limit', async () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply(
      web({ instances: 1, env: { FAULT: 'crash' }, restart: { delay: 10, factor: 3, maxDelay: 100 } }),
    );
    await cluster.until(() => cluster.tasks.size === 7);
    const tasks = [...cluster.tasks.values()].map(({ facts }) => facts);
    const waits = tasks
      .slice(1)
      .map(({ launchedMs }, i) => Math.floor((launchedMs - tasks[i]!.stateMs) / 1000));
    assert.deepEqual(waits, [0, 10, 30, 90, 100, 100]);
  });

  it('an unreachable instance is replaced after its time, and the surplus goes when it returns', async () => {
    const cluster = await running(web({ unreachable: { replaceAfter: 60, forgetAfter: 'never' } }));
    cluster.setReachable('a0', false);
    await cluster.run(59_000);
    assert.deepEqual([cluster.tasks.size, cluster.service(name).state], [3, 'degraded']);
    await cluster.healthy(name);
    cluster.setReachable('a0', true);
    await cluster.run(5_000);
    assert.deepEqual([cluster.tasks.size, cluster.live().length], [4, 3]);
  });

  it('a drain moves instances without a gap where there is capacity, and within the budget where there is none', async () => {
    const cluster = await running(web({ instances: 4, cpus: 2 }), 2);
    let fewest = 4;
    cluster.observers.push(() => (fewest = Math.min(fewest, cluster.service(name).ready)));
    cluster.changeAgent('a0', { mode: 'draining' });
    await cluster.until(() => cluster.live().every(({ facts }) => facts.agentId === 'a1'));
    assert.equal(fewest, 4);
    cluster.changeAgent('a1', { mode: 'draining' });
    await cluster.run(60_000);
    assert.deepEqual([fewest, cluster.live().length], [3, 3]);
  });

  it('a per-agent service follows the agents that meet its constraints', async () => {
    const cluster = await running(web({ instances: 'per-agent', constraints: ['rack UNLIKE cold'] }), 1);
    cluster.addAgent('cold', { rack: 'cold' });
    cluster.addAgent('warm', { rack: 'warm' });
    cluster.changeAgent('a0', { mode: 'draining' });
    await cluster.run(5_000);
    assert.deepEqual(
      cluster.live().map(({ facts }) => facts.agentId),
      ['warm'],
    );
  });

  it('per-agent services leave a draining agent after the others, the highest priority last', async () => {
    const cluster = await running(web({ instances: 1 }), 1);
    const perAgent = { command: 'run', instances: 'per-agent' } as const;
    cluster.apply({ ...perAgent, name: 'balancer', priority: 90 }, { ...perAgent, name: 'logs' });
    await cluster.run(20_000);
    const seen = new Set<string>();
    cluster.observers.push(() => {
      const there = cluster.live().filter(({ facts }) => facts.agentId === 'a0');
      const states = there.map(
        ({ env, facts }) => `${env['TEPUI_SERVICE']}${facts.killRequested ? ' stops' : ''}`,
      );
      seen.add(states.sort().join());
    });
    cluster.changeAgent('a0', { mode: 'draining' });
    await cluster.run(60_000);
    assert.equal(cluster.live().length, 3);
    cluster.addAgent('a1');
    await cluster.run(60_000);
    assert.deepEqual(
      [...seen].filter((state) => state.includes('stops') || state === ''),
      [`balancer,logs,${name} stops`, 'balancer,logs stops', 'balancer stops', ''],
    );
  });

  it('an instance that is killed with `scale` is not replaced', async () => {
    const cluster = await running(web());
    const [victim, ...others] = cluster.live();
    cluster.call((situation) =>
      killWrites(situation, { name, instance: victim!.facts.id, scale: true, replace: false }),
    );
    await cluster.run(5_000);
    assert.deepEqual(cluster.live(), others);
  });

  it('autoscaling follows a rise of CPU use at once, and a fall after the cooldown', async () => {
    const cluster = await running(
      web({ instances: 2, cpus: 1, autoscale: { max: 8, cpu: 0.5, cooldown: 120 } }),
    );
    cluster.usage = { cpus: 2.4, memMb: 0 };
    await cluster.run(60_000);
    assert.equal(cluster.service(name).ready, 5);
    cluster.usage = { cpus: 0.9, memMb: 0 };
    await cluster.run(100_000);
    assert.equal(cluster.service(name).ready, 5);
    await cluster.run(200_000);
    assert.equal(cluster.service(name).ready, 2);
  });

  it('an idle orchestrator has no timer, and a failure steps only its own service', async () => {
    const cluster = new ModelCluster(1, 3);
    cluster.apply(...Array.from({ length: 30 }, (_, i) => web({ name: `s${i}`, instances: 1 })));
    await cluster.until(() => cluster.time.timerCount === 0);
    const { steps } = cluster.leader;
    cluster.end(cluster.live()[0]!, 'TASK_FAILED');
    await cluster.until(() => cluster.time.timerCount === 0);
    assert.equal(cluster.live().length, 30);
    assert.ok(cluster.leader.steps - steps < 15);
  });
});

describe('stateful services', () => {
  const db = (more: Partial<ServiceInput> = {}): ServiceInput =>
    web({ volumes: [{ path: 'data', size: 100 }], ...more });
  const ordinals = (cluster: ModelCluster, from: number): string =>
    [...cluster.tasks.values()]
      .slice(from)
      .map(({ env }) => env['TEPUI_ORDINAL'])
      .join();
  const volumes = (cluster: ModelCluster): string[] =>
    cluster
      .live()
      .flatMap(({ info }) => info.resources!.flatMap(({ disk }) => disk?.persistence?.id ?? []))
      .sort();
  const reserved = (cluster: ModelCluster): string[] =>
    cluster.truth
      .agents()
      .flatMap(({ resources }) => resources.flatMap((one) => (one.traits === null ? [] : one.name)));

  it('instances start in order knowing all their peers, and are updated from the last with their volumes', async () => {
    const cluster = await running(db({ constraints: ['hostname UNIQUE'] }));
    const peers = cluster.service(name).instances.map(({ host, ports }) => `${host}:${ports[0]!.port}`);
    assert.deepEqual(
      cluster.live().map(({ env }) => env['TEPUI_PEERS_HTTP']),
      Array(3).fill(peers.join()),
    );
    assert.equal(new Set(cluster.live().map(({ facts }) => facts.agentId)).size, 3);
    const before = volumes(cluster);
    cluster.apply(db({ constraints: ['hostname UNIQUE'], mem: 256, ports: ['http', 'admin'] }));
    await cluster.healthy(name);
    assert.deepEqual([ordinals(cluster, 0), volumes(cluster)], ['0,1,2,2,1,0', before]);
    assert.equal(cluster.tasks.size, 6);
  });

  it('no instance starts until all have a place', async () => {
    const cluster = new ModelCluster(1, 2);
    cluster.apply(db({ constraints: ['hostname UNIQUE'] }));
    await cluster.run(10_000);
    assert.deepEqual(
      [cluster.tasks.size, cluster.service(name).waiting[0]?.reason],
      [0, 'constraint hostname UNIQUE (2 agents)'],
    );
    cluster.addAgent('third');
    await cluster.healthy(name);
  });

  it('an update waits while any other instance fails its readiness command', async () => {
    const ready = { command: 'in-sync' };
    const cluster = await running(db({ ready }));
    const [first, second] = cluster.live();
    for (const task of [first!, second!]) cluster.update(task, { checkPassed: false });
    cluster.apply(db({ ready, env: { V: '2' } }));
    await cluster.run(60_000);
    assert.equal(cluster.tasks.size, 3);
    for (const task of [first!, second!]) cluster.update(task, { checkPassed: true });
    await cluster.healthy(name);
  });

  it('an update that does not fit takes no instance down', async () => {
    const cluster = await running(db({ cpus: 2 }), 1);
    const old = cluster.live();
    cluster.apply(db({ cpus: 3, update: { deadline: 30 } }));
    await cluster.healthy(name);
    assert.deepEqual([cluster.service(name).deployment?.rollback_of, cluster.live()], [2, old]);
  });

  it('an instance on an unreachable agent is replaced only on request, and its volume goes when the agent returns', async () => {
    const cluster = await running(db({ instances: 1 }), 2);
    const { agentId } = cluster.live()[0]!.facts;
    cluster.setReachable(agentId, false);
    await cluster.run(900_000);
    assert.equal(cluster.tasks.size, 1);
    cluster.call((situation) => killWrites(situation, { name, instance: '0', replace: true, scale: false }));
    await cluster.healthy(name);
    cluster.setReachable(agentId, true);
    await cluster.until(() => cluster.agents.get(agentId)!.resources.every(({ traits }) => traits === null));
    assert.equal(cluster.live().length, 1);
  });

  it('scaling down and deleting keep nothing but the volumes, which the next instances get', async () => {
    const cluster = await running(db());
    const before = volumes(cluster);
    cluster.call((situation) => scaleWrites(situation, { name, instances: 1 }));
    await cluster.healthy(name);
    cluster.call((situation) => deleteWrites(situation, { name, delete_volumes: false }));
    await cluster.until(() => cluster.truth.record(`service/${name}`) === null);
    assert.deepEqual(reserved(cluster), ['disk', 'disk', 'disk']);
    cluster.apply(db());
    await cluster.healthy(name);
    assert.deepEqual(volumes(cluster), before);
  });
});
