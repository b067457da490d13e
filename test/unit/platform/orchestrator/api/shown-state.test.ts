import assert from 'node:assert/strict';
import { parseResources } from '../../../../../lib/base/resources/index.js';
import { failureLines, servicesTable } from '../../../../../lib/interfaces/cli/services/views.js';
import { camel } from '../../../../../lib/client/operator/camel.js';
import { serviceFindings } from '../../../../../lib/platform/observe/doctor/services.js';
import {
  deleteWrites,
  killWrites,
  restartWrites,
  scaleWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import { serviceView, versionVerdicts } from '../../../../../lib/platform/orchestrator/services/view.js';
import { parseSpec, type ServiceInput, type ServiceSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const WEB = { name: 'web', command: 'serve', ports: ['http'], health: '/' } satisfies ServiceInput;

describe('what is shown of a service', () => {
  let cluster: ModelCluster;

  beforeEach(() => {
    cluster = new ModelCluster(1, 3);
  });

  const web = () => cluster.service('web');
  const problems = (): string[] => web().problems.map(({ kind, message }) => `${kind}: ${message}`);
  const findings = () => serviceFindings([serviceView(cluster.truth, 'web')!], cluster.time.wallMs());
  const codes = (): string[] => findings().map(({ severity, code }) => `${severity} ${code}`);
  const verdicts = (): string[] => {
    const records = new ServiceRecords(cluster.truth, 'web');
    return records.versions().map(versionVerdicts(records));
  };
  async function deploy(more: Partial<ServiceInput> = {}): Promise<void> {
    cluster.apply({ ...WEB, ...more });
    await cluster.healthy('web');
    await cluster.until(() => !web().watched);
  }

  it('a crash loop stays one while its process is up, until it has been ready for a minute', async () => {
    await deploy();
    const states: string[] = [];
    for (let restarts = 1; restarts <= 3; restarts++) {
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.until(() => web().restarts === restarts && web().ready === 1);
      states.push(web().state);
    }
    assert.deepEqual(states, ['healthy', 'healthy', 'crash-looping']);
    assert.deepEqual(problems(), [
      'crash-loop: 1 instance is ready again, but had failed 3 times in a row: It ended',
    ]);
    assert.deepEqual(codes(), ['warning crash-loop']);
    assert.equal(findings()[0]!.command, `tepui logs ${web().last_failure!.task_id} --stderr`);
    await cluster.run(61_000);
    assert.deepEqual([web().state, web().restarts, codes()], ['healthy', 3, []]);
  });

  it('a restart never counts more ready instances than are desired, and says how many are updated', async () => {
    await deploy({ update: { stableFor: 5 } });
    cluster.call((situation) => restartWrites(situation, { name: 'web' }));
    await cluster.until(() => web().ready === 2);
    assert.match(
      servicesTable([{ ...camel(web()), spec: parseSpec(WEB) as ServiceSpec }], 0),
      /deploying +1\/1 /,
    );
    assert.equal(web().deployment!.message, '0 of 1 instances are updated');
  });

  async function crash(times: number): Promise<void> {
    for (let left = times; left > 0; left--) {
      const restarts = web().restarts + 1;
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.until(() => web().restarts === restarts && web().ready === 1);
    }
  }

  async function drain(): Promise<void> {
    const { id, agentId } = cluster.live()[0]!.facts;
    cluster.changeAgent(agentId, { mode: 'draining' });
    await cluster.until(() => web().instances.every(({ task_ids }) => !task_ids.includes(id)));
  }

  it('a crash loop outlasts drains, until the replacement has been ready for a minute', async () => {
    await deploy({ drainDelay: 0 });
    await crash(3);
    await drain();
    await drain();
    assert.deepEqual([web().ready, web().state], [1, 'crash-looping']);
    await cluster.run(61_000);
    assert.equal(web().state, 'healthy');
  });

  const volumes = [{ path: 'data', size: 10 }];
  for (const more of [{}, { instances: 'per-agent' as const }, { volumes }])
    it(`a crash loop outlasts a kill, with ${JSON.stringify(more)}`, async () => {
      cluster = new ModelCluster(1, 1);
      await deploy({ drainDelay: 2, ...more });
      await crash(3);
      const { id } = web().instances[0]!;
      cluster.call((situation) =>
        killWrites(situation, { name: 'web', instance: id, scale: false, replace: false }),
      );
      await cluster.until(() => web().ready === 1 && web().instances.every((one) => one.id !== id));
      assert.equal(web().state, 'crash-looping');
      await cluster.run(61_000);
      assert.deepEqual([web().state, new ServiceRecords(cluster.truth, 'web').retries()], ['healthy', []]);
    });

  for (const when of ['up', 'down'])
    it(`a crash loop outlasts a time without an agent that begins while it is ${when}, but its delay does not`, async () => {
      cluster = new ModelCluster(1, 1);
      await deploy({
        volumes,
        update: { minHealthy: 0 },
        restart: { delay: 20 },
      });
      await crash(3);
      if (when === 'down') cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.run(1000);
      cluster.changeAgent('a0', { mode: 'draining' });
      await cluster.run(20_000);
      assert.deepEqual([cluster.live(), problems()], [[], []]);
      cluster.changeAgent('a0', { mode: 'active' });
      await cluster.run(2000);
      assert.deepEqual([web().ready, web().state], [1, 'crash-looping']);
    });

  for (const more of [{}, { volumes }])
    it(`a crash loop ends with a restart for a new secret, with ${JSON.stringify(more)}`, async () => {
      cluster.setSecret('token');
      await deploy({
        secrets: { TOKEN: 'token' },
        onChange: { secrets: 'restart' },
        update: { minHealthy: 0 },
        drainDelay: 2,
        ...more,
      });
      await crash(3);
      const { id } = web().instances[0]!;
      cluster.setSecret('token');
      await cluster.until(() => web().ready === 1 && web().instances.every((one) => one.id !== id));
      assert.equal(web().state, 'healthy');
    });

  it('a crash loop ends with the instance that scaling removes', async () => {
    await deploy();
    await crash(3);
    for (const instances of [0, 1]) {
      cluster.call((situation) => scaleWrites(situation, { name: 'web', instances }));
      await cluster.run(10_000);
    }
    assert.equal(web().state, 'healthy');
  });

  it('failures before and after a drain add up to a crash loop', async () => {
    await deploy({ drainDelay: 0 });
    await crash(2);
    await drain();
    assert.equal(web().state, 'healthy');
    await crash(1);
    assert.deepEqual(problems(), [
      'crash-loop: 1 instance is ready again, but had failed 3 times in a row: It ended',
    ]);
  });

  it('a crash loop is handed to only one replacement, also if they are placed one by one', async () => {
    cluster = new ModelCluster(1, 1);
    await deploy({ instances: 2, cpus: 3, maxUnavailable: 0 });
    cluster.end(cluster.live()[0]!, 'TASK_FAILED');
    await cluster.until(() => web().restarts === 1 && web().ready === 2);
    cluster.changeAgent('a0', { mode: 'draining' });
    for (const id of ['a1', 'a2']) {
      cluster.addAgent(id);
      cluster.changeAgent(id, { resources: parseResources('cpus:4;mem:1024;ports:[31000-31099]') });
      await cluster.until(() => web().instances.some((one) => one.agent_id === id && one.ready));
    }
    const moved = web().instances.filter(({ agent_id }) => agent_id !== 'a0');
    assert.deepEqual(new Set(moved.map((one) => one.failures_in_a_row)), new Set([0, 1]));
  });

  it('the errors of a program with a terminal are looked for in stdout', async () => {
    const more = { image: `app@sha256:${'0'.repeat(64)}`, tty: true };
    await deploy(more);
    for (let restarts = 1; restarts <= 3; restarts++) {
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.until(() => web().restarts === restarts && web().ready === 1);
    }
    const command = `tepui logs ${web().last_failure!.task_id}`;
    assert.equal(findings()[0]!.command, command);
    const spec = parseSpec({ ...WEB, ...more }) as ServiceSpec;
    assert.equal(
      failureLines({ ...camel(web()), spec }, cluster.time.wallMs()).at(-1),
      `  Its output: ${command}`,
    );
  });

  it('an update that waits for a port of its own old instances says what to lower', async () => {
    const fixed = { instances: 3, ports: [{ name: 'http', hostPort: 31_050 }] };
    await deploy(fixed);
    cluster.apply({ ...WEB, ...fixed, env: { A: 'b' } });
    await cluster.run(1000);
    assert.match(web().waiting[1]?.reason ?? '', /old instances keep port 31050.*update\.minHealthy/);
    await deploy({ ...fixed, env: { A: 'b' }, update: { minHealthy: 0.5 } });
    assert.deepEqual(web().waiting, []);
  });

  it('an instance that its agent restarts in place is not ready while its process is down', async () => {
    await deploy();
    const restarts = {
      count: 1,
      down: true,
      message: 'Command exited with status 3',
      dueMs: cluster.time.wallMs() + 8000,
    };
    cluster.update(cluster.live()[0]!, { restarts });
    const [instance] = web().instances;
    assert.equal(web().backoff_until_ms, cluster.time.wallMs() + 8000);
    assert.deepEqual([instance!.state, instance!.ready, instance!.restarts], ['restarting', false, 1]);
    assert.deepEqual([web().state, web().running, codes()], ['degraded', 0, ['critical service-degraded']]);
  });

  it('the instances of an agent that is disconnected or silent are unknown, and keep their traffic', async () => {
    await deploy({ instances: 3, constraints: ['hostname UNIQUE'] });
    cluster.changeAgent('a0', { status: 'disconnected' });
    const { state, ready, running, unknown, instances } = serviceView(
      cluster.truth,
      'web',
      new Set(['a1']),
    )!.status;
    assert.deepEqual([state, ready, running, unknown], ['unknown', 1, 1, 2]);
    assert.ok(instances.every((one) => one.ready));
    assert.deepEqual(codes(), ['warning service-degraded']);
  });

  it('unreachable instances are named with their agents, and with the remedy for their kind', async () => {
    await deploy({ instances: 3, constraints: ['hostname UNIQUE'], volumes: [{ path: 'data', size: 5 }] });
    for (const id of ['a0', 'a1']) cluster.setReachable(id, false);
    await cluster.run(1000);
    assert.match(
      problems().join(),
      /^unreachable: 2 instances are unreachable, on agents a[01].test, a[01].test$/,
    );
    assert.deepEqual(codes(), ['warning service-degraded']);
    assert.match(findings()[0]!.remedy, /^Start agent a[01].test again.*copy or backup/);
  });

  it('a service without a ready instance is down for people, and degraded in the API', async () => {
    await deploy({ instances: 2, constraints: ['hostname UNIQUE'], volumes: [{ path: 'data', size: 5 }] });
    const shown: string[][] = [];
    for (const { agent_id: agentId } of web().instances) {
      cluster.setReachable(agentId, false);
      const row = servicesTable([{ ...camel(web()), spec: null }], 0).split('\n')[1]!;
      shown.push([web().state, row.split(/ +/)[1]!, findings()[0]!.summary]);
    }
    assert.deepEqual(shown, [
      ['degraded', 'degraded', 'Service web is degraded'],
      ['degraded', 'down', 'Service web is down'],
    ]);
  });

  it('an image that cannot be pulled is blamed on its registry, also after a rollback', async () => {
    const failPull = async (more: Partial<ServiceInput>): Promise<void> => {
      cluster.apply({ ...WEB, ...more, env: { FAULT: 'sick' }, update: { maxFailures: 1 } });
      const sick = () => cluster.live().find(({ env }) => env['FAULT'] === 'sick');
      await cluster.until(() => sick() !== undefined);
      cluster.update(sick()!, {
        state: 'TASK_FAILED',
        terminal: true,
        message: 'cannot pull r.test/web: connection refused',
      });
    };
    await failPull({});
    await cluster.until(() => web().state === 'failed');
    assert.match(findings()[0]!.remedy, /^Check that the registry is up.*`tepui services restart web`/);
    assert.doesNotMatch(JSON.stringify(web().problems), /corrected|tepui logs/);
    await deploy();
    await failPull({ mem: 64 });
    await cluster.until(() => web().version === 4 && web().state === 'healthy');
    assert.match(findings()[0]!.remedy, /^Check that the registry is up.*apply the spec again/);
  });

  it('a deployment that fails for lack of an agent is not blamed on its spec alone', async () => {
    cluster.apply({ ...WEB, instances: 4, constraints: ['hostname UNIQUE'], update: { deadline: 20 } });
    await cluster.until(() => web().state === 'failed');
    assert.match(findings()[0]!.remedy, /^Provide what the instances wait for/);
  });

  it('a version is watched, then good; one that was rolled back has failed, and one under way is unproven', async () => {
    cluster.apply(WEB);
    await cluster.healthy('web');
    assert.deepEqual([web().watched, verdicts()], [true, ['watched']]);
    await cluster.until(() => !web().watched);
    cluster.apply({ ...WEB, env: { FAULT: 'crash' } });
    assert.deepEqual(verdicts(), ['unproven', 'good']);
    await cluster.until(() => web().version === 3 && web().state === 'healthy');
    assert.deepEqual(verdicts(), ['good', 'failed', 'good']);
    assert.ok(web().last_failure!.version_ms < web().version_ms);
    assert.deepEqual(
      findings().map(({ summary }) => summary),
      ['Version 2 of service web failed, and was rolled back'],
    );
  });

  for (const instances of [1, 2])
    it(`applying the restored spec with a count of ${instances} ends the finding of a rollback`, async () => {
      await deploy();
      cluster.apply({ ...WEB, env: { FAULT: 'crash' } });
      await cluster.until(() => web().version === 3 && web().state === 'healthy');
      assert.deepEqual(codes(), ['warning deployment-failed']);
      await deploy({ instances });
      assert.deepEqual([codes(), web().version, web().deployment!.rollback_of], [[], 3, 0]);
    });

  it('a deployment that completed without an instance stops saying so once that is back', async () => {
    const spec = { instances: 3, constraints: ['hostname UNIQUE'] };
    await deploy(spec);
    cluster.setReachable('a0', false);
    cluster.apply({ ...WEB, ...spec, mem: 64, update: { minHealthy: 0.3 } });
    await cluster.until(() => web().deployment!.state === 'complete');
    assert.match(web().deployment!.message, /waits for an agent/);
    cluster.setReachable('a0', true);
    await cluster.healthy('web');
    assert.equal(web().deployment!.message, '');
  });

  it('a first deployment that fails is a critical finding', async () => {
    cluster.apply({ ...WEB, env: { FAULT: 'crash' } });
    await cluster.until(() => web().state === 'failed');
    assert.deepEqual(codes(), ['critical deployment-failed']);
  });

  it('a deployment that waits for capacity is stuck after a minute', async () => {
    cluster.apply({ ...WEB, instances: 4, constraints: ['hostname UNIQUE'] });
    await cluster.run(30_000);
    assert.deepEqual(codes(), []);
    await cluster.run(40_000);
    assert.deepEqual(codes(), ['warning deployment-stuck']);
    assert.match(findings()[0]!.evidence.join('\n'), /^3 of 4 ready\nno progress for .*\nwaiting: /);
  });

  it('a removal says which agent it waits for', async () => {
    await deploy();
    const [task] = cluster.live();
    cluster.changeAgent(task!.facts.agentId, { status: 'disconnected' });
    task!.hidden = task!.facts;
    cluster.call((situation) => deleteWrites(situation, { name: 'web', delete_volumes: false }));
    await cluster.run(61_000);
    assert.match(
      problems().join(),
      /^unknown: 1 instance is to be stopped, but the leader does not hear from agent a/,
    );
    assert.equal(findings()[0]!.summary, 'The removal of service web is stuck');
  });

  it('a drain that waits for a replacement says why that is not placed', async () => {
    await deploy({ instances: 3, constraints: ['hostname UNIQUE'], maxUnavailable: 0 });
    cluster.changeAgent('a0', { mode: 'draining' });
    await cluster.run(10_000);
    const [problem] = web().problems;
    assert.deepEqual([problem!.kind, problem!.agent_id], ['drain', 'a0']);
    assert.ok(
      problem!.message.endsWith(`the replacement waits: ${web().waiting[0]!.reason}`),
      problem!.message,
    );
  });

  it('a restart that would start tasks without their secret is refused', async () => {
    await deploy({ secrets: { KEY: 'key' } });
    const restart = (): void => cluster.call((situation) => restartWrites(situation, { name: 'web' }));
    assert.throws(restart, { message: /secrets.KEY: there is no secret key,/ });
    cluster.secrets.add('key');
    restart();
    assert.equal(web().version, 2);
  });
});

describe('a crashed instance whose successor fits nowhere', () => {
  it('shows what it waits for, and not its last failure', async () => {
    const cluster = new ModelCluster(1, 1);
    const cause = (): string => cluster.service('web').problems[0]?.message ?? '';
    cluster.apply({ name: 'web', command: 'serve', cpus: 1 });
    await cluster.healthy('web');
    await cluster.run(900_000);
    const [task] = cluster.live();
    cluster.end(task!, 'TASK_FAILED');
    cluster.changeAgent(task!.facts.agentId, { resources: parseResources('cpus:0.5;mem:8192;disk:1000') });
    await cluster.run(60_000);
    assert.match(cause(), /^1 instance failed, and now waits: .*not enough cpus/);
  });
});
