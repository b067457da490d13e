// Tags: slow
import assert from 'node:assert/strict';
import { serviceNames } from '../../../../../lib/platform/orchestrator/index.js';
import { SETTLE_MS, routed, withTeams, type Teams } from '../claims/teams.js';

function specs(count: number, release: string, padding: string = ''): object[] {
  const keys = { instances: 0, health: { path: '/' }, env: { RELEASE: release, PADDING: padding } };
  return Array.from({ length: count }, (_, i) =>
    routed('red', `web-${i}`, { hosts: [`${release}.web-${i}.test`] }, keys),
  );
}

function versions(cluster: Teams): number[] {
  return serviceNames(cluster.leader.view.world()).map((name) => cluster.records(name).desired()!.version);
}

describe('one apply', () => {
  it(
    'creates, updates and prunes 1,000 services',
    withTeams(async (cluster) => {
      await cluster.apply('admin', specs(1000, 'one'));
      await cluster.apply('admin', specs(1000, 'two'));
      assert.deepEqual(versions(cluster), Array(1000).fill(2));
      await cluster.apply('admin', [], { prune: true, prune_without_manager: true });
      await cluster.time.sleep(SETTLE_MS);
      assert.deepEqual(versions(cluster), []);
    }),
  );

  it(
    'changes nothing if it does not fit into one commit, and its dry run says so',
    withTeams(async (cluster) => {
      const padding = 'x'.repeat(60_000);
      await cluster.apply('admin', specs(75, 'one', padding));
      for (const dry_run of [true, false])
        await assert.rejects(cluster.apply('admin', specs(75, 'two', padding), { dry_run }), {
          code: 'TOO_LARGE',
          message: /exceed the 8 MiB of one commit, so nothing was changed; change fewer at a time$/,
        });
      assert.deepEqual(versions(cluster), Array(75).fill(1));
    }),
  );
});
