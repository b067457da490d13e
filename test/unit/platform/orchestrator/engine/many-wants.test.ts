import assert from 'node:assert/strict';
import { agent, clusterOf } from '../support/gangs.js';

describe('more launches on one agent than one call takes', () => {
  it('are sent in several calls', async () => {
    const cluster = clusterOf(1);
    cluster.apply({ name: 'fat', instances: 40, cpus: 0.01, mem: 1, env: { A: '€'.repeat(30_000) } });
    await cluster.until(() => cluster.live('fat').length === 40);
  });
});

describe('more wants than one round grants', () => {
  /** How many instances the services have when the first are launched. */
  async function firstCounts(cpusPerAgent: number): Promise<number[]> {
    const cluster = clusterOf(0);
    const names = Array.from({ length: 110 }, (_, i) => `s${i}`);
    for (const id of 'abcd') cluster.addAgent(id, agent(cpusPerAgent));
    for (const name of names) cluster.apply({ name, instances: 10, cpus: 0.01, mem: 1 });
    await cluster.until(() => cluster.launches.length > 0);
    return [...new Set(names.map((name) => cluster.mirror.parts(`service/${name}`, 'instance').length))].sort(
      (a, b) => a - b,
    );
  }

  it('are served service by service while space is ample', async () =>
    assert.deepEqual(await firstCounts(8), [0, 10]));

  it('are served in turns while it is not', async () => assert.deepEqual(await firstCounts(1), [3, 4]));
});
