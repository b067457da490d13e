import assert from 'node:assert/strict';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { restartWrites, scaleWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import {
  planStart,
  planStop,
  type Switched,
} from '../../../../../lib/platform/orchestrator/api/stop-start.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('stopping and starting services', () => {
  let cluster: ModelCluster;
  beforeEach(() => void (cluster = new ModelCluster(1, 3)));

  const service = (name: string, more: Partial<ServiceInput> = {}): ServiceInput => ({
    name,
    command: 'serve',
    ...more,
  });
  const live = (name: string): number => cluster.live().filter(({ info }) => info.name === name).length;
  const call = (plan: typeof planStop, names: string[]): Switched => {
    let planned!: Switched;
    cluster.call((situation) => (planned = plan(situation, { names })).writes);
    return planned;
  };
  const stop = (...names: string[]) => call(planStop, names);
  const start = (...names: string[]) => call(planStart, names);
  const stopped = async (name: string): Promise<void> => {
    stop(name);
    await cluster.until(() => cluster.service(name).deployment?.state === 'complete');
  };

  const KINDS: Record<string, Partial<ServiceInput>> = {
    plain: { instances: 3 },
    'per-agent': { instances: 'per-agent' },
    stateful: { instances: 3, volumes: [{ path: 'data', size: 10 }] },
  };
  for (const [kind, more] of Object.entries(KINDS)) {
    it(`keeps a ${kind} service down through a failover, and brings back its instances`, async () => {
      cluster.apply(service('web', more));
      await cluster.healthy('web');
      const slots = () => new ServiceRecords(cluster.truth, 'web').slots().map((one) => one.reservation);
      const reservations = slots();
      await stopped('web');
      cluster.failOver();
      await cluster.run(700_000);
      const { state, desired, problems, stop: shown } = cluster.service('web');
      assert.deepEqual([live('web'), state, desired, problems], [0, 'stopped', 0, []]);
      assert.equal(shown?.instances, kind === 'per-agent' ? undefined : 3);
      start('web');
      await cluster.healthy('web');
      assert.deepEqual([live('web'), cluster.service('web').version, slots()], [3, 1, reservations]);
    });
  }

  it('brings back the number that autoscaling had reached', async () => {
    cluster.usage = { cpus: 0.2, memMb: 0 };
    cluster.apply(service('web', { autoscale: { max: 4, cpu: 0.5 } }));
    await cluster.until(() => cluster.service('web').ready === 4);
    await stopped('web');
    await cluster.run(700_000);
    assert.deepEqual([live('web'), cluster.service('web').stop?.instances], [0, 4]);
    start('web');
    await cluster.healthy('web');
    assert.equal(live('web'), 4);
  });

  it('stores what is applied meanwhile, and runs it at the start', async () => {
    cluster.apply(service('web'));
    await cluster.healthy('web');
    await stopped('web');
    cluster.apply(service('web', { instances: 2, env: { V: '2' } }));
    await cluster.run(700_000);
    const { state, version, deployment } = cluster.service('web');
    assert.deepEqual([live('web'), state, version, deployment?.state], [0, 'stopped', 2, 'complete']);
    start('web');
    await cluster.healthy('web');
    assert.deepEqual(
      cluster.live().map(({ env }) => env['V']),
      ['2', '2'],
    );
  });

  it('rolls back a version that was applied meanwhile and fails at the start', async () => {
    cluster.apply(service('web'));
    await cluster.healthy('web');
    await stopped('web');
    cluster.apply(service('web', { env: { FAULT: 'crash' } }));
    start('web');
    await cluster.until(() => cluster.service('web').version === 3);
    await cluster.healthy('web');
  });

  it('refuses to scale or restart a stopped service, and repeats change nothing', async () => {
    cluster.apply(service('web'));
    await stopped('web');
    const message = /is stopped; run `tepui services start web` first/;
    assert.throws(() => cluster.call((one) => scaleWrites(one, { name: 'web', instances: 2 })), { message });
    assert.throws(() => cluster.call((one) => restartWrites(one, { name: 'web' })), { message });
    assert.deepEqual(stop('web').writes, []);
    start('web');
    assert.deepEqual(start('web').services, [{ name: 'web', version: 1, changed: false }]);
  });

  it('changes nothing if one name is wrong', () => {
    cluster.apply(service('web'));
    assert.throws(() => stop('web', 'wbe'), { code: 'UNKNOWN_SERVICE' });
    assert.equal(cluster.service('web').stop, undefined);
  });

  describe('that depend on each other', () => {
    const NAMES = ['db', 'api', 'web'];
    const web = service('web', { dependsOn: ['api'], drainDelay: 20 });
    beforeEach(async () => {
      cluster.apply(service('db'), service('api', { dependsOn: ['db'], drainDelay: 10 }), web);
      await cluster.healthy('web');
    });

    /** Returns the pairs in which, at some time, the first had a task while the second was not ready. */
    function watchOrder(): Set<string> {
      const broken = new Set<string>();
      const isUp = (name: string): boolean => live(name) > 0 && cluster.service(name).ready > 0;
      cluster.observers.push(() => {
        if (live('web') > 0 && !isUp('api')) broken.add('web api');
        if (live('api') > 0 && !isUp('db')) broken.add('api db');
      });
      return broken;
    }

    it('stops dependents first and starts them last, also across failovers', async () => {
      const broken = watchOrder();
      assert.deepEqual(stop(...NAMES).warnings, []);
      await cluster.run(5_000);
      assert.equal(cluster.service('db').waiting[0]?.reason, 'waiting for api to stop first');
      cluster.failOver();
      await cluster.until(() => cluster.live().length === 0);
      await cluster.run(5_000);
      start(...NAMES);
      await cluster.run(1_000);
      cluster.failOver();
      await cluster.healthy('web');
      assert.deepEqual([[...broken], cluster.service('web').waiting], [[], []]);
    });

    it('deletes dependents first', async () => {
      const broken = watchOrder();
      const remove = NAMES.map((name) => ({ kind: 'service', name }));
      cluster.call((situation) =>
        planApply(situation, { specs: [], remove, prune: false, manager: '' }).flatMap(
          ({ writes }) => writes,
        ),
      );
      await cluster.until(() => cluster.records.size === 0);
      assert.deepEqual([...broken], []);
    });

    it('goes on when a dependent is started again before it has stopped', async () => {
      stop(...NAMES);
      await cluster.run(1_000);
      assert.deepEqual(start('web').warnings, ['web depends on api, which stays stopped']);
      await cluster.until(() => live('db') === 0);
      await cluster.healthy('web');
    });

    it('lets a dependent run on, and fails its next deployment with the remedy', async () => {
      assert.deepEqual(stop('api').warnings, ['web depends on api, and keeps running']);
      const next = { ...web, env: { V: '2' } };
      cluster.apply(next);
      await cluster.until(() => cluster.service('web').state === 'failed');
      assert.match(
        cluster.service('web').deployment!.message,
        /api is stopped; run `tepui services start api`/,
      );
      assert.equal(live('web'), 1);
      start('api');
      cluster.apply(next);
      await cluster.healthy('web');
    });
  });
});
