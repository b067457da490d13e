import assert from 'node:assert/strict';
import { quota, setQuota } from '../../../cluster/master/allocator/quota-support.js';
import { Team, addAgent, resourcesOf } from '../../../cluster/master/allocator/teams.js';
import { quantityOf } from '../../../../../lib/base/resources/index.js';
import { AllocatedCluster } from '../support/allocated-cluster.js';
import { ModelCluster } from '../support/model-cluster.js';

const AGENT = 'cpus:8;mem:8192;disk:1000;ports:[31000-31099]';
const THREE = { a: AGENT, b: AGENT, c: AGENT };
const update = { stableFor: 0.1 };

/** Launches a task of one CPU on each offer that has one, after `delayMs`, and declines the others. */
function beGreedy(cluster: AllocatedCluster, team: Team, delayMs: number): void {
  const answer = (): void => {
    for (const offer of team.offers()) {
      if (quantityOf(resourcesOf(offer), 'cpus') >= 1000) team.tryLaunch(offer, 1, 32);
      else team.decline(offer, 5);
    }
    cluster.world.group.time.after(delayMs, answer);
  };
  answer();
}

describe('placement by the orchestrator', () => {
  it('spreads a stateful and a stateless service that are applied together, beside an array job', async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const cluster = new AllocatedCluster(THREE, seed);
      cluster.fate = ({ name }) => (name === 'array' ? 'FINISHED' : null);
      const spread = { instances: 3, spread: ['hostname'] };
      cluster.apply(
        {
          name: 'db',
          stateful: true,
          startOrder: 'parallel',
          volumes: [{ path: 'data', size: 10 }],
          ...spread,
        },
        { name: 'web', ...spread },
        ...(seed % 2 === 0 ? [{ kind: 'job', name: 'array', count: 40, parallelism: 4 }] : []),
      );
      await cluster.until(() => cluster.live('db').length + cluster.live('web').length === 6);
      assert.deepEqual([cluster.agentsOf('db'), cluster.agentsOf('web')].map(String), ['a,b,c', 'a,b,c']);
    }
  });

  it('spreads replicas over unequal agents, unless the spec packs them or prefers one', async () => {
    const cluster = new AllocatedCluster({ big: 'cpus:64;mem:65536', small: 'cpus:2;mem:2048' });
    const affinity = [{ field: 'hostname', operator: 'IS', value: 'big.test', weight: 15 }];
    cluster.apply(
      { name: 'plain', instances: 4 },
      { name: 'packed', instances: 4, packing: 'binpack' },
      { name: 'fond', instances: 4, affinity },
    );
    await cluster.until(() => cluster.launches.length === 12);
    assert.deepEqual(cluster.agentsOf('plain'), ['big', 'big', 'small', 'small']);
    assert.equal(new Set(cluster.agentsOf('packed')).size, 1);
    assert.deepEqual(cluster.agentsOf('fond'), ['big', 'big', 'big', 'big']);
  });

  it('leaves replicas spread after each rolling update', async () => {
    const cluster = new AllocatedCluster({ big: 'cpus:64;mem:65536', small: 'cpus:2;mem:2048' });
    for (let version = 1; version <= 3; version++) {
      cluster.apply({ name: 'web', command: `serve ${version}`, instances: 2, drainDelay: 0, update });
      await cluster.until(() => cluster.launches.length === 2 * version && cluster.live('web').length === 2);
      assert.deepEqual(cluster.agentsOf('web'), ['big', 'small']);
    }
  });

  it('gives the same result whatever the timing and the order in which the agents came', async () => {
    const results = new Set<string>();
    for (let seed = 1; seed <= 4; seed++) {
      const agents = Object.entries({ ...THREE, d: 'cpus:4;mem:2048' });
      const cluster = new AllocatedCluster(Object.fromEntries(seed % 2 ? agents : agents.reverse()), seed);
      const names = ['one', 'two', 'three'];
      cluster.apply(...names.map((name, i) => ({ name, role: `team${i % 2}`, instances: i + 1, cpus: 1 })));
      await cluster.until(() => cluster.launches.length === 6);
      results.add(names.map((name) => cluster.agentsOf(name)).join(' '));
    }
    assert.equal(results.size, 1, [...results].join('\n'));
  });

  it('divides a full cluster between roles by their weights, whatever the priorities', async () => {
    const cluster = new AllocatedCluster({ a: 'cpus:12;mem:65536' });
    cluster.world.commit({ kind: 'role-weight', role: 'heavy', weightMilli: 2000 });
    const many = { instances: 12, cpus: 1 };
    cluster.apply(
      { name: 'x', role: 'heavy', ...many },
      { name: 'y', role: 'light', priority: 100, ...many },
    );
    await cluster.until(() => cluster.launches.length === 12);
    assert.deepEqual([cluster.live('x').length, cluster.live('y').length], [8, 4]);
  });

  it('launches in more roles at once than a framework may have', async () => {
    const cluster = new AllocatedCluster({ a: 'cpus:64;mem:65536' });
    cluster.apply(...Array.from({ length: 70 }, (_, i) => ({ name: `web${i}`, role: `team${i}` })));
    await cluster.until(() => cluster.launches.length === 70, 200);
  });

  describe('beside another framework', () => {
    it('takes the agent that it chose from a framework that sits on its offers, and says what it waits for', async () => {
      const cluster = new AllocatedCluster({ a: AGENT });
      const hoarder = new Team(cluster.world, 'hoarder', 'other');
      addAgent(cluster.world, 'b', AGENT);
      hoarder.decline(hoarder.offers()[1]!, 3600);
      cluster.apply({ name: 'web', instances: 2 });
      await cluster.until(() => cluster.reasons('web').length > 0);
      assert.deepEqual(cluster.reasons('web'), [
        'the resources are offered to framework hoarder, which may answer first by fair share',
      ]);
      await cluster.until(() => cluster.live('web').length === 2, 6000);
      assert.deepEqual(cluster.agentsOf('web'), ['a', 'b']);
      await cluster.until(() => cluster.reasons('web').length === 0 && hoarder.agents().includes('a'));
    });

    it("counts the other framework's tasks", async () => {
      const cluster = new AllocatedCluster({ a: AGENT });
      const team = new Team(cluster.world, 'F', 'other');
      team.launch(team.offers()[0]!, 6, 6000);
      team.scheduler.disconnect();
      addAgent(cluster.world, 'b', 'cpus:1;mem:1024');
      cluster.apply({ name: 'web' });
      await cluster.until(() => cluster.live('web').length === 1);
      assert.deepEqual(cluster.agentsOf('web'), ['b']);
    });

    it('gets its fair share of what a quicker framework frees, and no more', async () => {
      const cluster = new AllocatedCluster({ a: 'cpus:8;mem:65536' });
      const team = new Team(cluster.world, 'F', 'other');
      beGreedy(cluster, team, 1);
      await cluster.until(() => team.tasks.length === 8);
      cluster.apply({ name: 'web', role: 'web', instances: 8, cpus: 1, mem: 32 });
      await cluster.until(() => cluster.reasons('web').length > 0);
      for (let i = 0; i < 10; i++) {
        team.finishOldest();
        await cluster.run(100);
      }
      assert.deepEqual([cluster.live('web').length, team.tasks.length], [4, 4]);
    });

    it('lets a slower framework have its fair share of what an endless job frees', async () => {
      const cluster = new AllocatedCluster({ a: 'cpus:4;mem:65536' });
      cluster.fate = () => 'FINISHED';
      cluster.apply({ kind: 'job', name: 'array', count: 10_000, parallelism: 8, cpus: 1, mem: 32 });
      await cluster.until(() => cluster.launches.length > 0);
      const team = new Team(cluster.world, 'F', 'other');
      beGreedy(cluster, team, 1500);
      await cluster.until(() => team.tasks.length === 2);
      assert.ok(team.scheduler.replies.every(({ kind }) => kind !== 'refused'));
    });
  });

  describe('under quota', () => {
    it('stops at the limit, names it, and goes on when it is raised', async () => {
      const cluster = new AllocatedCluster(THREE);
      setQuota(cluster.world, quota('team', {}, { cpus: 2 }));
      cluster.apply({ name: 'web', role: 'team', instances: 3, cpus: 1 });
      await cluster.until(() => cluster.reasons('web').length > 0);
      assert.deepEqual(cluster.reasons('web'), [
        'the quota limit of role team allows no more cpus (3 agents)',
      ]);
      assert.equal(cluster.live('web').length, 2);
      setQuota(cluster.world, quota('team', {}, { cpus: 3 }));
      await cluster.until(() => cluster.live('web').length === 3, 200);
    });

    it('keeps two roles within the limit of their parent', async () => {
      const cluster = new AllocatedCluster(THREE);
      setQuota(cluster.world, quota('eng', {}, { cpus: 3 }));
      cluster.apply(...['x', 'y'].map((name) => ({ name, role: `eng/${name}`, instances: 3, cpus: 1 })));
      await cluster.run(2000);
      assert.equal(cluster.launches.length, 3);
    });

    it("leaves another role's guarantee free, and names it", async () => {
      const cluster = new AllocatedCluster({ a: AGENT });
      setQuota(cluster.world, quota('other', { cpus: 7 }));
      cluster.apply({ name: 'web', instances: 2, cpus: 1 });
      await cluster.until(() => cluster.reasons('web').length > 0);
      assert.deepEqual(cluster.reasons('web'), [
        'cpus held back for the quota guarantees of other roles (1 agent)',
      ]);
      assert.equal(cluster.live('web').length, 1);
    });

    it('uses what is reserved for a role that is at its limit', async () => {
      const cluster = new AllocatedCluster({ a: AGENT, r: 'cpus(team):1;mem:256' });
      setQuota(cluster.world, quota('team', {}, { cpus: 1 }));
      cluster.apply({ name: 'web', role: 'team', cpus: 1 });
      await cluster.until(() => cluster.live('web').length === 1);
      assert.deepEqual(cluster.agentsOf('web'), ['r']);
    });

    it("does not preempt another role's tasks when its own limit is the obstacle", async () => {
      const cluster = new AllocatedCluster({ a: AGENT });
      setQuota(cluster.world, quota('team', {}, { cpus: 1 }));
      cluster.apply({ name: 'low', role: 'other', cpus: 4, priority: 10 });
      await cluster.until(() => cluster.live('low').length === 1);
      cluster.apply({ name: 'high', role: 'team', cpus: 2, priority: 90, preempt: true });
      await cluster.run(3000);
      assert.deepEqual(cluster.triesOf('low'), ['a']);
      assert.match(cluster.reasons('high').join(), /quota limit/);
    });
  });

  it('says of each agent why it takes no task', async () => {
    const cluster = new ModelCluster(1, 3);
    cluster.changeAgent('a0', { fault: 'its disk is full' });
    cluster.changeAgent('a1', { mode: 'draining' });
    cluster.apply({ name: 'web', command: 'serve', cpus: 5, instances: 2 });
    const waiting = () => cluster.truth.record<{ reasons: { reason: string }[] }>('service/web#waiting');
    await cluster.until(() => waiting() !== null);
    assert.equal(
      waiting()!.value.reasons[0]!.reason,
      'the agent cannot start tasks: its disk is full (1 agent); the agent is draining (1 agent); not enough cpus (1 agent)',
    );
  });
});
