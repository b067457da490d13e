// Tags: slow
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { TestCluster } from '../../../chaos/test-kit.js';
import { Tree } from '../../../lib/client/index.js';

describe('the test kit', () => {
  it('starts a cluster that keeps a write when its leader is killed, and removes it', async () => {
    const cluster = await TestCluster.start({ agents: 0 });
    const tree = new Tree({ addresses: cluster.addresses });
    try {
      await tree.create('/kept', Buffer.from('yes'));
      assert.notEqual(await cluster.killLeader(), await cluster.leader());
      assert.equal(Buffer.from((await tree.get('/kept')).data).toString(), 'yes');
    } finally {
      await tree.close();
      await cluster.stop();
    }
    assert.equal(existsSync(cluster.directory), false);
  });

  it('refuses an even number of masters', async () => {
    await assert.rejects(TestCluster.start({ masters: 2 }), { code: 'INVALID_ARGUMENT' });
  });
});
