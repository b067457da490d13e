import assert from 'node:assert/strict';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('a service that waits for an agent to join the cluster network', () => {
  it('says why, and is launched as soon as one has', async () => {
    const cluster = new ModelCluster(1, 1);
    const report = async (network: { joined: boolean; fault: string }): Promise<void> => {
      cluster.setNetwork('a0', network);
      await cluster.run(2000);
    };
    await report({ joined: false, fault: '' });
    cluster.apply({ name: 'web', command: 'run', network: 'cluster' });
    await cluster.run(2000);
    await report({ joined: false, fault: 'install nftables' });
    assert.match(JSON.stringify(cluster.service('web').waiting), /install nftables/);
    await report({ joined: true, fault: '' });
    assert.equal(cluster.live().length, 1);
  });
});

describe('the first service in the cluster network', () => {
  const JOINED = { joined: true, fault: '' };

  /** Two of its three agents have joined, one after the other. */
  async function starting(more: Partial<ServiceInput> = {}): Promise<ModelCluster> {
    const cluster = new ModelCluster(1, 3);
    for (const id of cluster.agents.keys())
      cluster.changeAgent(id, { network: { joined: false, fault: '' } });
    cluster.apply({ name: 'web', command: 'run', network: 'cluster', instances: 3, ...more });
    await cluster.run(1000);
    for (const id of ['a0', 'a1']) {
      cluster.setNetwork(id, JOINED);
      await cluster.run(1000);
    }
    return cluster;
  }

  const hosts = (cluster: ModelCluster): number =>
    new Set(cluster.live().map(({ facts }) => facts.agentId)).size;

  for (const stateful of [false, true])
    it(`is spread over agents that join one after the other, if it is ${stateful ? 'stateful' : 'stateless'}`, async () => {
      const cluster = await starting({ stateful });
      cluster.setNetwork('a2', JOINED);
      await cluster.run(3000);
      assert.equal(hosts(cluster), 3);
    });

  it('does not wait for an agent that says why it cannot join', async () => {
    const cluster = await starting();
    cluster.setNetwork('a2', { joined: false, fault: 'install nftables' });
    await cluster.run(1000);
    assert.equal(hosts(cluster), 2);
  });

  it('waits for 10 s at most, and says why', async () => {
    const cluster = await starting();
    assert.match(JSON.stringify(cluster.service('web').waiting), /other agents are still joining/);
    await cluster.run(9000);
    assert.equal(hosts(cluster), 2);
  });
});
