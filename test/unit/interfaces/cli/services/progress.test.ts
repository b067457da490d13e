import assert from 'node:assert/strict';
import { RunTracker } from '../../../../../lib/interfaces/cli/services/job-progress.js';
import {
  DeploymentTracker,
  endedBadly,
  summarizeFailures,
  type Awaited,
  type DeploymentProgress,
} from '../../../../../lib/interfaces/cli/services/progress.js';
import { camel } from '../../../../../lib/client/operator/camel.js';
import type { JobStatus, Service } from '../../../../../lib/client/index.js';
import { deleteWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { encodeRecord } from '../../../../../lib/platform/orchestrator/engine/records.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { JobRig } from '../../../platform/orchestrator/jobs/rig.js';
import { planStart, planStop } from '../../../../../lib/platform/orchestrator/api/stop-start.js';
import { ModelCluster } from '../../../platform/orchestrator/support/model-cluster.js';

const name = 'web';
const web = (more: Partial<ServiceInput> = {}): ServiceInput => ({
  name,
  command: 'serve',
  ports: ['http'],
  health: '/',
  ...more,
});
const SICK = { env: { FAULT: 'sick' } };

describe('following a deployment', () => {
  let cluster: ModelCluster;
  beforeEach(() => (cluster = new ModelCluster(1, 1)));

  /** Each call of the result looks at the service. */
  function follow(awaited: Omit<Awaited, 'name'>, applied = [name]): () => string {
    const tracker = new DeploymentTracker({ name, ...awaited }, new Set(applied));
    return () => {
      const exists = cluster.truth.record(`service/${name}`) !== null;
      const service: Service | undefined = exists
        ? { ...camel(cluster.service(name)), spec: null }
        : undefined;
      const progress = tracker.next(service, cluster.time.wallMs());
      return `${progress.outcome} ${Number(endedBadly(progress))}: ${progress.message}`;
    };
  }
  const remove = (): void =>
    cluster.call((situation) => deleteWrites(situation, { name, delete_volumes: false }));

  it("another apply's success is not that of the version which it superseded", async () => {
    cluster.apply(web(SICK));
    const [apply, status] = [follow({ version: 1 }), follow({ version: 1, orLater: true })];
    cluster.apply(web());
    await cluster.healthy(name);
    assert.match(apply(), /^superseded 1: version 1 was superseded by version 2/);
    assert.match(status(), /^complete 0: version 2 is deployed/);
  });

  it('a stop supersedes a deployment, and a start supersedes a stop', async () => {
    cluster.apply(web(SICK));
    await cluster.run(1_000);
    const [apply, stop] = [follow({ version: 1 }), follow({ version: 1 })];
    assert.match(apply(), /^pending/);
    cluster.call((situation) => planStop(situation, { names: [name] }).writes);
    assert.match(stop(), /^pending 0: stopping/);
    assert.match(apply(), /^superseded 1: it was stopped before version 1 was deployed/);
    cluster.call((situation) => planStart(situation, { names: [name] }).writes);
    assert.match(stop(), /^superseded 1: it was started again/);
  });

  it('stalls if a load balancer did not confirm the deployment that it waited for, but not an earlier one', async () => {
    cluster.apply(web());
    const [waiting, later] = [0, 1].map(() => new DeploymentTracker({ name, version: 1 }, new Set([name])));
    const service = (): Service => ({ ...camel(cluster.service(name)), spec: null });
    waiting!.next(service(), 0);
    await cluster.healthy(name);
    const unconfirmed = { ...service(), deployment: { ...service().deployment!, unconfirmedOn: 'edge' } };
    const outcomes = [waiting!, waiting!, later!, later!].map((one) => one.next(unconfirmed, 0).outcome);
    assert.deepEqual(outcomes, ['stalled', 'stalled', 'complete', 'complete']);
  });

  it('counts no instances for a volume', () => {
    cluster.apply({ name, shared: true, volumes: [{ path: 'data', size: 10 }] });
    assert.equal(follow({ version: 1 })(), 'pending 0: version 1');
  });

  it('sums up the failures among many services, and is silent about one service or none', () => {
    const ended = (...outcomes: DeploymentProgress['outcome'][]): string | null =>
      summarizeFailures(
        outcomes.map((outcome, i) => ({
          name: `s${i}`,
          outcome,
          version: 1,
          ready: 0,
          desired: 1,
          message: '',
        })),
      );
    assert.equal(ended('failed', 'complete', 'stalled'), '2 of 3 did not succeed: s0 (failed), s2 (stalled)');
    assert.match(ended(...Array<'failed'>(12).fill('failed'))!, /s9 \(failed\), and 2 more$/);
    assert.deepEqual([ended('failed'), ended('complete', 'removed')], [null, null]);
  });

  it('does not call instances without a check ready before they have stayed up', async () => {
    cluster.apply({ name, command: 'serve' });
    await cluster.until(() => cluster.service(name).ready === 1);
    assert.equal(follow({ version: 1 })(), 'pending 0: version 1, waiting for 1 instance to stay up');
  });

  it('says that an instance fails its health check', async () => {
    cluster.apply(web(SICK));
    await cluster.run(1_000);
    cluster.update(cluster.live()[0]!, { healthy: false });
    assert.match(follow({ version: 1 })(), /^pending 0: .* running; 1 instance fails its health check$/);
    cluster.update(cluster.live()[0]!, { message: 'The health check failed (3 in a row): it timed out' });
    assert.match(follow({ version: 1 })(), /fails its health check: it timed out$/);
  });

  it('a version that awaits promotion is pending while the leader hears none of its instances', async () => {
    cluster.apply(web());
    await cluster.healthy(name);
    cluster.apply(web({ command: 'serve more', update: { strategy: 'blue-green', autoPromote: false } }));
    await cluster.until(() => cluster.service(name).deployment?.state === 'awaiting-promotion');
    const service = { ...camel(cluster.service(name)), spec: null };
    const unheard = service.instances.map((one) => ({ ...one, state: 'unknown' }));
    const look = (seen: Service): string =>
      new DeploymentTracker({ name, version: 2 }, new Set()).next(seen, 0).outcome;
    assert.deepEqual(
      [look(service), look({ ...service, instances: unheard })],
      ['awaiting-promotion', 'pending'],
    );
  });

  it('a version that was seen complete stays so when another follows it', async () => {
    cluster.apply(web());
    const look = follow({ version: 1 });
    await cluster.healthy(name);
    look();
    cluster.apply(web(SICK));
    assert.match(look(), /^complete 0: version 1/);
  });

  it('a service that was removed and applied again between two looks is not taken for the first', async () => {
    cluster.apply(web(SICK));
    const look = follow({ version: 1 });
    look();
    remove();
    await cluster.until(() => cluster.truth.owners().length === 0);
    cluster.apply(web());
    await cluster.healthy(name);
    assert.equal(look(), 'failed 1: it was removed');
  });

  it('a removal counts the instances that it stops only if some run', () => {
    cluster.apply(web());
    remove();
    assert.equal(follow({ version: null })(), 'pending 0: stopping');
  });

  it('a removal ends when the service is applied again, or makes no progress for ten minutes', async () => {
    cluster.apply(web({ drainDelay: 3600 }));
    await cluster.healthy(name);
    remove();
    const [first, second] = [follow({ version: null }), follow({ version: null })];
    assert.match(first(), /^pending/);
    await cluster.run(600_000);
    assert.match(first(), /^stalled 1: no progress for 600 s/);
    cluster.apply(web());
    assert.match(second(), /^superseded 1: it was applied again/);
  });

  it('a version that was deployed earlier is no success while none of its instances is ready', async () => {
    cluster.apply(web());
    await cluster.healthy(name);
    await cluster.run(3_600_000);
    cluster.setReachable('a0', false);
    const look = follow({ version: 1 });
    assert.match(look(), /^pending/);
    await cluster.run(15_000);
    assert.match(look(), /^failed 1: version 1 was deployed, but no instance is ready now/);
  });

  it('a version in a crash loop is no success while it happens to be up, unless it stays up', async () => {
    cluster.apply(web({ restart: { delay: 0 } }));
    await cluster.run(3_600_000);
    const crash = async (): Promise<void> => {
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.run(2_000);
    };
    for (let i = 0; i < 3; i++) await crash();
    const first = follow({ version: 1 });
    assert.match(first(), /^pending/);
    await crash();
    assert.match(first(), /^failed 1: version 1 was deployed, but it is in a crash loop/);
    const second = follow({ version: 1 });
    second();
    await cluster.run(15_000);
    assert.match(second(), /^complete 0/);
  });

  it("a wait for a dependency's promotion ends, and is a success only if that was applied too", async () => {
    const db = (code: string): ServiceInput =>
      web({ name: 'db', env: { code }, update: { strategy: 'canary' } });
    cluster.apply(db('1'));
    await cluster.healthy('db');
    cluster.apply(db('2'), web({ dependsOn: ['db'] }));
    await cluster.run(60_000);
    assert.match(follow({ version: 1 }, ['db', name])(), /^awaiting-promotion 0: .*rollout promote db/);
    assert.match(follow({ version: 1 })(), /^stalled 1: version 1 has not started/);
  });
});

describe('following a one-off job', () => {
  let rig: JobRig;
  beforeEach(() => (rig = new JobRig()));

  function follow(version: number): () => Promise<string> {
    const tracker = new RunTracker({ name: 'j', version }, (number) =>
      Promise.resolve(camel(rig.runs('j')).find((run) => run.number === number) ?? null),
    );
    return async () => {
      const job: JobStatus = { ...camel(rig.status('j')), spec: null };
      const { outcome, message } = await tracker.next(job, rig.nowMs);
      return `${outcome}: ${message}`;
    };
  }

  it('a run that another apply replaces is no success', async () => {
    rig.apply({ name: 'j' });
    const [early, late] = [follow(1), follow(1)];
    assert.equal(await early(), 'pending: run 1 is running');
    rig.apply({ name: 'j', command: 'other' });
    rig.finish();
    rig.finish();
    assert.equal(await early(), 'failed: run 1 was stopped: replaced by run 2');
    assert.match(await late(), /^superseded/);
  });

  it('a run is waited for as long as it works, and for ten minutes if it finds no agent', async () => {
    rig.apply({ name: 'j', retries: 1, retryDelay: 0 });
    const look = follow(1);
    await look();
    rig.pass(3600);
    assert.match(await look(), /^pending/);
    rig.capacity = 0;
    rig.finish(1);
    const waiting = encodeRecord({ sinceMs: rig.nowMs, reasons: [{ reason: 'no room', count: 1 }] });
    rig.world.apply({ records: [['job/j#waiting', 1, waiting]], tasks: [], agents: [] });
    assert.match(await look(), /^pending: .*no room/);
    rig.pass(600);
    assert.match(await look(), /^stalled: run 1 started no task for 600 s.*no room/);
  });
});
