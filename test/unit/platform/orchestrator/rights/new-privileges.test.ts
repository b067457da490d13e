import assert from 'node:assert/strict';
import { restartWrites, undoWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { ModelCluster } from '../support/model-cluster.js';

const WEB = { name: 'web', image: 'web:1' };

async function gainsPrivileges(cluster: ModelCluster): Promise<boolean | undefined> {
  await cluster.run(60_000);
  return cluster.live()[0]!.info.launch!.new_privileges;
}

describe('a service with an image that release 0.2.0 stored', () => {
  let cluster: ModelCluster;

  beforeEach(() => {
    cluster = new ModelCluster(1, 0);
    cluster.apply(WEB);
    const { key, value } = cluster.truth.record('service/web')!;
    cluster.call(() => [{ key, value: { ...value, mayGainPrivileges: undefined } }]);
    cluster.addAgent('a0');
  });

  it('keeps no_new_privs until its spec changes, and gets it back with an undo', async () => {
    const restart = () => cluster.call((situation) => restartWrites(situation, { name: 'web' }));
    const undo = (version: number) =>
      cluster.call((situation) => undoWrites(situation, { name: 'web', version, abandon_volumes: false }));
    const seen = [await gainsPrivileges(cluster)];
    for (const step of [
      restart,
      () => cluster.apply({ ...WEB, image: 'web:2' }),
      restart,
      () => undo(1),
      () => undo(3),
    ]) {
      step();
      seen.push(await gainsPrivileges(cluster));
    }
    assert.deepEqual(seen, [false, false, true, true, false, true]);
  });

  it('is not restarted by a Compose file whose no-new-privileges now has a key', async () => {
    await cluster.healthy('web');
    cluster.apply({ ...WEB, noNewPrivileges: true });
    assert.deepEqual([await gainsPrivileges(cluster), cluster.tasks.size], [false, 1]);
    cluster.apply({ ...WEB, image: 'web:2', noNewPrivileges: true });
    assert.deepEqual([await gainsPrivileges(cluster), cluster.tasks.size], [false, 2]);
  });
});
