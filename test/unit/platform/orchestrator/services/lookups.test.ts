// Tags: slow
import assert from 'node:assert/strict';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { scaleWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { parseSpec, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const VOLUMES = [{ path: 'data', size: 10 }];
const LIST = '{{ lookups.db.addresses | join: "," }}';
const FILES = [{ path: 'db.conf', content: LIST }];

function service(name: string, more: Partial<ServiceInput> = {}): ServiceInput {
  return { name, command: 'serve', ports: ['main'], ready: 'tcp', ...more };
}

function web(more: Partial<ServiceInput> = {}): ServiceInput {
  return service('web', { instances: 3, lookups: { db: 'db' }, envTemplates: { DB: LIST }, ...more });
}

const signalled = (more: Partial<ServiceInput> = {}): ServiceInput =>
  web({ envTemplates: undefined, files: FILES, onChange: { lookups: 'signal' }, ...more });

async function running(...specs: readonly ServiceInput[]): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, 3);
  cluster.setSecret('key');
  cluster.apply(...specs);
  for (const { name } of specs) await cluster.healthy(name);
  await cluster.run(120_000);
  return cluster;
}

const tasksOf = (cluster: ModelCluster, name: string): ModelTask[] =>
  cluster.live().filter(({ info }) => info.name === name);
const launches = (cluster: ModelCluster, name: string): number =>
  [...cluster.tasks.values()].filter(({ info }) => info.name === name).length;
const seen = (cluster: ModelCluster): string[] => tasksOf(cluster, 'web').map(({ env }) => env['DB']!);
const reasons = (cluster: ModelCluster, name = 'web'): string =>
  cluster
    .service(name)
    .waiting.map(({ reason }) => reason)
    .join();
const addresses = (cluster: ModelCluster, name = 'db'): string =>
  cluster
    .service(name)
    .instances.map(({ ip, ports }) => `${ip}:${ports[0]!.port}`)
    .sort()
    .join();
const scale = (cluster: ModelCluster, name: string, instances: number): void =>
  cluster.call((situation) => scaleWrites(situation, { name, instances }));
const setReady = (cluster: ModelCluster, task: ModelTask, checkPassed: boolean): void =>
  cluster.update(task, { checkPassed });

function remove(cluster: ModelCluster, name: string): void {
  const application = { specs: [], remove: [{ kind: 'service', name }], prune: false, manager: '' };
  cluster.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
}

function keepReady(cluster: ModelCluster, least: number): void {
  cluster.observers.push(() =>
    assert.ok(cluster.service('web').ready >= least, `fewer than ${least} are ready`),
  );
}

describe('a lookup', () => {
  it('holds the first start, and says so, until its service has a ready instance', async () => {
    const cluster = new ModelCluster(1, 3);
    cluster.apply(service('db', { env: { FAULT: 'sick' } }), web());
    await cluster.run(30_000);
    assert.deepEqual(
      [seen(cluster), reasons(cluster)],
      [[], 'waiting for a lookup: db has no ready instance'],
    );
    setReady(cluster, tasksOf(cluster, 'db')[0]!, true);
    await cluster.healthy('web');
    assert.deepEqual(seen(cluster), Array(3).fill(addresses(cluster)));
  });

  it('that never resolves fails the deployment at its deadline, and stops no old instance', async () => {
    const cluster = await running(service('web', { volumes: VOLUMES }));
    keepReady(cluster, 1);
    cluster.apply(service('db', { instances: 0 }), web({ instances: 1, volumes: VOLUMES }));
    await cluster.until(() => cluster.service('web').version === 3);
    assert.match(cluster.service('web').deployment!.rollback_reason, /no progress.*db has no ready instance/);
  });

  it('gives a job the endpoints of the moment, and makes it wait for them', async () => {
    const cluster = new ModelCluster(1, 3);
    const job = {
      kind: 'job',
      name: 'migrate',
      command: 'work',
      lookups: { db: 'db' },
      envTemplates: { DB: LIST },
    };
    const warnings: object[] = [];
    cluster.onWarning = (fields) => warnings.push(fields);
    cluster.apply(service('db', { env: { FAULT: 'sick' } }), job as ServiceInput);
    await cluster.run(10_000);
    assert.match(JSON.stringify(warnings), /db has no ready instance/);
    setReady(cluster, tasksOf(cluster, 'db')[0]!, true);
    await cluster.until(() => launches(cluster, 'migrate') > 0);
    const { env } = tasksOf(cluster, 'migrate')[0]!;
    assert.deepEqual([env['DB'], env['TEPUI_JOB_ATTEMPT']], [addresses(cluster), '1']);
  });

  it('keeps its last endpoints while its service is down, also for a replacement', async () => {
    const cluster = await running(service('db'), web());
    const last = addresses(cluster);
    scale(cluster, 'db', 0);
    await cluster.run(60_000);
    cluster.end(tasksOf(cluster, 'web')[0]!, 'TASK_FAILED');
    await cluster.run(60_000);
    assert.deepEqual([seen(cluster), launches(cluster, 'web')], [Array(3).fill(last), 4]);
    assert.match(reasons(cluster), /keep the last endpoints.*db has no ready instance/);
  });

  it('does not follow a later service of that name in another role until it is applied again', async () => {
    const cluster = await running(service('db'), web());
    const last = addresses(cluster);
    remove(cluster, 'db');
    await cluster.run(10_000);
    cluster.apply(service('db', { role: 'other', instances: 2 }));
    await cluster.run(600_000);
    assert.deepEqual(seen(cluster), Array(3).fill(last));
    assert.match(reasons(cluster), /db has another role now/);
    cluster.apply(web());
    await cluster.run(60_000);
    assert.deepEqual(seen(cluster), Array(3).fill(addresses(cluster)));
  });

  it('of a stateful service restarts nothing when that restarts', async () => {
    const cluster = await running(service('db', { instances: 2, volumes: VOLUMES }), web());
    cluster.apply(
      service('db', { instances: 2, volumes: VOLUMES, update: { stableFor: 30 }, env: { V: '2' } }),
    );
    await cluster.run(600_000);
    assert.deepEqual([launches(cluster, 'db'), launches(cluster, 'web')], [4, 3]);
  });

  it("has an instance's own address and port in the cluster network", async () => {
    const cluster = new ModelCluster(1, 3);
    for (const id of cluster.agents.keys()) cluster.changeAgent(id, { network: { joined: true, fault: '' } });
    const ports = [{ name: 'main', containerPort: 5432 }];
    cluster.apply(service('db', { network: 'cluster', ports, volumes: VOLUMES }), web({ instances: 1 }));
    await cluster.until(() => launches(cluster, 'db') > 0);
    cluster.update(tasksOf(cluster, 'db')[0]!, { address: '10.1.0.2' });
    await cluster.healthy('web');
    assert.deepEqual(seen(cluster), ['10.1.0.2:5432']);
  });

  it('leaves no record behind its service', async () => {
    const cluster = await running(service('db'), web());
    remove(cluster, 'web');
    await cluster.until(() => ![...cluster.records.keys()].some((key) => key.startsWith('service/web')));
  });

  for (const [specs, message] of [
    [[web()], /web: lookups.db: there is no service db/],
    [[service('db'), web({ lookups: { db: 'db:sql' } })], /db has no port sql; it has main/],
    [[service('db', { lookups: { web: 'web' } }), web()], /neither could start first/],
    [[service('db', { dependsOn: ['web'] }), web()], /neither could start first/],
    [
      [service('db', { lookups: { web: { service: 'web', optional: true } } }), web()],
      /restart each other for ever/,
    ],
    [[web({ lookups: { db: 'web' } })], /its first instance could never start/],
    [[web({ lookups: { db: { service: 'web', optional: true } } })], /each restart would cause another/],
    [[service('db'), web({ onChange: { lookups: 'signal' } })], /a signal cannot change a variable/],
  ] as const) {
    it(`is refused with ${String(message)}${'dependsOn' in specs[0] ? ' through dependsOn' : ''}`, () => {
      assert.throws(() => new ModelCluster(1, 3).apply(...specs), message);
    });
  }

  it('leaves `env` as it is written', () => {
    assert.deepEqual(parseSpec(service('web', { env: { A: LIST } })).env, { A: LIST });
  });
});

describe('onChange: restart', () => {
  for (const [more, least] of [
    [{}, 3],
    [{ volumes: VOLUMES }, 2],
    [{ instances: 'per-agent' }, 2],
  ] as const) {
    for (const failsOver of [false, true]) {
      it(`replaces each instance once and keeps ${least} ready, with ${JSON.stringify(more)}${failsOver ? ' and changes of leader' : ''}`, async () => {
        const cluster = await running(service('db'), web(more));
        keepReady(cluster, least);
        scale(cluster, 'db', 2);
        for (const count of failsOver ? [4, 5, 6] : []) {
          await cluster.until(() => launches(cluster, 'web') >= count);
          cluster.failOver();
        }
        await cluster.run(600_000);
        assert.deepEqual(seen(cluster), Array(3).fill(addresses(cluster)));
        assert.deepEqual([launches(cluster, 'web'), cluster.service('web').version], [6, 1]);
      });
    }
  }

  it('keeps the old instances while their replacements fail', async () => {
    const cluster = await running(service('db'), web());
    const old = tasksOf(cluster, 'web');
    const doomed = new Set(old);
    cluster.observers.push(() => {
      for (const task of tasksOf(cluster, 'web').filter((one) => !doomed.has(one))) {
        doomed.add(task);
        cluster.time.after(900, () => cluster.end(task, 'TASK_FAILED'));
      }
    });
    scale(cluster, 'db', 2);
    await cluster.run(120_000);
    assert.ok(launches(cluster, 'web') > 4);
    assert.ok(old.every(({ facts }) => !facts.terminal));
  });

  it('keeps the one endpoint that it prints while that is ready, and leaves it without a pause', async () => {
    const one = web({ instances: 1, envTemplates: { DB: '{{ lookups.db.ip }}:{{ lookups.db.port }}' } });
    const cluster = await running(service('db'), one);
    scale(cluster, 'db', 6);
    await cluster.run(60_000);
    assert.equal(launches(cluster, 'web'), 1);
    for (const round of [2, 3, 4]) {
      const { instances } = cluster.service('db');
      const { id } = instances.find(({ ip, ports }) => `${ip}:${ports[0]!.port}` === seen(cluster)[0])!;
      const printed = tasksOf(cluster, 'db').find(({ env }) => env['TEPUI_INSTANCE_ID'] === id)!;
      setReady(cluster, printed, false);
      await cluster.run(9_000);
      assert.equal(launches(cluster, 'web'), round);
    }
  });

  it('ignores a change that is over within the delay', async () => {
    const cluster = await running(service('db', { instances: 2 }), web());
    for (let i = 0; i < 100; i++) {
      setReady(cluster, tasksOf(cluster, 'db')[0]!, i % 2 === 1);
      await cluster.run(3_000);
    }
    assert.equal(launches(cluster, 'web'), 3);
  });

  it('restarts ever less often for a service that flaps, and ends with its true endpoints', async () => {
    const cluster = await running(service('db', { instances: 2 }), web());
    for (let i = 0; i < 180; i++) {
      setReady(cluster, tasksOf(cluster, 'db')[0]!, i % 2 === 1);
      await cluster.run(20_000);
    }
    await cluster.run(400_000);
    const rounds = launches(cluster, 'web') / 3 - 1;
    assert.ok(rounds > 1 && rounds <= 18, `${rounds} rounds in an hour`);
    assert.deepEqual(seen(cluster), Array(3).fill(addresses(cluster)));
  });

  it('comes to rest if a race has made two services restart each other', async () => {
    const lookups = { web: { service: 'web', optional: true } };
    const cluster = await running(service('db', { lookups, onChange: { lookups: 'ignore' } }), web());
    const stored = cluster.truth.record<{ spec: object }>('service/db')!.value;
    cluster.call(() => [
      { key: 'service/db', value: { ...stored, spec: { ...stored.spec, onChange: undefined } } },
    ]);
    scale(cluster, 'db', 2);
    await cluster.run(3_600_000);
    assert.ok(cluster.tasks.size <= 9, `${cluster.tasks.size} launches`);
    assert.match(reasons(cluster), /which would restart for this service in turn/);
  });

  it('follows a secret, unless that is deleted or the spec does not ask', async () => {
    const secrets = { KEY: 'key' };
    const cluster = await running(
      service('db', { secrets }),
      service('web', { secrets, onChange: { secrets: 'restart' } }),
    );
    keepReady(cluster, 1);
    cluster.setSecret('key');
    await cluster.run(60_000);
    cluster.secretVersions.clear();
    cluster.failOver();
    await cluster.run(60_000);
    assert.deepEqual([launches(cluster, 'web'), launches(cluster, 'db')], [2, 1]);
  });
});

describe('onChange: ignore', () => {
  it('leaves the instances alone, and gives a new one the new endpoints', async () => {
    const cluster = await running(service('db'), web({ instances: 1, onChange: { lookups: 'ignore' } }));
    const first = addresses(cluster);
    scale(cluster, 'db', 2);
    await cluster.run(60_000);
    scale(cluster, 'web', 2);
    await cluster.run(60_000);
    assert.deepEqual(seen(cluster), [first, addresses(cluster)]);
  });
});

describe('onChange: signal', () => {
  /** By task, the last content that its agent was given. */
  function recorded(cluster: ModelCluster, then: (task: ModelTask) => void = () => {}): Map<string, string> {
    const files = new Map<string, string>();
    cluster.rewrite = (call) => {
      files.set(call.task_id, call.files.map(({ content }) => Buffer.from(content).toString()).join());
      then(cluster.tasks.get(call.task_id)!);
    };
    return files;
  }

  it('rewrites the files of every instance and restarts none, through a change of leader', async () => {
    const cluster = await running(service('db'), signalled({ instances: 8 }));
    const files = recorded(cluster);
    scale(cluster, 'db', 2);
    await cluster.until(() => files.size === 1);
    cluster.failOver();
    await cluster.run(30_000);
    assert.deepEqual([[...files.values()], launches(cluster, 'web')], [Array(8).fill(addresses(cluster)), 8]);
  });

  it('stops at the first instance that the new file breaks, and repairs it with the next change', async () => {
    const cluster = await running(service('db'), signalled());
    let isBad = true;
    const files = recorded(cluster, (task) => setReady(cluster, task, !isBad));
    keepReady(cluster, 2);
    scale(cluster, 'db', 2);
    await cluster.run(600_000);
    assert.equal(files.size, 1);
    assert.match(reasons(cluster), /get their new files in turn/);
    isBad = false;
    scale(cluster, 'db', 3);
    await cluster.run(60_000);
    assert.deepEqual([...files.values()], Array(3).fill(addresses(cluster)));
  });

  it('stops if the first instance dies of the new file, and so do its replacements', async () => {
    const cluster = await running(service('db'), signalled());
    const known = new Set(cluster.live());
    const files = recorded(cluster, (task) => cluster.end(task, 'TASK_FAILED'));
    cluster.observers.push(() => {
      for (const task of tasksOf(cluster, 'web').filter((one) => !known.has(one))) {
        known.add(task);
        cluster.time.after(1, () => cluster.end(task, 'TASK_FAILED'));
      }
    });
    scale(cluster, 'db', 2);
    await cluster.run(600_000);
    assert.deepEqual([files.size, cluster.service('web').ready], [1, 2]);
  });

  it('is not held up by an instance that was crashing before', async () => {
    const cluster = await running(service('db'), signalled({ instances: 'per-agent' }));
    const files = recorded(cluster);
    const crash = (): void => {
      for (const task of tasksOf(cluster, 'web'))
        if (task.facts.agentId === 'a0') cluster.end(task, 'TASK_FAILED');
      cluster.time.after(100, crash);
    };
    crash();
    await cluster.run(30_000);
    scale(cluster, 'db', 2);
    await cluster.run(30_000);
    assert.deepEqual([...files.values()], Array(2).fill(addresses(cluster)));
  });

  it('says why an agent refuses, and tries again', async () => {
    const cluster = await running(service('db'), signalled({ instances: 1 }));
    cluster.rewrite = () => new TepuiError('INVALID_ARGUMENT', 'db.conf cannot be written: ENOSPC');
    scale(cluster, 'db', 2);
    await cluster.until(() =>
      reasons(cluster).includes('are not rewritten: db.conf cannot be written: ENOSPC'),
    );
    const files = recorded(cluster);
    await cluster.run(10_000);
    assert.deepEqual([[...files.values()], reasons(cluster)], [[addresses(cluster)], '']);
  });

  it('lets a service look itself up', async () => {
    const cluster = new ModelCluster(1, 3);
    const files = recorded(cluster);
    cluster.apply(signalled({ lookups: { db: { service: 'web', optional: true } } }));
    await cluster.run(600_000);
    assert.deepEqual(
      [[...files.values()], launches(cluster, 'web')],
      [Array(3).fill(addresses(cluster, 'web')), 3],
    );
  });

  it('restarts for a secret that is in a variable', async () => {
    const cluster = await running(
      service('web', { secrets: { KEY: 'key' }, onChange: { secrets: 'signal' } }),
    );
    cluster.setSecret('key');
    await cluster.run(60_000);
    assert.equal(launches(cluster, 'web'), 2);
  });
});
