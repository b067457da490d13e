import assert from 'node:assert/strict';
import { serviceNames } from '../../../../../lib/platform/orchestrator/index.js';
import { SETTLE_MS, routed, withTeams } from '../claims/teams.js';

describe('the call Apply with prune and no manager', () => {
  it(
    'deletes nothing, unless the caller says that it means all services without a manager',
    withTeams(async (cluster) => {
      const names = async (): Promise<string[]> => {
        await cluster.time.sleep(SETTLE_MS);
        return serviceNames(cluster.leader.view.world());
      };
      await cluster.apply('admin', [routed('red', 'web', { hosts: ['web.test'] }, { instances: 0 })]);
      await assert.rejects(cluster.apply('admin', [], { prune: true }), /`prune` needs `manager`/);
      await cluster.apply('admin', [], { prune: true, dry_run: true });
      assert.equal((await names()).length, 1);
      await cluster.apply('admin', [], { prune: true, prune_without_manager: true });
      assert.deepEqual(await names(), []);
    }),
  );
});
