import assert from 'node:assert/strict';
import { restartWrites, undoWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

describe("the check of an image's VOLUME paths on the agent", () => {
  let cluster: ModelCluster;
  beforeEach(() => {
    cluster = new ModelCluster(1, 1);
  });

  const newest = (): ModelTask => [...cluster.tasks.values()].at(-1)!;

  /** Resolves with whether the task that the last change starts is checked. */
  async function isChecked(): Promise<boolean> {
    const before = cluster.tasks.size;
    await cluster.run(60_000);
    assert.ok(cluster.tasks.size > before);
    return newest().info.launch?.requires_volumes === true;
  }

  function apply(keys: Partial<ServiceInput> = {}): Promise<boolean> {
    cluster.apply({ name: 'db', image: 'app:1', ...keys });
    return isChecked();
  }

  function restart(): Promise<boolean> {
    cluster.call((situation) => restartWrites(situation, { name: 'db' }));
    return isChecked();
  }

  /** Makes the record of `db` one that release 0.6.0 stored. */
  function age(): void {
    cluster.call(({ world }) => {
      const records = new ServiceRecords(world, 'db');
      return [{ key: records.key, value: { ...records.desired(), requiresVolumes: undefined } }];
    });
  }

  it('covers a new service through an update, a restart and an undo', async () => {
    assert.deepEqual([await apply(), await restart(), await apply({ env: { A: '1' } })], [true, true, true]);
    cluster.call((situation) => undoWrites(situation, { name: 'db', version: 1, abandon_volumes: false }));
    assert.equal(await isChecked(), true);
  });

  it('leaves out a service that keeps its files, unless Compose has given it volumes', async () => {
    const keeps = { restart: { keepFiles: true } };
    assert.equal(await apply(keeps), false);
    const annotations = { 'compose.keeps-image-volumes': 'true' };
    assert.equal(await apply({ ...keeps, annotations, env: { A: '1' } }), true);
  });

  it('covers a service of an earlier release from its next image on', async () => {
    await apply();
    age();
    assert.deepEqual(
      [await restart(), await apply({ env: { A: '1' } }), await apply({ image: 'app:2' })],
      [false, false, true],
    );
  });

  it('leaves out a service of an earlier release for as long as it runs without a volume', async () => {
    await apply();
    age();
    cluster.update(newest(), { unkeptVolumes: ['/data'] });
    await cluster.run(1000);
    assert.equal(await apply({ image: 'app:2' }), false);
    cluster.update(newest(), { unkeptVolumes: ['/data'] });
    await cluster.run(1000);
    assert.equal(await apply({ image: 'app:2', tmpfs: ['/data'] }), true);
  });
});
