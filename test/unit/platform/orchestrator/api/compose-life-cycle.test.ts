import assert from 'node:assert/strict';
import { must } from '../../../../../lib/base/primitives/index.js';
import { shownServiceState } from '../../../../../lib/workloads/display/index.js';
import { restartWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { planStart, planStop } from '../../../../../lib/platform/orchestrator/api/stop-start.js';
import { StandbyImageFeed, type OrchestratorView } from '../../../../../lib/platform/orchestrator/index.js';
import { STANDBY_IMAGES } from '../../../../../lib/protocol/wire/index.js';
import { loadProjectText } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { composeSpecs } from '../../../../../lib/workloads/spec-files/read/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const SICK = 'environment: {FAULT: sick}, healthcheck: {test: check}';
const HEALTHY = '{condition: service_healthy}';

describe('the services of a Compose project', () => {
  let cluster: ModelCluster;
  beforeEach(() => {
    cluster = new ModelCluster(1, 2);
  });

  /** By name: the keys besides `image`. */
  async function up(services: Record<string, string>): Promise<void> {
    const lines = Object.entries(services).map(([name, keys]) => `  ${name}: {image: app, ${keys}}\n`);
    const text = `name: p\nvolumes: {data: {}}\nservices:\n${lines.join('')}`;
    cluster.apply(
      ...composeSpecs(loadProjectText('f', text), {}).loaded.map(({ spec }) => spec as ServiceInput),
    );
    await cluster.run(20_000);
  }

  const launched = (name: string): ModelTask[] =>
    [...cluster.tasks.values()].filter(({ info }) => info.name.startsWith(`p/${name}`));
  const live = (name: string): ModelTask[] => launched(name).filter(({ facts }) => !facts.terminal);

  async function finish(name: string): Promise<void> {
    cluster.end(live(name)[0]!, 'TASK_FINISHED');
    await cluster.run(20_000);
  }

  async function restart(name: string): Promise<void> {
    cluster.call((situation) => restartWrites(situation, { name: `p/${name}` }));
    await cluster.run(60_000);
  }

  for (const [policy, isFinal] of [
    ['', true],
    ['restart: on-failure', true],
    ['deploy: {restart_policy: {condition: on-failure}}', true],
    ['restart: always', false],
    ['restart: unless-stopped', false],
  ] as const)
    it(`${isFinal ? 'stay ended' : 'start again'} after exit status 0 with ${policy || 'no policy'}`, async () => {
      await up({ work: policy });
      assert.equal(live('work')[0]!.info.launch?.restart?.may_finish, isFinal);
      await finish('work');
      cluster.failOver();
      await up({ work: policy });
      assert.equal(launched('work').length, isFinal ? 1 : 2);
      assert.equal(shownServiceState(cluster.service('p/work')), isFinal ? 'finished' : 'healthy');
    });

  const WEB = 'ports: ["8080:80"]';

  /** The end of a task whose process has failed after this many restarts in place. */
  async function exit(name: string, restarts = 0): Promise<void> {
    const task = live(name)[0]!;
    cluster.update(task, {
      exit: { code: 1 },
      reason: 'REASON_COMMAND_EXECUTOR_FAILED',
      ...(restarts > 0 && { restarts: { count: restarts, down: false, message: 'It ended' } }),
    });
    cluster.end(task, 'TASK_FAILED');
    await cluster.run(600_000);
  }

  for (const [policy, limit] of [
    ['restart: "no"', 0],
    ['deploy: {restart_policy: {condition: none}}', 0],
    ['restart: on-failure:2', 2],
    ['deploy: {restart_policy: {max_attempts: 1}}', 1],
  ] as const)
    it(`stay down after their last failure with ${policy}, until somebody restarts them`, async () => {
      await up({ web: `${WEB}, ${policy}` });
      await cluster.run(120_000);
      assert.equal(live('web')[0]!.info.launch?.restart?.max_restarts, limit);
      await exit('web', limit);
      cluster.failOver();
      await up({ web: `${WEB}, ${policy}` });
      const { problems, backoff_until_ms: backoffMs } = cluster.service('p/web');
      assert.deepEqual([launched('web').length, shownServiceState(cluster.service('p/web'))], [1, 'down']);
      assert.deepEqual([problems.map(({ kind }) => kind), backoffMs], [['exited'], 0]);
      await restart('web');
      assert.equal(live('web').length, 1);
    });

  const filesOf = (name: string): string[] =>
    live(name)
      .map(({ info, facts }) => `${facts.agentId} ${must(info.launch?.restart?.files_id, 'files')}`)
      .sort();

  for (const scale of [1, 3])
    it(`keep the files and hosts of ${scale} through a reboot, a restart, and a stop`, async () => {
      await up({ app: `scale: ${scale}` });
      const first = filesOf('app');
      assert.equal(new Set(first).size, scale);
      cluster.apply({ name: 'load', command: 'x', instances: 3, constraints: ['hostname IS a0.test'] });
      for (const task of live('app')) {
        cluster.update(task, { reason: 'REASON_AGENT_RESTARTED' });
        cluster.end(task, 'TASK_FAILED');
      }
      await cluster.run(20_000);
      assert.deepEqual(filesOf('app'), first);
      await restart('app');
      assert.deepEqual(filesOf('app'), first);
      for (const plan of [planStop, planStart]) {
        cluster.call((situation) => plan(situation, { names: ['p/app'] }).writes);
        await cluster.run(20_000);
        cluster.failOver();
      }
      assert.deepEqual([filesOf('app'), launched('app').length], [first, 4 * scale]);
    });

  it('get new files after a change, a full disk, and a time on another host', async () => {
    const seen = new Set<string>();
    const note = (): void => void seen.add(filesOf('app')[0]!);
    for (const version of [1, 2, 1]) await up({ app: `environment: {V: "${version}"}` }).then(note);
    cluster.update(live('app')[0]!, { reason: 'REASON_CONTAINER_LIMITATION_DISK' });
    cluster.end(live('app')[0]!, 'TASK_FAILED');
    await cluster.run(20_000).then(note);
    for (let move = 0; move < 2; move++) {
      const { agentId } = live('app')[0]!.facts;
      cluster.changeAgent(agentId, { mode: 'draining' });
      await cluster.run(60_000).then(note);
      cluster.changeAgent(agentId, { mode: 'active' });
    }
    assert.equal(seen.size, 6);
  });

  it('have their agent keep their files while they run or are stopped, and not once they have moved', async () => {
    const listed = async (agentId: string): Promise<number> => {
      const view = { world: () => cluster.truth, listen: () => {} } as unknown as OrchestratorView;
      return STANDBY_IMAGES.decode(await new StandbyImageFeed(view).listAfter(agentId, '?')).kept_files
        .length;
    };
    await up({ app: '' });
    const { agentId } = live('app')[0]!.facts;
    const counts = [await listed(agentId)];
    for (const plan of [planStop, planStart]) {
      cluster.call((situation) => plan(situation, { names: ['p/app'] }).writes);
      await cluster.run(20_000);
      counts.push(await listed(agentId));
    }
    cluster.changeAgent(agentId, { mode: 'draining' });
    await cluster.run(60_000);
    assert.deepEqual([...counts, await listed(agentId)], [1, 1, 1, 0]);
  });

  it('leave their files behind on an agent that can no longer start them', async () => {
    await up({ app: SICK });
    const { agentId } = live('app')[0]!.facts;
    for (let launch = 0; launch < 2 && live('app')[0]!.facts.agentId === agentId; launch++) {
      cluster.end(live('app')[0]!, 'TASK_FAILED');
      await cluster.run(20_000);
    }
    assert.notEqual(live('app')[0]!.facts.agentId, agentId);
  });

  it('keep their files when they finish and are restarted', async () => {
    await up({ work: '' });
    const first = filesOf('work');
    await finish('work');
    await restart('work');
    assert.deepEqual(filesOf('work'), first);
  });

  it('get their files back when an update is rolled back', async () => {
    await up({ app: '' });
    const first = filesOf('app');
    await up({ app: 'environment: {FAULT: crash}' });
    await cluster.healthy('p/app');
    assert.deepEqual(filesOf('app'), first);
  });

  it('fail their deployment at the first failure with restart: "no"', async () => {
    await up({ web: `${WEB}, restart: "no", environment: {FAULT: sick}` });
    await exit('web');
    assert.match(cluster.service('p/web').deployment!.message, /^1 new instance failed/);
    assert.equal(launched('web').length, 1);
  });

  it('start again despite restart: "no" if the container never started, or was lost with its host', async () => {
    await up({ web: `${WEB}, restart: "no"` });
    for (const reason of ['REASON_CONTAINER_LAUNCH_FAILED', 'REASON_AGENT_RESTARTED'] as const) {
      cluster.update(live('web')[0]!, { reason });
      cluster.end(live('web')[0]!, 'TASK_FAILED');
      await cluster.run(20_000);
      assert.equal(live('web').length, 1, reason);
    }
  });

  it('leave a draining agent although another replica has failed for good', async () => {
    await up({ web: `${WEB}, restart: "no", scale: 2` });
    await cluster.run(120_000);
    await exit('web');
    const { agentId } = live('web')[0]!.facts;
    cluster.changeAgent(agentId, { mode: 'draining' });
    await cluster.run(60_000);
    assert.deepEqual(
      live('web').map(({ facts }) => facts.agentId === agentId),
      [false],
    );
  });

  it('keep their container through a crash loop, which fails their deployment', async () => {
    await up({ app: SICK });
    const task = live('app')[0]!;
    for (let count = 1; count <= 6; count++) {
      cluster.update(task, { restarts: { count, down: true, message: 'It ended' } });
      await cluster.run(5_000);
    }
    assert.deepEqual([live('app'), task.info.launch?.restart?.keep_files], [[task], true]);
    assert.equal(cluster.service('p/app').state, 'failed');
  });

  for (const [keys, most] of [
    ['restart: always', 1],
    [WEB, 1],
    ['deploy: {update_config: {order: start-first}}', 2],
  ] as const)
    it(`have at most ${most} at once in an update and a drain with ${keys}`, async () => {
      let seen = 0;
      cluster.observers.push(() => (seen = Math.max(seen, live('app').length)));
      for (const version of [1, 2]) await up({ app: `${keys}, environment: {V: "${version}"}` });
      cluster.changeAgent(live('app')[0]!.facts.agentId, { mode: 'draining' });
      await cluster.run(60_000);
      assert.deepEqual([seen, launched('app').length, live('app').length], [most, 3, 1]);
    });

  it('get another container when their host is lost, and have only one once it is back', async () => {
    await up({ app: '' });
    const { agentId } = live('app')[0]!.facts;
    cluster.setReachable(agentId, false);
    await cluster.until(() => launched('app').length === 2);
    cluster.setReachable(agentId, true);
    await cluster.run(60_000);
    assert.deepEqual([live('app').length, cluster.service('p/app').state], [1, 'healthy']);
  });

  it('keep running through an update that no agent can run', async () => {
    await up({ app: '' });
    const before = live('app');
    await up({ app: 'deploy: {placement: {constraints: ["node.hostname == absent"]}}' });
    assert.match(cluster.service('p/app').waiting[0]!.reason, /no active agent has/);
    await cluster.healthy('p/app');
    assert.deepEqual(live('app'), before);
  });

  it('start again when they are scaled after their last failure', async () => {
    await up({ web: `${WEB}, restart: "no"` });
    await cluster.run(120_000);
    await exit('web');
    await up({ web: `${WEB}, restart: "no", scale: 2` });
    assert.equal(live('web').length, 2);
  });

  it('stop if their agent restarts them beyond a limit that is newer than their task', async () => {
    await up({ web: WEB });
    await up({ web: `${WEB}, restart: "no"` });
    cluster.update(live('web')[0]!, { restarts: { count: 1, down: false, message: 'It ended' } });
    await cluster.run(600_000);
    assert.deepEqual([launched('web').length, live('web').length], [1, 0]);
  });

  it('finish one replica at a time, and run again after a restart', async () => {
    await up({ work: 'scale: 2' });
    await finish('work');
    assert.deepEqual([live('work').length, cluster.service('p/work').state], [1, 'healthy']);
    await finish('work');
    await restart('work');
    assert.deepEqual([launched('work').length, live('work').length], [4, 2]);
  });

  it('do not finish by exiting with 0 when they are killed', async () => {
    await up({ web: '' });
    cluster.kill(live('web')[0]!.facts.id);
    await finish('web');
    assert.equal(live('web').length, 1);
  });

  it('do not repeat finished work while its next version waits, or after that has failed', async () => {
    await up({ work: 'environment: {V: "1"}' });
    await finish('work');
    await up({ db: SICK, work: `depends_on: {db: ${HEALTHY}}` });
    await up({ work: 'environment: {FAULT: crash}' });
    assert.equal(cluster.service('p/work').state, 'failed');
    assert.equal(launched('work').filter(({ env }) => env['V'] === '1').length, 1);
  });

  it('wait for the start of a plain dependency, also after a stop, and for health only if they ask', async () => {
    await up({
      api: SICK,
      seed: 'depends_on: [api]',
      once: 'depends_on: [api], x-tepui: {kind: job}',
      web: `depends_on: {api: ${HEALTHY}}`,
    });
    assert.deepEqual(
      ['seed', 'once', 'web'].map((name) => live(name).length),
      [1, 1, 0],
    );
    for (const plan of [planStop, planStart]) {
      cluster.call((situation) => plan(situation, { names: ['p/api', 'p/seed', 'p/web'] }).writes);
      await cluster.run(20_000);
    }
    assert.deepEqual([launched('seed').length, live('seed').length], [2, 1]);
  });

  it('start when a failed dependency recovers, along a chain', async () => {
    await up({ db: SICK, app: `depends_on: {db: ${HEALTHY}}`, proxy: 'depends_on: [app]' });
    await cluster.until(() => cluster.service('p/proxy').state === 'failed');
    cluster.failOver();
    await cluster.run(5_000);
    cluster.update(live('db')[0]!, { healthy: true });
    await cluster.healthy('p/proxy');
    assert.equal(live('app').length, 1);
  });

  it('have at least their start_period to become healthy', async () => {
    await up({ app: SICK.replace('check}', 'check, start_period: 20m}') });
    await cluster.run(1_200_000);
    assert.equal(cluster.service('p/app').state, 'deploying');
  });

  for (const [asks, runs] of [
    ['', 1],
    [', deploy: {update_config: {failure_action: rollback}}', 2],
  ] as const)
    it(`${asks ? 'go back on request' : 'do not go back'} to data that a failed version has written`, async () => {
      const keys = `volumes: ["data:/data"]${asks}`;
      await up({ app: `environment: {V: "1"}, ${keys}` });
      await up({ app: `environment: {FAULT: crash}, ${keys}` });
      await up({ db: SICK, app: `depends_on: {db: ${HEALTHY}}, ${keys}` });
      assert.equal(launched('app').filter(({ env }) => env['V'] === '1').length, runs);
    });

  it('keep running if a new constraint rules out the host of their volume', async () => {
    await up({ app: 'volumes: ["data:/data"]' });
    const [first] = live('app');
    await up({
      app: `volumes: ["data:/data"], deploy: {placement: {constraints: ["node.hostname != ${first!.facts.agentId}.test"]}}`,
    });
    assert.deepEqual(live('app'), [first]);
    assert.match(cluster.service('p/app').waiting[0]!.reason, /tepui volumes move/);
  });

  it('keep their distinct host names through a crash and a restart', async () => {
    await up({ queue: 'scale: 3' });
    const names = () => new Set(live('queue').map(({ info }) => info.container?.hostname));
    const first = names();
    assert.equal(first.size, 3);
    cluster.end(live('queue')[1]!, 'TASK_FAILED');
    await cluster.run(20_000);
    assert.deepEqual(names(), first);
    await restart('queue');
    assert.deepEqual([names(), launched('queue').length], [first, 7]);
  });
});
