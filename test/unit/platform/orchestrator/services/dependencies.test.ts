import assert from 'node:assert/strict';
import { FULL_ACCESS, type Access } from '../../../../../lib/protocol/auth/index.js';
import { TepuiError, between } from '../../../../../lib/base/primitives/index.js';
import {
  planApply,
  type ApplyInput,
  type ApplyContext,
} from '../../../../../lib/platform/orchestrator/api/apply.js';
import {
  promoteWrites,
  restartWrites,
  scaleWrites,
  undoWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import { planStart, planStop } from '../../../../../lib/platform/orchestrator/api/stop-start.js';
import { markSucceeded } from '../../../../../lib/platform/orchestrator/jobs/commands.js';
import { JobDraft } from '../../../../../lib/platform/orchestrator/jobs/draft.js';
import { desiredOf, runsOf } from '../../../../../lib/platform/orchestrator/jobs/records.js';
import { JobView } from '../../../../../lib/platform/orchestrator/jobs/views.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const name = 'web';

const service = (called: string, more: object = {}): object => ({
  name: called,
  command: 'serve',
  ports: ['http'],
  health: '/',
  ...more,
});
const web = (code: number, more: object = {}): object =>
  service(name, { instances: 2, env: { CODE: String(code) }, dependsOn: ['job:migrate'], ...more });
const migrate = (code: number, more: object = {}): object => ({
  kind: 'job',
  name: 'migrate',
  command: 'migrate',
  env: { CODE: String(code) },
  ...more,
});
const CRASH = { env: { FAULT: 'crash' } };

describe('the dependencies of a service', () => {
  let cluster: ModelCluster;
  beforeEach(() => (cluster = new ModelCluster(1, 2)));

  function apply(
    inputs: readonly object[],
    more: Partial<ApplyInput> = {},
    caller: Partial<ApplyContext> = {},
  ): api.SpecChange[] {
    const specs = inputs.map((input) => ({ spec: parseSpec(input) }));
    let changes: api.SpecChange[] = [];
    cluster.call((situation) => {
      const application = { specs, remove: [], prune: false, manager: '', ...more };
      const planned = planApply({ ...situation, ...caller }, application);
      changes = planned.map(({ change }) => change);
      return planned.flatMap(({ writes }) => writes);
    });
    return changes;
  }

  const isJob = ({ env }: ModelTask): boolean => env['TEPUI_JOB'] !== undefined;
  const started = (): ModelTask[] => [...cluster.tasks.values()];
  /** The code of the job in each of its tasks so far. */
  const migrations = (): number[] =>
    started()
      .filter(isJob)
      .map(({ env }) => Number(env['CODE']));
  /** The code of each instance of `web` that runs. */
  const running = (): number[] =>
    cluster.live().flatMap(({ env }) => (env['TEPUI_SERVICE'] === name ? Number(env['CODE']) : []));
  const deployment = (of = name): api.DeploymentStatus => cluster.service(of).deployment!;
  const fails = (of = name): Promise<void> => cluster.until(() => deployment(of).state === 'failed');
  const restart = (): void => cluster.call((situation) => restartWrites(situation, { name }));
  const undo = (version = 0): void =>
    cluster.call((situation) => undoWrites(situation, { name, version, abandon_volumes: false }));

  /** Lets the job run for a while, in which no new instance may start, and ends it. */
  async function migration(state: 'TASK_FINISHED' | 'TASK_FAILED' = 'TASK_FINISHED'): Promise<void> {
    await cluster.until(() => cluster.live().some(isJob));
    const { size } = cluster.tasks;
    await cluster.run(5_000);
    assert.equal(cluster.tasks.size, size);
    cluster.end(cluster.live().find(isJob)!, state);
  }

  async function deployed(code: number, more: object = {}): Promise<void> {
    apply([migrate(code), web(code, more)]);
    await migration();
    await cluster.healthy(name);
  }

  describe('when it is started with a version that was applied while it was stopped', () => {
    async function restarted(more: object): Promise<void> {
      await deployed(1, more);
      cluster.call((situation) => planStop(situation, { names: [name] }).writes);
      await cluster.until(() => running().length === 0);
      apply([migrate(2), web(2, more)]);
      await cluster.run(1000);
      cluster.call((situation) => planStart(situation, { names: [name] }).writes);
    }

    for (const more of [{}, { instances: 'per-agent' }, { volumes: [{ path: 'data', size: 10 }] }])
      it(`keep the old version from running during the job, with ${JSON.stringify(more)}`, async () => {
        await restarted(more);
        await migration();
        assert.deepEqual(running(), []);
        await cluster.until(() => running().join() === '2,2');
      });

    it('keep it from running also if a further version is applied during the job', async () => {
      await restarted({});
      await cluster.run(1000);
      apply([migrate(2), web(3)]);
      await cluster.run(5000);
      assert.deepEqual(running(), []);
    });

    it('start the old version if the job fails', async () => {
      await restarted({});
      await migration('TASK_FAILED');
      await fails();
      await cluster.until(() => running().join() === '1,1');
    });
  });

  describe('when they are many', () => {
    const names = Array.from({ length: 60 }, (_, i) => `d${i}`);
    /** Each waits for the one before it, and the first for the job. */
    const chain = names.map((one, i) =>
      service(one, { instances: 0, dependsOn: [names[i - 1] ?? 'job:migrate'] }),
    );

    it('do not each cause a write of its status', async () => {
      apply([migrate(1), ...chain, web(1, { dependsOn: names })]);
      const messages = new Set<string | undefined>();
      cluster.observers.push(() => messages.add(cluster.service(name).deployment?.message));
      await migration();
      await cluster.healthy(name);
      assert.ok(names.every((one) => deployment(one).state === 'complete'));
      assert.ok(messages.size < 20, [...messages].join('\n'));
    });

    it('fail it as soon as any of them fails', async () => {
      apply([migrate(1), ...chain, service('db', CRASH), web(1, { dependsOn: [...names, 'db'] })]);
      await fails('db');
      await cluster.run(1000);
      assert.match(deployment().message, /^its dependency db failed/);
    });
  });

  describe("and a job's own", () => {
    const SICK = { env: { FAULT: 'sick' }, update: { deadline: 100 } };
    const seed = (more: object): object => migrate(9, { name: 'seed', ...more });
    const outcomes = (job: string): unknown[] => runsOf(cluster.truth, job).map(({ outcome }) => outcome);

    it('a run waits until a service is deployed, and fails without a task if that fails', async () => {
      apply([service('db', SICK), migrate(1, { dependsOn: ['db'] })]);
      await cluster.run(50_000);
      assert.deepEqual([migrations(), outcomes('migrate')], [[], [null]]);
      await cluster.until(() => outcomes('migrate')[0] === 'failed');
      assert.equal(runsOf(cluster.truth, 'migrate')[0]!.message, 'its dependency db failed');
      apply([service('db'), migrate(2, { dependsOn: ['db'] })]);
      await cluster.until(() => migrations().length > 0);
      assert.deepEqual([migrations(), deployment('db').state], [[2], 'complete']);
    });

    it("a run waits for the run of another job's present spec, also if a deployment starts that late", async () => {
      const after = { dependsOn: ['job:migrate'] };
      await deployed(1);
      apply([service('db', SICK), migrate(2), web(2, { dependsOn: ['db', 'job:migrate'] }), seed(after)]);
      await cluster.run(50_000);
      assert.deepEqual(migrations(), [1]);
      apply([service('db')]);
      await migration();
      await cluster.until(() => migrations().length === 3);
      assert.deepEqual(migrations(), [1, 2, 9]);
    });

    it('the services of one apply share a run, and the next apply has its own', async () => {
      const worker = service('worker', { dependsOn: ['db', 'job:migrate'] });
      apply([migrate(1), web(1), service('db', SICK), worker]);
      await cluster.until(() => cluster.live().some(isJob));
      cluster.end(cluster.live().find(isJob)!, 'TASK_FINISHED');
      await cluster.healthy(name);
      apply([service('db')]);
      await cluster.healthy('worker');
      assert.deepEqual(migrations(), [1]);
      apply([web(2)]);
      await migration();
      assert.deepEqual(migrations(), [1, 1]);
    });

    it('with oncePerService, each service of one apply has its own run', async () => {
      const worker = service('worker', { dependsOn: ['job:migrate'] });
      apply([migrate(1, { oncePerService: true }), web(1), worker]);
      await migration();
      await cluster.until(() => migrations().length === 2);
      const jobs = started().filter(isJob);
      assert.deepEqual(jobs.map(({ env }) => String(env['TEPUI_JOB_SERVICE'])).sort(), ['web', 'worker']);
    });

    it('an apply refuses a job that would run because it loses its schedule or parents', async () => {
      const triggers = { schedule: '0 2 1 1 *', parents: ['migrate'] };
      for (const [key, value] of Object.entries(triggers)) {
        apply([migrate(1, { manual: true }), seed({ [key]: value })]);
        for (const more of [{}, { paused: true }, { mem: 17 }])
          assert.throws(() => apply([seed(more)]), new RegExp(`job seed: ${key}: .*manual: true`));
        apply([seed({ manual: true })]);
      }
      await cluster.run(5_000);
      assert.deepEqual(migrations(), []);
    });

    it('a job may lose a schedule that has no repetitions, or one for which a deployment takes over', () => {
      apply([migrate(1, { schedule: '0 2 1 1 *' }), seed({ schedule: 'R0//P1D' })]);
      const changes = apply([migrate(1), web(1), seed({})]);
      assert.deepEqual(
        changes.map(({ runs }) => runs),
        [false, false, true],
      );
    });

    it('a job whose deployment has yet to start it is waiting', async () => {
      apply([service('db', SICK), migrate(1), web(1, { dependsOn: ['db', 'job:migrate'] })]);
      await cluster.run(5_000);
      assert.equal(
        new JobView(cluster.truth, desiredOf(cluster.truth, 'migrate')!).status(false).state,
        'waiting',
      );
    });

    it('an apply refuses a missing dependency, a cycle, and the removal of what a job needs', () => {
      const needy = migrate(1, { dependsOn: [name] });
      assert.throws(() => apply([needy]), /job migrate: dependsOn: there is no service web/);
      assert.throws(() => apply([needy, web(1)]), /job:migrate → web → job:migrate is a cycle/);
      apply([needy, service(name)]);
      const remove = [{ kind: 'service', name }];
      assert.throws(() => apply([], { remove }), /it needs service web, which would be deleted/);
    });
  });

  describe('on a job', () => {
    it('the job runs once before each version, with the spec that was applied together with it', async () => {
      await deployed(1);
      await deployed(2);
      apply([migrate(2), web(3)]);
      await migration();
      await cluster.healthy(name);
      assert.deepEqual(
        [migrations(), running()],
        [
          [1, 2, 2],
          [3, 3],
        ],
      );
      const { env } = started().findLast(isJob)!;
      assert.deepEqual([env['TEPUI_JOB_SERVICE'], env['TEPUI_JOB_SERVICE_VERSION']], ['web', '3']);
    });

    it('a scale, a crash, a policy, a restart, an undo, a rollback and an unchanged apply run no job', async () => {
      await deployed(1);
      await deployed(2);
      for (const change of [
        () => cluster.call((situation) => scaleWrites(situation, { name, instances: 3 })),
        () => cluster.end(cluster.live()[0]!, 'TASK_FAILED'),
        () => apply([migrate(2), web(2, { priority: 5 })]),
        () => apply([migrate(2), web(2, { priority: 5 })]),
        restart,
        () => undo(1),
      ]) {
        change();
        await cluster.run(1_000);
        await cluster.healthy(name);
      }
      assert.deepEqual(
        [migrations(), running()],
        [
          [1, 2],
          [1, 1],
        ],
      );
      apply([migrate(3), web(3, CRASH)]);
      await migration();
      await cluster.until(() => deployment().rollback_of > 0 && deployment().state === 'complete');
      assert.deepEqual(
        [migrations(), running()],
        [
          [1, 2, 3],
          [1, 1],
        ],
      );
    });

    it('it runs once for each version, wherever leaders die', async () => {
      for (let seed = 1; seed <= 8; seed++) {
        cluster = new ModelCluster(seed, 2);
        for (const code of [1, 2]) {
          apply([migrate(code), web(code)]);
          for (let i = 0; i < 12; i++) {
            await cluster.run(between(cluster.random, 1, 300));
            cluster.failOver();
          }
          await migration();
          cluster.failOver();
          await cluster.healthy(name);
        }
        assert.deepEqual(migrations(), [1, 2], `seed ${seed}`);
      }
    });

    it('services come first, and then the jobs in their order', async () => {
      const seed = migrate(7, { name: 'seed' });
      apply([seed, migrate(1), web(1, { dependsOn: ['job:migrate', 'job:seed', 'db'] }), service('db')]);
      await cluster.until(() => migrations().length > 0);
      assert.equal(cluster.service('db').state, 'healthy');
      await migration();
      await migration();
      await cluster.healthy(name);
      assert.deepEqual(migrations(), [1, 7]);
    });

    for (const [kind, more] of [
      ['stateless', {}],
      ['stateful', { volumes: [{ path: 'data', size: 1 }] }],
      ['per-agent', { instances: 'per-agent' }],
    ] as const) {
      it(`a failed job fails the deployment of a ${kind} service, whose old version goes on until an apply retries`, async () => {
        apply([migrate(1), web(1, more)]);
        await migration('TASK_FAILED');
        await fails();
        await cluster.run(60_000);
        assert.deepEqual(running(), []);
        await deployed(1, more);
        apply([migrate(2), web(2, more)]);
        await migration('TASK_FAILED');
        await fails();
        assert.match(
          deployment().message,
          /^run 3 of job migrate failed: It ended; .*apply the service again/,
        );
        cluster.end(cluster.live()[0]!, 'TASK_FAILED');
        await cluster.run(60_000);
        assert.deepEqual([deployment().state, running()], ['failed', [1, 1]]);
        await deployed(2, more);
        assert.deepEqual([migrations(), running(), deployment().version], [[1, 1, 2, 2], [2, 2], 2]);
      });
    }

    it('after a failed job, neither a scale, a policy, a restart nor an undo starts the version without it', async () => {
      await deployed(1);
      apply([migrate(2), web(2)]);
      await migration('TASK_FAILED');
      await fails();
      cluster.call((situation) => scaleWrites(situation, { name, instances: 3 }));
      await cluster.until(() => running().length === 3);
      for (const change of [() => apply([web(2, { instances: 3, priority: 1 })]), restart, () => undo(2)]) {
        change();
        await migration('TASK_FAILED');
        await fails();
      }
      undo();
      await cluster.healthy(name);
      assert.deepEqual(
        [migrations(), running()],
        [
          [1, 2, 2, 2, 2],
          [1, 1, 1],
        ],
      );
    });

    it('a retry takes the result of a later run by hand, and repeats no job that succeeded', async () => {
      const specs = [
        migrate(7, { name: 'first' }),
        migrate(1),
        web(1, { dependsOn: ['job:first', 'job:migrate'] }),
      ];
      apply(specs);
      await migration();
      await migration('TASK_FAILED');
      await fails();
      cluster.call(({ world, nowMs }) => {
        const draft = new JobDraft(world, desiredOf(world, 'migrate')!, nowMs);
        markSucceeded(draft);
        return draft.writes();
      });
      assert.deepEqual(
        apply(specs).map(({ retries }) => retries),
        [false, false, true],
      );
      await cluster.healthy(name);
      assert.deepEqual(migrations(), [7, 1]);
    });

    it('a one-off job that changes without its service runs by itself', async () => {
      await deployed(1);
      assert.equal(apply([migrate(2), web(1)])[0]!.runs, true);
      await migration();
      assert.deepEqual(migrations(), [1, 2]);
    });

    it('a newer version lets a running job finish, and withdraws one that has not started', async () => {
      apply([migrate(1), web(1)]);
      await cluster.until(() => migrations().length === 1);
      await cluster.run(1_000);
      apply([migrate(2), web(2)]);
      await cluster.run(1_000);
      apply([migrate(3), web(3)]);
      await migration();
      await migration();
      await cluster.healthy(name);
      const outcomes = runsOf(cluster.truth, 'migrate').map(({ outcome }) => outcome);
      assert.deepEqual(
        [migrations(), outcomes],
        [
          [1, 3],
          ['succeeded', 'stopped', 'succeeded'],
        ],
      );
    });

    it('a job that finds no agent fails the deployment at its deadline, and a long one does not', async () => {
      const patient = { update: { deadline: 30 } };
      apply([migrate(1, { constraints: ['rack IS moon'] }), web(1, patient)]);
      await cluster.run(20_000);
      assert.match(deployment().message, /^waiting for run 1 of job migrate: .*rack IS moon/);
      await fails();
      assert.match(deployment().message, /could not start a task for 30 s: .*rack IS moon/);
      apply([migrate(1), web(1, patient)]);
      await cluster.run(100_000);
      await migration();
      await cluster.healthy(name);
      assert.deepEqual(migrations(), [1]);
    });

    it('an apply is refused for a missing job, a job without its prefix, and a job in use', () => {
      assert.throws(() => apply([web(1)]), { message: /^service web: dependsOn: there is no job migrate;/ });
      assert.throws(() => apply([migrate(1), web(1, { dependsOn: ['migrate'] })]), {
        message: /there is no service migrate; .* write job:migrate$/,
      });
      apply([migrate(1), web(1)]);
      assert.throws(() => apply([], { remove: [{ kind: 'job', name: 'migrate' }] }), {
        message: /^service web: dependsOn: it needs job migrate, which would be deleted/,
      });
      assert.equal(apply([], { prune: true }).length, 2);
    });

    it('a job and a service may share a name', async () => {
      apply([migrate(1, { name }), web(1, { dependsOn: ['job:/web'] })]);
      await migration();
      await cluster.healthy(name);
    });

    describe('of another team', () => {
      const team = (own: string): Partial<ApplyContext> => {
        const allows: Access['allows'] = (action, target) =>
          !action.endsWith('.write') || target?.role === own;
        const check: Access['check'] = (action, target) => {
          if (!allows(action, target)) throw new TepuiError('PERMISSION_DENIED', `no ${action}`);
        };
        return { access: Object.assign(Object.create(FULL_ACCESS) as Access, { allows, check }) };
      };

      it('no apply, retry or restart runs it, although an admin has made the reference', async () => {
        const denied = { code: 'PERMISSION_DENIED', message: 'service web: dependsOn: no job.write' };
        apply([migrate(1, { role: 'b' }), web(1, { role: 'a' })]);
        await migration('TASK_FAILED');
        await fails();
        for (const code of [1, 2])
          assert.throws(() => apply([web(code, { role: 'a' })], {}, team('a')), denied);
        assert.throws(() => cluster.call((one) => restartWrites({ ...one, ...team('a') }, { name })), denied);
      });

      it('a job that has taken the name meanwhile is not run', async () => {
        const waiting = web(1, { role: 'a', dependsOn: ['db', 'job:migrate'] });
        apply([migrate(1, { role: 'b' }), waiting, service('db', { env: { FAULT: 'sick' } })]);
        apply([], { remove: [{ kind: 'job', name: 'migrate' }] }, team('b'));
        await cluster.run(1_000);
        apply([migrate(2, { role: 'c', manual: true }), service('db')]);
        await fails();
        assert.match(deployment().message, /^job migrate is not the job that the service was applied with/);
        assert.deepEqual(migrations(), []);
      });
    });
  });

  describe('on a service', () => {
    const dependant = (code: number): object => web(code, { dependsOn: ['db'] });

    it('a failed dependency fails the deployment, and an unchanged apply retries it after the repair', async () => {
      const last = service('last', { dependsOn: [name] });
      apply([service('db', CRASH), dependant(1), last]);
      await fails('last');
      assert.match(deployment().message, /^its dependency db failed; .* apply both again$/);
      await cluster.run(60_000);
      assert.deepEqual(running(), []);
      apply([service('db'), dependant(1), last]);
      assert.equal(deployment().state, 'running');
      await cluster.healthy('last');
      assert.deepEqual([running(), deployment().version], [[1, 1], 1]);
    });

    it('a dependency that is rolled back fails the version that waited for it, and no later one', async () => {
      apply([service('db'), dependant(1)]);
      await cluster.healthy(name);
      apply([service('db', CRASH), dependant(2)]);
      await cluster.until(() => deployment('db').rollback_of > 0 && deployment('db').state === 'complete');
      await cluster.run(10_000);
      assert.deepEqual([deployment().state, running()], ['failed', [1, 1]]);
      apply([dependant(3)]);
      await cluster.healthy(name);
    });

    it('a dependency that is removed fails the deployment', async () => {
      apply([service('db', { env: { FAULT: 'sick' } }), dependant(1)]);
      await cluster.run(1_000);
      const { key, value } = cluster.truth.record('service/db')!;
      cluster.call(() => [{ key, value: { ...value, deleted: true } }]);
      await fails();
      assert.match(deployment().message, /^its dependency db was removed/);
    });

    it('a deployment names the canary that it waits for, also through another dependency', async () => {
      const db = (code: string): object => service('db', { env: { code }, update: { strategy: 'canary' } });
      apply([db('1')]);
      await cluster.healthy('db');
      apply([db('2'), dependant(1), service('last', { dependsOn: [name] })]);
      await cluster.until(() => deployment('last').awaits_promotion_of === 'db');
      cluster.call((situation) => promoteWrites(situation, { name: 'db' }));
      await cluster.healthy('last');
    });
  });
});
