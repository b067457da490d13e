import assert from 'node:assert/strict';
import {
  restartWrites,
  scaleWrites,
  undoWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const name = 'web';

function web(more: Partial<ServiceInput> = {}): ServiceInput {
  return { name, command: 'serve', instances: 2, ports: ['http'], health: '/', env: { V: '1' }, ...more };
}

const VOLUMES = [{ path: 'data', size: 10 }];

async function running(spec: ServiceInput, agents = 3): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, agents);
  cluster.apply(spec);
  await ended(cluster);
  return cluster;
}

/** What `apply` waits for. */
async function ended(cluster: ModelCluster): Promise<string> {
  await cluster.until(() => cluster.service(name).deployment?.state !== 'running');
  return cluster.service(name).deployment!.state;
}

/** Each task that `isHit` fails this long after its launch. */
function crashAfter(cluster: ModelCluster, afterMs: number, isHit: (task: ModelTask) => boolean): void {
  const seen = new Set<ModelTask>();
  cluster.observers.push(() => {
    for (const task of cluster.live().filter((one) => !seen.has(one) && isHit(one))) {
      seen.add(task);
      cluster.time.after(afterMs, () => cluster.end(task, 'TASK_FAILED'));
    }
  });
}

const isBad = ({ env }: ModelTask): boolean => env['V'] === 'bad';
const versions = (cluster: ModelCluster): string =>
  cluster
    .live()
    .map(({ env }) => env['V'])
    .join();
const places = (cluster: ModelCluster): string =>
  cluster
    .live()
    .map(({ facts }) => facts.agentId)
    .sort()
    .join();
const undo = (cluster: ModelCluster): void =>
  cluster.call((situation) => undoWrites(situation, { name, version: 0, abandon_volumes: false }));
const scale = (cluster: ModelCluster, instances: number): void =>
  cluster.call((situation) => scaleWrites(situation, { name, instances }));

describe('success means that it runs', () => {
  it('a first version without checks that exits at once fails', async () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply(web({ health: undefined, instances: 1, env: { FAULT: 'crash' } }));
    assert.equal(await ended(cluster), 'failed');
  });

  it('a version without checks that exits after 3 s replaces no instance', async () => {
    const cluster = await running(web({ health: undefined }));
    const old = cluster.live();
    crashAfter(cluster, 3_000, isBad);
    cluster.apply(web({ health: undefined, env: { V: 'bad' } }));
    await ended(cluster);
    assert.deepEqual([cluster.service(name).deployment?.rollback_of, cluster.live()], [2, old]);
  });

  describe('for a per-agent service that was deployed without an agent', () => {
    async function joined(more: Partial<ServiceInput>): Promise<ModelCluster> {
      const cluster = await running(web({ instances: 'per-agent', ...more }), 0);
      cluster.addAgent('a0');
      await cluster.until(() => cluster.service(name).instances.length > 0);
      return cluster;
    }

    it('the first instance must pass its trial', async () => {
      const cluster = await joined({ update: { stableFor: 10 } });
      await cluster.run(9_000);
      assert.deepEqual([cluster.service(name).ready, cluster.service(name).state], [1, 'deploying']);
      assert.equal(await ended(cluster), 'complete');
    });

    it('a first instance that keeps crashing fails the version', async () => {
      assert.equal(await ended(await joined({ env: { FAULT: 'crash' } })), 'failed');
    });
  });

  it('a version whose check passes is deployed within 3 s', async () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply(web());
    await cluster.run(3_000);
    assert.equal(cluster.service(name).deployment?.state, 'complete');
  });

  it('a version that failed is not deployed while it goes on crashing', async () => {
    const cluster = new ModelCluster(1, 1);
    crashAfter(cluster, 20_000, isBad);
    cluster.apply(web({ instances: 1, env: { V: 'bad' } }));
    await cluster.until(() => cluster.service(name).deployment?.state === 'failed');
    cluster.observers.push(() => assert.equal(cluster.service(name).deployment?.state, 'failed'));
    await cluster.run(600_000);
  });

  it('scaling does not hide a rollback', async () => {
    const cluster = await running(web());
    cluster.apply(web({ env: { FAULT: 'crash' } }));
    await cluster.until(() => cluster.service(name).version === 3);
    scale(cluster, 3);
    await ended(cluster);
    assert.equal(cluster.service(name).deployment?.rollback_of, 2);
  });
});

describe('only a version that ran well is the last good one', () => {
  for (const more of [{}, { volumes: VOLUMES }, { instances: 'per-agent' }] as const) {
    it(`a version that crashes after its deployment is rolled back, with ${JSON.stringify(more)}`, async () => {
      const cluster = await running(web(more), 2);
      crashAfter(cluster, 20_000, isBad);
      cluster.apply(web({ ...more, env: { V: 'bad' } }));
      assert.deepEqual([await ended(cluster), versions(cluster)], ['complete', 'bad,bad']);
      await cluster.run(200_000);
      assert.deepEqual([cluster.service(name).deployment?.rollback_of, versions(cluster)], [2, '1,1']);
    });
  }

  it('each crash of an instance that had run for a while counts, whatever its agent', async () => {
    const cluster = await running(web({ instances: 1 }));
    cluster.apply(web({ instances: 1, env: { V: 'bad' } }));
    await ended(cluster);
    for (const count of [1, 2, 3]) {
      await cluster.run(25_000);
      assert.equal(cluster.service(name).version, 2);
      cluster.update(cluster.live()[0]!, { restarts: { count, down: false, message: 'It exited' } });
    }
    await cluster.run(1_000);
    assert.equal(cluster.service(name).deployment?.rollback_of, 2);
  });

  for (const hotfix of [false, true]) {
    it(`a version that loses its readiness during its watch is ${hotfix ? 'no target of a rollback' : 'rolled back'}`, async () => {
      const cluster = await running(web({ ready: '/' }));
      cluster.apply(web({ ready: '/', env: { V: 'bad' } }));
      await ended(cluster);
      for (const task of cluster.live()) cluster.update(task, { checkPassed: false });
      await cluster.run(1_000);
      if (hotfix) cluster.apply(web({ ready: '/', env: { FAULT: 'crash' } }));
      await cluster.run(hotfix ? 30_000 : 70_000);
      assert.equal(versions(cluster), '1,1');
    });
  }

  it('a watched version stays the last good one while its only instance starts anew', async () => {
    const cluster = await running(web({ instances: 1 }));
    cluster.kill(cluster.live()[0]!.facts.id);
    await cluster.until(() => cluster.tasks.size === 2);
    await cluster.healthy(name);
    cluster.apply(web({ instances: 1, env: { FAULT: 'crash' } }));
    await ended(cluster);
    assert.equal(cluster.service(name).deployment?.rollback_of, 2);
  });

  for (const stage of ['deployment', 'watch'])
    it(`a version stays when all hosts lose power during its ${stage}`, async () => {
      const cluster = await running(web());
      await cluster.run(70_000);
      cluster.apply(web({ env: { V: '2' }, update: { maxFailures: 1 } }));
      if (stage === 'watch') await ended(cluster);
      else await cluster.until(() => versions(cluster).includes('2'));
      for (const task of cluster.live())
        cluster.update(task, { state: 'TASK_FAILED', terminal: true, reason: 'REASON_AGENT_RESTARTED' });
      await cluster.run(200_000);
      assert.equal(versions(cluster), '2,2');
    });

  it('a version that passed its watch stays, whatever fails later', async () => {
    const cluster = await running(web());
    cluster.apply(web({ env: { V: 'bad' }, update: { watchFor: 10 } }));
    await ended(cluster);
    await cluster.run(11_000);
    crashAfter(cluster, 2_000, isBad);
    await cluster.run(200_000);
    assert.equal(cluster.service(name).version, 2);
  });

  it('undo skips a version that failed and was not rolled back', async () => {
    const cluster = await running(web());
    for (const env of [{ FAULT: 'crash' }, { V: '3' }]) {
      cluster.apply(web({ env, update: { autoRollback: false } }));
      await ended(cluster);
    }
    undo(cluster);
    await ended(cluster);
    assert.equal(versions(cluster), '1,1');
  });

  it('a version that was applied without instances is not one to go back to', async () => {
    const cluster = await running(web());
    cluster.apply(web({ instances: 0, env: { FAULT: 'crash' } }));
    await ended(cluster);
    scale(cluster, 2);
    await ended(cluster);
    assert.equal(versions(cluster), '1,1');
  });

  for (const [when, expected] of [
    ['complete', '1,1'],
    ['under way', '2,2'],
  ])
    it(`undo after an edit and a restart that is ${when} runs ${expected}`, async () => {
      const cluster = await running(web());
      cluster.apply(web({ env: { V: '2' } }));
      await ended(cluster);
      cluster.call((situation) => restartWrites(situation, { name }));
      if (when === 'complete') await ended(cluster);
      undo(cluster);
      await ended(cluster);
      assert.equal(versions(cluster), expected);
    });

  it('undo says so if no earlier version ran well', async () => {
    const cluster = await running(web({ env: { FAULT: 'crash' } }));
    cluster.apply(web());
    await ended(cluster);
    assert.throws(() => undo(cluster), /has no earlier version that ran well .*its versions: 2, 1$/);
  });
});

describe('no outage is caused', () => {
  it('an instance drains for the delay of its own version, if that is longer', async () => {
    const cluster = await running(web({ instances: 1, drainDelay: 30 }));
    cluster.apply(web({ instances: 1, env: { V: '2' } }));
    await cluster.run(29_000);
    assert.equal(versions(cluster), '1,2');
  });

  for (const instances of [1, 2]) {
    it(`a drain stops none of ${instances} while replacements fail`, async () => {
      const cluster = await running(web({ instances }));
      const old = cluster.live();
      crashAfter(cluster, 50, (task) => !old.includes(task));
      cluster.changeAgent(old[0]!.facts.agentId, { mode: 'draining' });
      await cluster.run(600_000);
      assert.ok(old.every(({ facts }) => !facts.killRequested));
    });
  }

  for (const more of [{}, { volumes: VOLUMES }]) {
    it(`a drain waits for the only instance unless the spec allows a gap, with ${JSON.stringify(more)}`, async () => {
      const cluster = await running(web({ ...more, instances: 1 }), 1);
      cluster.changeAgent('a0', { mode: 'draining' });
      await cluster.run(600_000);
      assert.equal(cluster.live().length, 1);
      cluster.apply(web({ ...more, instances: 1, update: { minHealthy: 0 } }));
      await cluster.until(() => cluster.live().length === 0, 10_000);
    });
  }
});

describe('one failure stays local', () => {
  it('an ordinal in a crash loop does not delay the restart of another', async () => {
    const cluster = await running(web({ volumes: VOLUMES }));
    const isFirst = ({ env }: ModelTask): boolean => env['TEPUI_ORDINAL'] === '0';
    crashAfter(cluster, 100, ({ env }) => env['TEPUI_ORDINAL'] === '1');
    cluster.changeAgent('a0', {});
    await cluster.run(700_000);
    const first = cluster.live().find(isFirst)!;
    cluster.end(first, 'TASK_FAILED');
    await cluster.until(() => cluster.live().some(isFirst), 1_000);
    assert.equal(cluster.live().filter(isFirst).length, 1);
  });

  it('an instance that keeps failing in place is replaced, and leaves traffic while it is down', async () => {
    const cluster = await running(web({ instances: 1, update: { watchFor: 0 } }));
    const [task] = cluster.live();
    for (const count of [1, 2]) {
      cluster.update(task!, { restarts: { count, down: true, message: 'It exited' } });
      await cluster.run(1_000);
      assert.equal(cluster.service(name).ready, 0);
      cluster.update(task!, { restarts: { count, down: false, message: 'It exited' } });
      await cluster.run(1_000);
    }
    assert.deepEqual([cluster.live(), cluster.service(name).last_failure?.message], [[task], 'It exited']);
    cluster.update(task!, { restarts: { count: 3, down: true, message: 'It exited' } });
    await cluster.run(10_000);
    assert.deepEqual([task!.facts.state, cluster.service(name).ready], ['TASK_KILLED', 1]);
  });
});

describe('while a canary waits', () => {
  it('a lost instance of the old version is not replaced against its constraints', async () => {
    const unique = { instances: 3, constraints: ['hostname UNIQUE'] };
    const cluster = await running(web(unique));
    cluster.apply(web({ ...unique, env: { V: '2' }, update: { strategy: 'canary' } }));
    await ended(cluster);
    cluster.setReachable(
      ['a0', 'a1'].find((id) => id !== cluster.live()[3]!.facts.agentId)!,
      false,
    );
    await cluster.run(120_000);
    assert.equal(cluster.tasks.size, 4);
  });
});

describe('scaling down', () => {
  it('keeps an instance in each rack of GROUP_BY', async () => {
    const cluster = new ModelCluster(1, 0);
    const spec = web({ constraints: ['rack GROUP_BY'] });
    for (const [i, rack] of ['r0', 'r1', 'r2'].entries()) {
      cluster.addAgent(rack, { rack });
      cluster.apply({ ...spec, instances: 2 * (i + 1), constraints: [...spec.constraints!] });
      await ended(cluster);
    }
    assert.equal(places(cluster), 'r0,r0,r1,r1,r2,r2');
    scale(cluster, 3);
    await ended(cluster);
    assert.equal(places(cluster), 'r0,r1,r2');
  });
});

describe('work that can finish does finish', () => {
  const unique = { instances: 3, constraints: ['hostname UNIQUE'] };

  for (const lostForMs of [1_000, 100_000, 1_000_000]) {
    it(`an update completes on two of three hosts, when the third was lost ${lostForMs / 1000} s before`, async () => {
      const cluster = await running(web(unique));
      cluster.setReachable('a0', false);
      await cluster.run(lostForMs);
      cluster.observers.push(() => assert.ok(cluster.service(name).ready >= 2));
      cluster.apply(web({ ...unique, env: { V: '2' } }));
      await ended(cluster);
      const { version, state, message } = cluster.service(name).deployment!;
      assert.deepEqual([version, state, message], [2, 'complete', '1 of 3 instances waits for an agent']);
      cluster.setReachable('a0', true);
      await cluster.run(60_000);
      assert.equal(versions(cluster), '2,2,2');
    });
  }

  it('a new instance that is lost before it ran is replaced before the update completes', async () => {
    const spec = web({ instances: 3, unreachable: { replaceAfter: 600 } });
    const cluster = await running(spec);
    cluster.apply({ ...spec, env: { V: '2' } });
    await cluster.until(() => cluster.tasks.size === 4);
    cluster.setReachable(cluster.live()[3]!.facts.agentId, false);
    cluster.observers.push(() => assert.ok(cluster.service(name).ready >= 2));
    await ended(cluster);
    const { version, updated } = cluster.service(name);
    assert.deepEqual([version, updated], [2, 3]);
  });

  it('scaling up to instances that fit nowhere fails', async () => {
    const cluster = await running(web(unique));
    scale(cluster, 4);
    assert.deepEqual([await ended(cluster), cluster.service(name).version], ['failed', 1]);
  });

  it('a first deployment that never fitted does not complete because an agent is drained', async () => {
    const cluster = new ModelCluster(1, 3);
    cluster.apply(web({ ...unique, instances: 4 }));
    await cluster.run(10_000);
    cluster.changeAgent('a0', { mode: 'draining' });
    assert.equal(await ended(cluster), 'failed');
  });

  it('a stateful update takes no second instance down unless the budget allows, and its rollback completes', async () => {
    const db = { ...unique, volumes: VOLUMES };
    const cluster = await running(web(db));
    cluster.setReachable('a0', false);
    cluster.apply(web({ ...db, env: { V: '2' } }));
    assert.equal(await ended(cluster), 'complete');
    assert.match(
      cluster.service(name).deployment!.rollback_reason,
      /while instance \d is away; bring back its agent on a0/,
    );
    assert.equal(cluster.tasks.size, 3);
    cluster.apply(web({ ...db, env: { V: '2' }, maxUnavailable: 2 }));
    assert.deepEqual([await ended(cluster), versions(cluster)], ['complete', '1,2,2']);
  });
});

describe('durations are durations', () => {
  const HALF_HOUR_MS = 1_800_000;

  for (const failsOver of [false, true]) {
    it(`a lost instance is replaced on time after a clock was ahead${failsOver ? ', by the next leader' : ''}`, async () => {
      const cluster = await running(web({ instances: 1 }));
      cluster.time.wallOffsetMs = HALF_HOUR_MS;
      cluster.setReachable(cluster.live()[0]!.facts.agentId, false);
      await cluster.run(1_000);
      cluster.time.wallOffsetMs = 0;
      if (failsOver) cluster.failOver();
      await cluster.run(58_000);
      assert.equal(cluster.tasks.size, 1);
      await cluster.run(4_000);
      assert.equal(cluster.tasks.size, 2);
    });

    it(`a clock that jumps ahead does not use up the deadline${failsOver ? ', even with a new leader' : ''}`, async () => {
      const cluster = await running(web());
      cluster.apply(web({ env: { FAULT: 'sick' }, update: { deadline: 100 } }));
      await cluster.run(10_000);
      cluster.time.wallOffsetMs = HALF_HOUR_MS;
      if (failsOver) cluster.failOver();
      await cluster.run(85_000);
      assert.equal(cluster.service(name).version, 2);
      await cluster.run(15_000);
      assert.equal(cluster.service(name).version, 3);
    });
  }

  for (const offsetMs of [HALF_HOUR_MS, -HALF_HOUR_MS]) {
    it(`an instance drains for its delay when the clock steps by ${offsetMs / 60_000} minutes`, async () => {
      const cluster = await running(web({ drainDelay: 30 }));
      await cluster.run(60_000);
      scale(cluster, 1);
      await cluster.run(1_000);
      cluster.time.wallOffsetMs = offsetMs;
      for (const id of cluster.agents.keys()) cluster.changeAgent(id, {});
      await cluster.run(28_000);
      assert.equal(cluster.live().length, 2);
      await cluster.run(3_000);
      assert.equal(cluster.live().length, 1);
    });
  }
});
