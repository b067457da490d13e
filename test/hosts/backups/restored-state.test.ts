import assert from 'node:assert/strict';
import path from 'node:path';
import { tepui } from '../../support/tepui-process.js';
import { BackupCluster } from './support/backup-cluster.js';

describe('a cluster that goes back to a snapshot from before its backups', () => {
  let cluster: BackupCluster;
  before(async () => (cluster = await BackupCluster.start({ masters: 1, agents: 0 })));
  after(() => cluster.stop());

  async function snapshot(...args: string[]): Promise<void> {
    const { code, stderr } = await tepui(['snapshot', ...args], { env: cluster.env });
    assert.equal(code, 0, stderr);
  }

  it('goes on with its backups, and can configure the same repository again', async () => {
    const file = path.join(cluster.dir, 'before.snapshot');
    await snapshot('save', file);
    await cluster.configure();
    await snapshot('restore', file, '--online', '--yes');
    await cluster.succeeds('backups run');
    await cluster.configure();
    await cluster.succeeds('backups run');
  });
});
