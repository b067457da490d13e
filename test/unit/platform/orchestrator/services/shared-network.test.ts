import assert from 'node:assert/strict';
import {
  forecastReplacements,
  runningWorkload,
} from '../../../../../lib/platform/orchestrator/forecast/index.js';
import { locateNetwork } from '../../../../../lib/platform/orchestrator/services/shared-network.js';
import { parseSpec, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('a service with networkOf', () => {
  const web = { name: 'web', image: 'app', network: 'cluster' };
  const side = { ...web, name: 'side', networkOf: 'web' };

  async function running(owner: Partial<ServiceInput> = {}): Promise<ModelCluster> {
    const cluster = new ModelCluster(1, 4);
    for (const id of cluster.agents.keys()) cluster.changeAgent(id, { network: { joined: true, fault: '' } });
    cluster.apply({ ...web, ...owner }, side);
    await cluster.run(120_000);
    return cluster;
  }

  const agentsOf = (cluster: ModelCluster, name: string): string[] =>
    cluster.service(name).instances.flatMap(({ agent_id, ready }) => (ready ? agent_id : []));

  const events: Record<string, (cluster: ModelCluster, agentId: string) => void> = {
    drained: (cluster, id) => cluster.changeAgent(id, { mode: 'draining' }),
    lost: (cluster, id) => cluster.setReachable(id, false),
  };
  for (const [name, happen] of Object.entries(events))
    it(`follows the other service when their agent is ${name}`, async () => {
      const cluster = await running();
      const first = agentsOf(cluster, 'web')[0]!;
      assert.deepEqual(agentsOf(cluster, 'side'), [first]);
      happen(cluster, first);
      await cluster.run(900_000);
      const second = agentsOf(cluster, 'web')[0]!;
      assert.notEqual(second, first);
      assert.deepEqual(agentsOf(cluster, 'side'), [second]);
    });

  for (const [replaceAfter, cause] of [
    [60, undefined],
    ['never', 'network'],
  ] as const)
    it(`does what the forecast of a host's loss says, if the other's replaceAfter is ${replaceAfter}`, async () => {
      const cluster = await running({ unreachable: { replaceAfter, forgetAfter: 'never' } });
      const [world, lost] = [cluster.truth, agentsOf(cluster, 'web')[0]!];
      const { replaced, unplaced } = forecastReplacements({
        agents: world.agents().map((facts) => ({ facts, unused: cluster.free(facts.id), withheld: null })),
        workloads: world.owners().flatMap((owner) => runningWorkload(world, owner) ?? []),
        quotas: [],
        lostAgentIds: new Set([lost]),
        withoutRegistry: new Set(),
      }).find(({ workload }) => workload.name === 'side')!;
      cluster.setReachable(lost, false);
      await cluster.run(900_000);
      assert.deepEqual([replaced, unplaced?.cause], [agentsOf(cluster, 'side').length, cause]);
    });

  it("never joins another role's service", async () => {
    const cluster = await running({ role: 'other', networkUsers: ['side'] });
    assert.equal(cluster.live().length, 1);
    assert.match(JSON.stringify(cluster.service('side')), /needs a service web in the role \*/);
  });

  it("needs the other service's consent if its author is limited", async () => {
    const limited = { spec: parseSpec(side), grant: { root: false, privileged: false } };
    assert.ok('obstacle' in locateNetwork((await running()).truth, limited)!);
    assert.ok('agentId' in locateNetwork((await running({ networkUsers: ['side'] })).truth, limited)!);
  });

  it('is refused what needs an address of its own', () => {
    assert.throws(() => parseSpec({ ...side, ports: ['http'] }), /must be set in web/);
    assert.throws(
      () => parseSpec({ ...side, health: { type: 'tcp', portNumber: 80 } }),
      /other than commands/,
    );
    assert.throws(() => parseSpec({ ...side, network: 'host' }), /needs `network: cluster`/);
  });
});
