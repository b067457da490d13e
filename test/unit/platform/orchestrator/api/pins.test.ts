import assert from 'node:assert/strict';
import {
  restartWrites,
  scaleWrites,
  undoWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const WEB = {
  name: 'web',
  image: 'web:1',
  pull: 'always',
  instances: 3,
  health: { command: 'true' },
} as const;

const imageOf = ({ info }: ModelTask): string => info.container!.docker!.image;

/** Its agents report digests, and its registry has a new build whenever it is asked. */
function clusterWithRegistry(reports: (task: ModelTask) => boolean = () => true): ModelCluster {
  const cluster = new ModelCluster(1, 3);
  let builds = 0;
  cluster.observers.push(() => {
    for (const task of cluster.live())
      if (task.facts.state === 'TASK_RUNNING' && task.facts.imageDigest === undefined && reports(task))
        cluster.update(task, { imageDigest: imageOf(task).split('@')[1] ?? `build${++builds}` });
  });
  return cluster;
}

async function builds(cluster: ModelCluster): Promise<string> {
  await cluster.run(1000);
  await cluster.healthy('web');
  return cluster
    .live()
    .map(({ facts }) => facts.imageDigest?.slice('build'.length) ?? '?')
    .join('');
}

describe('the tag of an image', () => {
  const kinds: Record<string, Partial<ServiceInput>> = {
    stateless: {},
    'per-agent': { instances: 'per-agent' },
    stateful: { volumes: [{ path: 'data', size: 1 }], mounts: ['data:/data'], startOrder: 'parallel' },
  };
  for (const [kind, more] of Object.entries(kinds)) {
    it(`is resolved once for a ${kind} service, also after a failover`, async () => {
      const cluster = clusterWithRegistry();
      cluster.apply({ ...WEB, ...more });
      assert.equal(await builds(cluster), '111');
      cluster.failOver();
      for (const task of cluster.live()) cluster.end(task, 'TASK_GONE');
      assert.equal(await builds(cluster), '111');
      assert.equal([...cluster.tasks.values()].filter((task) => imageOf(task) === 'web:1').length, 1);
      assert.deepEqual(cluster.service('web').pinned_images, ['web:1@build1']);
    });
  }

  it('has its build again after a rollback, and a new one when the failed spec is applied again', async () => {
    const cluster = clusterWithRegistry();
    cluster.apply(WEB);
    await builds(cluster);
    for (const attempt of [2, 3]) {
      cluster.apply({ ...WEB, env: { FAULT: 'crash' }, update: { minHealthy: 0 } });
      await cluster.until(() => cluster.service('web').pinned_images[0] === `web:1@build${attempt}`);
      await cluster.until(() => cluster.service('web').version === 2 * attempt - 1);
      assert.equal(await builds(cluster), '111');
    }
  });

  for (const [pull, expected] of [
    ['always', ['222', '333']],
    ['missing', ['111', '111']],
  ] as const) {
    it(`with pull: ${pull} gives the builds ${expected.join(' and ')} after a restart and a change`, async () => {
      const cluster = clusterWithRegistry();
      cluster.apply({ ...WEB, pull });
      await builds(cluster);
      cluster.call((situation) => restartWrites(situation, { name: 'web' }));
      const restarted = await builds(cluster);
      cluster.apply({ ...WEB, pull, env: { A: 'b' } });
      assert.deepEqual([restarted, await builds(cluster)], expected);
    });
  }

  it('returns to the earlier build when a restart is undone', async () => {
    const cluster = clusterWithRegistry();
    cluster.apply(WEB);
    await builds(cluster);
    cluster.call((situation) => restartWrites(situation, { name: 'web' }));
    assert.equal(await builds(cluster), '222');
    cluster.call((situation) => undoWrites(situation, { name: 'web', version: 0, abandon_volumes: false }));
    assert.equal(await builds(cluster), '111');
  });

  for (const pull of ['always', 'missing'] as const) {
    it(`with pull: ${pull} does not return to an older build when a change is taken back`, async () => {
      const cluster = clusterWithRegistry();
      const first = { ...WEB, pull, update: { watchFor: 0 } };
      cluster.apply(first);
      await builds(cluster);
      cluster.apply({ ...first, pull: 'always', env: { DEBUG: '1' } });
      assert.equal(await builds(cluster), '222');
      cluster.apply(first);
      assert.equal(await builds(cluster), pull === 'always' ? '333' : '222');
    });
  }

  it('is pinned after an upgrade by the next instance, and no instance is replaced', async () => {
    let older: (task: ModelTask) => boolean = () => true;
    const cluster = clusterWithRegistry((task) => !older(task));
    cluster.apply(WEB);
    assert.equal(await builds(cluster), '???');
    const before = new Set(cluster.live());
    older = (task) => before.has(task);
    for (const instances of [4, 5]) {
      cluster.call((situation) => scaleWrites(situation, { name: 'web', instances }));
      await builds(cluster);
    }
    assert.equal(await builds(cluster), '???11');
  });

  it('replaces an instance that turns out to run another build', async () => {
    const cluster = clusterWithRegistry();
    cluster.apply(WEB);
    await builds(cluster);
    cluster.update(cluster.live()[0]!, { imageDigest: 'build9' });
    assert.equal(await builds(cluster), '111');
  });
});
