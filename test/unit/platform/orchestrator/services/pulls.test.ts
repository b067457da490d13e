import assert from 'node:assert/strict';
import { ModelCluster } from '../support/model-cluster.js';

describe('a deployment whose instance pulls its image', () => {
  let cluster: ModelCluster;
  const state = (): string | undefined => cluster.service('web').deployment?.state;

  async function report(pullSteps: number): Promise<void> {
    for (const task of cluster.live())
      cluster.update(task, { state: 'TASK_STARTING', pullSteps, message: 'Pulling' });
    await cluster.run(10_000);
  }

  beforeEach(async () => {
    cluster = new ModelCluster(1, 3);
    cluster.apply({ name: 'web', image: 'web:1', env: { FAULT: 'staging' }, update: { deadline: 30 } });
    await cluster.run(5000);
  });

  it('outlasts its deadline while the pull makes progress, and fails once that stops', async () => {
    for (let steps = 1; steps <= 10; steps++) await report(steps);
    assert.deepEqual(
      [state(), cluster.service('web').problems.map(({ kind }) => kind)],
      ['running', ['pulling']],
    );
    await cluster.run(25_000);
    assert.equal(state(), 'failed');
  });

  it('fails if the registry never answers', async () => {
    for (let i = 0; i < 4; i++) await report(0);
    assert.equal(state(), 'failed');
  });

  it('fails if each pull breaks off halfway', async () => {
    for (let i = 0; i < 10; i++) {
      await report(1);
      for (const task of cluster.live())
        cluster.update(task, {
          state: 'TASK_FAILED',
          terminal: true,
          reason: 'REASON_CONTAINER_LAUNCH_FAILED',
        });
      await cluster.run(5000);
    }
    assert.equal(state(), 'failed');
  });
});
