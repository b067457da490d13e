import assert from 'node:assert/strict';
import { deleteWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { uploadsInUse } from '../../../../../lib/platform/orchestrator/api/upload-users.js';
import { ModelCluster } from '../support/model-cluster.js';

describe("a service's uploaded bundle", () => {
  it('is kept for a rollback until the service is deleted', async () => {
    const cluster = new ModelCluster(1, 3);
    const ids = ['a'.repeat(32), 'b'.repeat(32)];
    for (const upload of ids) {
      cluster.apply({
        name: 'web',
        command: 'web',
        instances: 2,
        bundle: { sha256: upload + upload, upload },
      });
      await cluster.healthy('web');
    }
    assert.deepEqual(uploadsInUse(cluster.truth), new Set(ids));
    cluster.call((situation) => deleteWrites(situation, { name: 'web', delete_volumes: false }));
    await cluster.until(() => uploadsInUse(cluster.truth).size === 0);
  });
});
