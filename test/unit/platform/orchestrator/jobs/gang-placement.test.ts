import assert from 'node:assert/strict';
import { stateOf } from '../../../../../lib/platform/orchestrator/jobs/records.js';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import type { GangMember } from '../../../../../lib/platform/orchestrator/jobs/gang/state.js';
import { Sites } from '../../../../../lib/platform/orchestrator/engine/gangs/sites.js';
import { quota, setQuota } from '../../../cluster/master/allocator/quota-support.js';
import { agent, clusterOf, gang, job, queueOf } from '../support/gangs.js';
import { AGENT } from './rig.js';

describe('the placement of a gang', () => {
  it('packs consecutive ranks onto few agents that can hold a task, with a port of its own for rank 0', async () => {
    const cluster = clusterOf(0);
    cluster.addAgent('a', agent(2));
    cluster.addAgent('b', agent(4));
    cluster.addAgent('c', agent(3));
    cluster.apply(gang('g', 6, { ports: [{ name: 'p' }] }));
    await cluster.until(() => cluster.live('g').length === 6);
    const members = cluster.mirror
      .parts<GangMember>('job/g', 'task')
      .map(({ value }) => value)
      .sort((a, b) => a.index - b.index);
    assert.equal(members.map(({ agentId }) => agentId).join(''), 'bbbbcc');
    const ports = [members[0]!.seat.masterPort, ...members.slice(0, 4).map(({ seat }) => seat.ports['p'])];
    assert.equal(new Set(ports).size, 5);
  });

  it('tries each rack, and follows constraints, spreads and affinities', async () => {
    const agentsFor = async (count: number, keys: object): Promise<string> => {
      const cluster = clusterOf(0);
      cluster.addAgent('a', agent(5), { rack: 'r1' });
      cluster.addAgent('b', agent(3), { rack: 'r2' });
      cluster.addAgent('c', `${agent(3)};gpus:2`, { rack: 'r2' });
      cluster.apply(gang('g', count, keys));
      await cluster.until(() => cluster.live('g').length === count);
      return cluster.agentsOf('g').join('');
    };
    assert.equal(await agentsFor(6, { gang: { within: 'rack' } }), 'bbbccc');
    assert.equal(await agentsFor(3, { constraints: ['hostname UNIQUE'] }), 'abc');
    assert.equal(await agentsFor(6, { constraints: ['rack GROUP_BY 2'] }), 'aaabbb');
    assert.equal(await agentsFor(4, { spread: ['rack'] }), 'aabb');
    assert.equal(await agentsFor(4, { affinity: ['rack IS r2'] }), 'bbbc');
    assert.equal(await agentsFor(2, { gpus: 1 }), 'cc');
  });

  it('does not take the agents that suit another gang with other host paths', () => {
    const allowing = (...hostPaths: string[]) => ({
      hostPaths,
      readOnlyHostPaths: [],
      allowedCapabilities: [],
      allowPrivileged: false,
      devices: [],
      shareTypes: [],
    });
    const sites = new Sites([{ ...AGENT, hostAccess: allowing('/srv') }]);
    const suited = (path: string): readonly number[] =>
      sites.suitedTo({ role: '*', cpus: 1, memMb: 32, hostAccess: allowing(path) }, undefined).sites;
    assert.deepEqual([suited('/srv'), suited('/opt')], [[0], []]);
  });

  it('keeps nothing on a draining agent, and starts on one that joins', async () => {
    const cluster = clusterOf(2);
    cluster.apply(job('blocker', 1));
    await cluster.until(() => cluster.launches.length === 1);
    cluster.apply(gang('g', 8));
    await cluster.until(() => queueOf(cluster)[0]?.kept_agents === 2);
    assert.ok(
      cluster.world.commit({
        kind: 'agent-mode',
        agentId: 'b' as AgentId,
        mode: { kind: 'draining', deadlineMs: 5000, maxGraceMs: null, markGone: false },
      }).ok,
    );
    await cluster.until(() => queueOf(cluster)[0]?.kept_agents === 0);
    assert.match(queueOf(cluster)[0]!.reason, /the agent is draining \(1 agent\)/);
    cluster.addAgent('c', agent(5));
    await cluster.until(() => cluster.live('g').length === 8);
    assert.equal(cluster.agentsOf('g').join(''), 'aaaccccc');
  });

  it('is refused at apply if it could never fit, with the numbers', () => {
    const cluster = clusterOf(0);
    cluster.apply({ name: 'idle', instances: 0 });
    for (const id of 'abc') cluster.addAgent(id, agent(4), { rack: id === 'a' ? 'r1' : 'r2' });
    setQuota(cluster.world, quota('team', {}, { cpus: 5 }));
    const refuses = (spec: object, message: RegExp): void =>
      assert.throws(() => cluster.apply(spec), { message });
    refuses(
      gang('g', 13),
      /^job g: count: at most 12 of the gang's 13 tasks fit into the empty cluster, with cpus 1, mem 32 MB each\./,
    );
    refuses(gang('g', 9, { gang: { within: 'rack' } }), /at most 8 of .* \(within one rack\)/);
    refuses(
      gang('g', 4, { constraints: ['hostname UNIQUE'] }),
      /at most 3 of .* \(constraint hostname UNIQUE\)/,
    );
    refuses(
      gang('g', 5, { constraints: ['rack IS r1'] }),
      /at most 4 of .* ruled out: constraint rack IS r1 \(2 agents\)/,
    );
    refuses(gang('g', 2, { gang: { within: 'row' } }), /at most 0 of .*\. No agent qualifies: /);
    refuses(gang('g', 6, { role: 'team/a' }), /needs cpus 6, and the quota limit of role team is 5;/);
    cluster.apply(gang('g', 12));
  });
});

describe('preemption and gangs', () => {
  const low = { priority: 10, retries: 3 };

  it('takes a single task before a gang of its priority, and then the whole gang', async () => {
    const cluster = clusterOf(2);
    cluster.apply(gang('g', 7, low), { name: 'single', cpus: 1, priority: 10 });
    await cluster.until(() => cluster.launches.length === 8);
    const urgent = { cpus: 1, priority: 90, preempt: true };
    cluster.apply({ name: 'first', ...urgent });
    await cluster.until(() => cluster.live('first').length === 1);
    assert.deepEqual([cluster.live('g').length, cluster.live('single').length], [7, 0]);
    cluster.apply({ name: 'second', ...urgent });
    await cluster.until(() => cluster.live('second').length === 1 && cluster.live('g').length === 0);
  });

  it('kills nothing for a gang unless all of it then fits, and no more than it needs', async () => {
    const cluster = clusterOf(2);
    cluster.apply(
      { name: 'low', cpus: 1, instances: 6, priority: 10 },
      { name: 'high', cpus: 1, instances: 2, priority: 95 },
    );
    await cluster.until(() => cluster.launches.length === 8);
    cluster.apply(gang('huge', 7, { priority: 90, preempt: true }));
    await cluster.until(() => queueOf(cluster).length === 1);
    await cluster.run(1000);
    assert.equal(cluster.launches.length, 8);
    cluster.apply(gang('fits', 4, { priority: 90, preempt: true }));
    await cluster.until(() => cluster.live('fits').length === 4);
    assert.deepEqual([cluster.live('low').length, cluster.triesOf('low').length], [2, 6]);
  });

  it('says that a victim was preempted, and that tasks without a retry cannot be', async () => {
    const cluster = clusterOf(2, { urgent: 500 });
    const urgent = { priority: 90, preempt: true };
    cluster.apply(gang('victim', 6, { priority: 10, retries: 1, retryDelay: 0 }));
    await cluster.until(() => cluster.launches.length === 6);
    cluster.apply(gang('urgent', 8, urgent));
    await cluster.until(() => cluster.triesOf('victim').length === 12);
    assert.equal(
      stateOf(cluster.mirror, 'victim').lastFailure!.message,
      'the task was preempted by a job of priority 90',
    );
    cluster.apply(gang('again', 8, urgent));
    await cluster.until(() => queueOf(cluster)[0]?.job === 'again');
    assert.match(
      queueOf(cluster)[0]!.reason,
      /; it cannot preempt 6 tasks of a lower priority, whose jobs have no retry left$/,
    );
  });

  it('spares single tasks if the end of one gang makes enough space', async () => {
    const cluster = clusterOf(2);
    cluster.apply(gang('victim', 6, low), { name: 'lowest', cpus: 1, instances: 2, priority: 5 });
    await cluster.until(() => cluster.launches.length === 8);
    cluster.apply(gang('urgent', 5, { priority: 90, preempt: true }));
    await cluster.until(() => cluster.live('urgent').length === 5 && cluster.live('victim').length === 0);
    assert.deepEqual([cluster.live('lowest').length, cluster.triesOf('lowest').length], [2, 2]);
  });

  it("kills its own role's tasks for a gang that the quota limit holds up", async () => {
    const cluster = clusterOf(2);
    setQuota(cluster.world, quota('team', {}, { cpus: 4 }));
    cluster.apply({ name: 'low', role: 'team', cpus: 1, instances: 3, priority: 10 });
    await cluster.until(() => cluster.launches.length === 3);
    cluster.apply(gang('urgent', 3, { role: 'team', priority: 90, preempt: true }));
    await cluster.until(() => cluster.live('urgent').length === 3);
    assert.deepEqual([cluster.live('low').length, cluster.triesOf('low').length], [1, 3]);
  });
});
