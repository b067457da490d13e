import assert from 'node:assert/strict';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

function web(version: string, more: Partial<ServiceInput> = {}): ServiceInput {
  const ports = [{ name: 'http', lb: { hosts: ['web.test'] } }];
  return { name: 'web', command: 'serve', instances: 2, ports, health: '/', env: { V: version }, ...more };
}

/** A service, and a load balancer on the agent a0. A `stuck` one repeats its last confirmation. */
class Site {
  readonly cluster = new ModelCluster(1, 3);
  mode: 'following' | 'stuck' | 'silent' = 'following';
  balancer!: ModelTask;
  private revision = 0;

  static async start(mode: Site['mode'], id?: string): Promise<Site> {
    const site = new Site();
    site.cluster.apply({ name: 'proxy', command: 'lb' });
    await site.cluster.healthy('proxy');
    site.balancer = site.cluster.live()[0]!;
    site.confirm(id ?? site.balancer.facts.id);
    site.cluster.apply(web('1'));
    await site.deployed(10_000);
    site.mode = mode;
    return site;
  }

  get oldTasks(): number {
    return this.cluster.live().filter(({ env, facts }) => env['V'] === '1' && !facts.killRequested).length;
  }

  get waiting(): string {
    return this.cluster
      .service('web')
      .waiting.map(({ reason }) => reason)
      .join();
  }

  /** Resolves with the hosts that had not confirmed. */
  async deployed(withinMs: number): Promise<string | undefined> {
    await this.cluster.until(() => this.cluster.service('web').deployment?.state === 'complete', withinMs);
    return this.cluster.service('web').deployment!.unconfirmed_on;
  }

  private confirm(id: string): void {
    const { records, leader, time } = this.cluster;
    if (this.mode === 'following')
      this.revision = Math.max(...[...records.values()].map((one) => one.version));
    if (this.mode !== 'silent')
      leader.engine.confirmed({ id, host: 'edge', revision: this.revision, stopping: false });
    time.after(200, () => this.confirm(id));
  }
}

describe('a deployment behind a load balancer that lags', () => {
  for (const [title, more] of [
    ['rolling', { update: { deadline: 10 } }],
    ['blue-green', { update: { strategy: 'blue-green', autoPromote: true } }],
    ['without a drain delay', { drainDelay: 0 }],
  ] as const)
    it(`kills no old instance, names the host, and goes on after the confirmation: ${title}`, async () => {
      const site = await Site.start('silent');
      site.cluster.apply(web('2', more));
      await site.cluster.run(60_000);
      assert.equal(site.oldTasks, 2);
      assert.match(site.waiting, /waiting for the load balancer on a0\.test /);
      site.mode = 'following';
      await site.cluster.run(1900);
      assert.equal(site.oldTasks, 2, 'the drain delay counts from the confirmation');
      assert.equal(await site.deployed(15_000), undefined);
      assert.deepEqual([site.oldTasks, site.cluster.service('web').version], [0, 2]);
    });

  it('is not complete while only a new route is missing', async () => {
    const site = await Site.start('stuck');
    site.cluster.apply(web('1', { ports: [{ name: 'http', lb: { hosts: ['new.test'] } }] }));
    await site.cluster.run(60_000);
    assert.equal(site.cluster.service('web').deployment?.state, 'running');
    assert.equal(await site.deployed(62_000), 'a0.test');
  });

  it('waits two minutes in all for a silent one, and the next deployment does not wait', async () => {
    const site = await Site.start('silent');
    site.cluster.apply(web('2'));
    assert.equal(await site.deployed(135_000), 'a0.test');
    site.cluster.apply(web('3'));
    assert.equal(await site.deployed(15_000), 'a0.test');
  });

  it('keeps waiting under new leaders, but not for longer', async () => {
    const site = await Site.start('silent');
    site.cluster.apply(web('2'));
    for (let i = 0; i < 5; i++) {
      assert.equal(site.oldTasks, 2);
      site.cluster.failOver();
      await site.cluster.run(27_000);
    }
    assert.ok(site.oldTasks < 2);
  });

  for (const [title, fault] of [
    [
      'is replaced by one of an older release',
      (site: Site) => site.cluster.end(site.balancer, 'TASK_FAILED'),
    ],
    ['loses its host', (site: Site) => site.cluster.setReachable('a0', false)],
  ] as const)
    it(`goes on when the load balancer ${title}`, async () => {
      const site = await Site.start('silent');
      site.cluster.apply(web('2', { unreachable: { replaceAfter: 1 } }));
      await site.cluster.run(10_000);
      fault(site);
      assert.equal(await site.deployed(20_000), undefined);
    });

  it('takes a silent one outside the cluster for dead after 25 s', async () => {
    const site = await Site.start('silent', 'outside');
    site.cluster.apply(web('2'));
    await site.cluster.run(20_000);
    assert.match(site.waiting, /load balancer on edge /);
    assert.equal(await site.deployed(20_000), undefined);
  });

  it('does not wait if the service has no route', async () => {
    const site = await Site.start('silent');
    site.cluster.apply(web('2', { ports: ['http'] }));
    assert.equal(await site.deployed(15_000), undefined);
  });
});
