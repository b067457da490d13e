import assert from 'node:assert/strict';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import { AllocatedCluster } from '../../../platform/orchestrator/support/allocated-cluster.js';
import { World } from '../world.js';
import { quota, setQuota } from './quota-support.js';
import { Team, addAgent } from './teams.js';

const LOSS = { kind: 'agent-unreachable', agentId: 'a' as AgentId, attachment: 1 } as const;
const WEB = { name: 'web', role: 'mine', cpus: 2, unreachable: { replaceAfter: 0 } };

describe('a role at its quota limit that loses an agent', () => {
  it('gets a replacement for its instance, and no more than its limit once the agent is back', async () => {
    const cluster = new AllocatedCluster({ a: 'cpus:2;mem:999;disk:999' });
    setQuota(cluster.world, quota('mine', {}, { cpus: 2 }));
    cluster.apply(WEB);
    await cluster.run(10_000);
    cluster.addAgent('b', 'cpus:8;mem:999;disk:999');
    cluster.world.commit(LOSS);
    await cluster.run(10_000);
    cluster.addAgent('a', 'cpus:2;mem:999;disk:999');
    cluster.apply({ ...WEB, name: 'more' });
    await cluster.run(30_000);
    assert.deepEqual(
      cluster.launches.map(({ name, agentId }) => `${name} ${agentId}`),
      ['web a', 'web b'],
    );
  });

  it('gets no offer for the task of a Mesos framework', () => {
    const world = new World();
    addAgent(world, 'a', 'cpus:2;mem:200');
    setQuota(world, quota('mine', {}, { cpus: 2, mem: 200 }));
    const team = new Team(world, 'F', 'mine', { capabilities: ['PARTITION_AWARE'] });
    team.launch(team.offers()[0]!, 2, 200);
    addAgent(world, 'b', 'cpus:4;mem:400');
    world.commit(LOSS);
    world.advance(2_000);
    assert.deepEqual(team.offered(), []);
  });
});
