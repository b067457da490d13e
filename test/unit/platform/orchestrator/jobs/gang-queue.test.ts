// Tags: slow
import assert from 'node:assert/strict';
import { FULL_ACCESS, type Access } from '../../../../../lib/protocol/auth/index.js';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import { keptFor, listQueue } from '../../../../../lib/platform/orchestrator/api/queue.js';
import { desiredOf } from '../../../../../lib/platform/orchestrator/jobs/records.js';
import { JobView } from '../../../../../lib/platform/orchestrator/jobs/views.js';
import { quantityOf } from '../../../../../lib/base/resources/index.js';
import { quota, setQuota } from '../../../cluster/master/allocator/quota-support.js';
import { Team, resourcesOf } from '../../../cluster/master/allocator/teams.js';
import type { AllocatedCluster } from '../support/allocated-cluster.js';
import { clusterOf, gang, job, queueOf } from '../support/gangs.js';

const isKeptFrom = (cluster: AllocatedCluster, name: string): boolean =>
  cluster.reasons(name, 'job').some((reason) => reason.includes('kept for a gang in the queue'));

/** Two agents, of whose 8 CPUs the job `blocker` has 3, and the gang `big` waits for all. */
async function blocked(
  blocker: object = {},
  lastsMs: Record<string, number> = {},
): Promise<AllocatedCluster> {
  const cluster = clusterOf(2, lastsMs);
  cluster.apply(job('blocker', 1, { cpus: 3, ...blocker }));
  await cluster.until(() => cluster.launches.length === 1);
  cluster.apply(gang('big', 8));
  await cluster.until(() => queueOf(cluster).length === 1);
  return cluster;
}

describe('the queue of gangs', () => {
  it('runs gangs of 60 % one after the other, by priority and then by age', async () => {
    const cluster = clusterOf(2, { first: 3000, z: 500, a: 500, urgent: 500 });
    for (const spec of [gang('first', 5), gang('z', 5), gang('a', 5), gang('urgent', 5, { priority: 60 })]) {
      cluster.apply(spec);
      await cluster.run(300);
    }
    await cluster.until(
      () => queueOf(cluster)[0]?.job === 'urgent' && queueOf(cluster)[1]?.kept_agents === 0,
    );
    assert.deepEqual(
      queueOf(cluster).map((one) => `${one.position} ${one.job} ${one.kept_agents > 0}`),
      ['1 urgent true', '2 z false', '3 a false'],
    );
    await cluster.until(() => cluster.launches.length === 20);
    const names = ['first', 'urgent', 'z', 'a'].flatMap((name) => Array<string>(5).fill(name));
    assert.deepEqual(
      cluster.launches.map(({ name }) => name),
      names,
    );
  });

  it('puts the gang of a role that uses less before an older one', async () => {
    const cluster = clusterOf(2);
    cluster.apply(job('busy', 4, { role: 'a' }), gang('older', 6, { role: 'a', priority: 40 }));
    await cluster.until(() => queueOf(cluster).length === 1);
    cluster.apply(gang('newer', 6, { role: 'b', priority: 40 }));
    await cluster.until(
      () =>
        queueOf(cluster)
          .map((one) => one.job)
          .join() === 'newer,older',
    );
  });

  it('puts a high priority before the gangs of other roles only with preempt', async () => {
    const cluster = clusterOf(2);
    const order = (): string =>
      queueOf(cluster)
        .map((one) => one.job)
        .join();
    cluster.apply(job('busy', 4, { role: 'a' }), gang('plain', 6, { role: 'b' }));
    await cluster.until(() => order() === 'plain');
    cluster.apply(gang('loud', 6, { role: 'a', priority: 100 }));
    await cluster.until(() => order() === 'plain,loud');
    cluster.apply(gang('urgent', 6, { role: 'c', priority: 60, preempt: true }));
    await cluster.until(() => order() === 'urgent,plain,loud');
  });

  for (const [what, keys] of [
    ['its own role', {}],
    ['another role', { role: 'other' }],
    ['another role that gives itself the highest priority', { role: 'other', priority: 100 }],
    ['tasks with a time limit', { timeLimit: 2, stopGrace: 0 }],
  ] as const)
    it(`starts a large gang under a stream of ${what}`, async () => {
      const cluster = clusterOf(2, { stream: 0 });
      cluster.lastsMs = () => 500 + ((cluster.launches.length * 370) % 1000);
      cluster.apply(job('stream', 1000, { parallelism: 10, ...keys }));
      await cluster.until(() => cluster.launches.length >= 10);
      cluster.apply(gang('big', 7));
      await cluster.until(() => cluster.live('big').length === 7, 5000);
    });

  it("keeps resources from another framework's offers, and gives them back", async () => {
    const cluster = clusterOf(2, { big: 500 });
    const team = new Team(cluster.world, 'spark', 'spark');
    const { time } = cluster.world.group;
    let launched = 0;
    const answer = (): void => {
      for (const offer of team.offers()) {
        if (quantityOf(resourcesOf(offer), 'cpus') < 1000) team.decline(offer, 5);
        else launched += Number(team.tryLaunch(offer, 1, 32) !== null);
      }
      time.after(20, answer);
    };
    answer();
    cluster.apply({ name: 'idle', instances: 0 });
    await cluster.until(() => launched === 8);
    cluster.apply(gang('big', 7));
    await cluster.until(() => queueOf(cluster).length === 1);
    for (let i = 0; i < 12 && cluster.triesOf('big').length === 0; i++) {
      team.finishOldest();
      await cluster.run(200);
    }
    await cluster.until(() => cluster.triesOf('big').length === 7);
    const before = launched;
    await cluster.until(() => launched >= before + 7);
  });

  it('lets a job backfill only if it ends before the tasks that the gang waits for', async () => {
    const cluster = await blocked({ timeLimit: 100 });
    cluster.apply(job('short', 1, { timeLimit: 50 }), job('long', 1, { timeLimit: 200 }), job('endless', 1));
    await cluster.until(() => isKeptFrom(cluster, 'long') && isKeptFrom(cluster, 'endless'));
    assert.deepEqual(
      cluster.launches.map(({ name }) => name),
      ['blocker', 'short'],
    );
  });

  it('lets a job of up to ten minutes backfill while the gang waits for a task without a limit', async () => {
    const cluster = await blocked();
    cluster.apply(job('short', 1, { timeLimit: 500 }), job('long', 1, { timeLimit: 700 }));
    await cluster.until(() => isKeptFrom(cluster, 'long'));
    assert.deepEqual(
      cluster.launches.map(({ name }) => name),
      ['blocker', 'short'],
    );
  });

  it('keeps nothing from services, higher priorities and unmet guarantees', async () => {
    const cluster = await blocked();
    setQuota(cluster.world, quota('owed', { cpus: 1 }));
    cluster.apply(job('urgent', 1, { priority: 60 }), job('owed', 1, { role: 'owed' }));
    await cluster.until(() => cluster.launches.length === 3);
    const other = await blocked();
    other.apply({ name: 'web', cpus: 1 });
    await other.until(() => other.live('web').length === 1);
  });

  it('keeps nothing for a gang that does not fit beside the services, or is beyond its quota', async () => {
    const cluster = clusterOf(2);
    setQuota(cluster.world, quota('team', {}, { cpus: 5 }));
    cluster.apply({ name: 'web', cpus: 2, role: 'team' });
    await cluster.until(() => cluster.launches.length === 1);
    cluster.apply(gang('big', 7), gang('beyond', 4, { role: 'team' }));
    await cluster.until(() => queueOf(cluster).length === 2);
    assert.match(
      cluster.reasons('big', 'job')[0]!,
      /keeps nothing, since it would not fit beside the services/,
    );
    assert.deepEqual(cluster.reasons('beyond', 'job'), ['the quota limit of role team allows no more cpus']);
    cluster.apply(job('small', 6));
    await cluster.until(() => cluster.live('small').length === 6);
  });

  it('blames no service where too few agents take tasks', async () => {
    const cluster = await blocked();
    cluster.world.commit({ kind: 'agent-mode', agentId: 'b' as AgentId, mode: { kind: 'deactivated' } });
    await cluster.until(() => /keeps nothing/.test(cluster.reasons('big', 'job').join()));
    assert.doesNotMatch(cluster.reasons('big', 'job').join(), /services/);
  });

  it('counts only the ranks that quota allows as fitting, and says when a lowered limit can never hold the gang', async () => {
    const cluster = clusterOf(2);
    setQuota(cluster.world, quota('team', {}, { cpus: 3 }));
    cluster.apply(gang('first', 2, { role: 'team/a' }));
    await cluster.until(() => cluster.launches.length === 2);
    cluster.apply(gang('second', 3, { role: 'team/a' }));
    await cluster.until(() => queueOf(cluster).length === 1);
    assert.equal(queueOf(cluster)[0]!.fitting, 1);
    setQuota(cluster.world, quota('team', {}, { cpus: 2 }));
    await cluster.until(() => queueOf(cluster)[0]!.fitting === 0);
    assert.equal(
      queueOf(cluster)[0]!.reason,
      'the gang needs cpus 3, and the quota limit of role team is 2; it cannot start until the limit is raised',
    );
  });

  it("keeps nothing for a gang that only another role's guarantee holds back", async () => {
    const cluster = clusterOf(2);
    setQuota(cluster.world, quota('owed', { cpus: 2 }));
    cluster.apply(gang('big', 7));
    await cluster.until(() => queueOf(cluster).length === 1);
    const { fitting, kept_agents, reason } = queueOf(cluster)[0]!;
    assert.deepEqual(
      [fitting, kept_agents, reason],
      [6, 0, 'cpus held back for the quota guarantees of other roles'],
    );
  });

  it("keeps a role's quota for its gang from its own stream of jobs", async () => {
    const cluster = clusterOf(2, { stream: 0 });
    cluster.lastsMs = () => 500 + ((cluster.launches.length * 370) % 1000);
    setQuota(cluster.world, quota('team', {}, { cpus: 4 }));
    cluster.apply(job('stream', 1000, { role: 'team', parallelism: 6 }));
    await cluster.until(() => cluster.launches.length >= 6);
    cluster.apply(gang('big', 4, { role: 'team' }));
    await cluster.until(() => cluster.live('big').length === 4, 5000);
  });

  it("keeps no more than its role's fair share from others once it waits for an old task", async () => {
    const cluster = await blocked({ role: 'other' });
    cluster.apply(job('small', 5, { role: 'other' }));
    await cluster.until(() => isKeptFrom(cluster, 'small'));
    assert.equal(cluster.live('small').length, 0);
    await cluster.until(() => cluster.live('small').length > 0, 340_000);
    await cluster.run(1000);
    // Half of the cluster stays kept: the blocker's agent.
    assert.deepEqual(cluster.agentsOf('blocker').concat(cluster.agentsOf('small')).join(''), 'abbbb');
  });

  it('says where a gang stands, and names it only to those who may read it', async () => {
    const cluster = await blocked();
    cluster.apply(job('small', 1));
    await cluster.until(() => isKeptFrom(cluster, 'small'));
    const { mirror } = cluster;
    assert.deepEqual(new JobView(mirror, desiredOf(mirror, 'big')!).status(false).explanation.slice(0, 3), [
      '8 tasks wait for an agent: not enough cpus (2 agents).',
      'Run 1 is number 1 in the queue of gangs: 5 of its 8 tasks fit now, and the rest need cpus 3, mem 96 MB.',
      'Resources are kept for it on 2 agents as they come free: cpus 5, mem 256 MB so far.',
    ]);
    const stranger = { allows: () => false } as unknown as Access;
    assert.deepEqual(
      [FULL_ACCESS, stranger].map((access) => keptFor(mirror, access, 'job/small')),
      [['big'], []],
    );
    assert.deepEqual(listQueue(mirror, stranger, ''), { gangs: [], length: 1 });
    assert.doesNotMatch(cluster.reasons('small', 'job').join(), /big/);
  });
});
