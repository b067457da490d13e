import assert from 'node:assert/strict';
import { ModelCluster } from './support/model-cluster.js';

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
