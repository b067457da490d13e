import assert from 'node:assert/strict';
import { workHash } from '../../../../../lib/platform/orchestrator/jobs/triggers.js';
import { parseSpec, type JobSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('a working directory', () => {
  for (const volumes of [[], [{ path: 'data', size: 1 }]]) {
    it(`reaches the agent of a service with ${volumes.length} volumes`, async () => {
      const cluster = new ModelCluster(1, 2);
      cluster.apply({ name: 'web', command: 'serve', workingDir: 'app', volumes });
      await cluster.healthy('web');
      assert.deepEqual(
        cluster.live().map(({ info }) => info.launch?.working_dir),
        ['app'],
      );
    });
  }

  it('runs a one-off job again when it changes', () => {
    const hashes = [undefined, 'a', 'b'].map((workingDir) =>
      workHash(parseSpec({ kind: 'job', name: 'j', command: 'work', workingDir }) as JobSpec, 1),
    );
    assert.equal(new Set(hashes).size, 3);
  });
});
