import assert from 'node:assert/strict';
import { SeededRandom } from '../../../../../lib/base/primitives/index.js';
import { Granter } from '../../../../../lib/platform/orchestrator/engine/grants.js';
import { Mirror } from '../../../../../lib/platform/orchestrator/engine/world.js';
import { clusterOf, job } from '../support/gangs.js';

describe('a round with 1,000 matches of one role', () => {
  function granted(eachMs: number): number {
    let nowMs = 0;
    const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
    const make = () => {
      nowMs += eachMs;
      return { writes: [], operations: [] };
    };
    const matches = Array.from({ length: 1000 }, () => ({
      owner: 'service/web' as const,
      role: 'a',
      parts: [],
      make,
    }));
    return new Granter({ clock, random: new SeededRandom(1) }, new Mirror().stopwatch).grant(matches).made
      .size;
  }

  it('launches all of them if each is quick', () => assert.equal(granted(0.5), 1000));

  it('leaves most for later rounds if their templates are slow', () => assert.equal(granted(21), 5));
});

describe('the tasks that a waiting gang reads', () => {
  it('are those of jobs and those that are being killed, until they end', async () => {
    const cluster = clusterOf(2, { batch: 2000 });
    const leaving = () => cluster.mirror.leavingTasks().map(({ id }) => id.split('.')[0]);
    cluster.apply({ name: 'web', instances: 2, cpus: 0.1 }, job('batch', 1));
    await cluster.until(() => cluster.launches.length === 3);
    assert.deepEqual(leaving(), ['batch']);
    await cluster.until(() => cluster.live('batch').length === 0);
    cluster.apply({ name: 'web', instances: 1, cpus: 0.1 });
    await cluster.until(() => cluster.live('web').some(({ killRequested }) => killRequested));
    assert.deepEqual(leaving(), ['web']);
    await cluster.until(() => cluster.live('web').length === 1);
    assert.deepEqual(leaving(), []);
  });
});
