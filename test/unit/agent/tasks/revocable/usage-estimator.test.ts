import assert from 'node:assert/strict';
import type { EstimatedContainer, Quantities } from '../../../../../lib/agent/tasks/revocable/estimator.js';
import { UsageEstimator } from '../../../../../lib/agent/tasks/revocable/usage-estimator.js';

const TOTAL = { cpus: 4, mem: 1000 };

describe('the estimator of unused resources', () => {
  let estimator: UsageEstimator;
  let [timestamp, cpuSeconds] = [0, 0];
  beforeEach(() => (estimator = new UsageEstimator()));

  /** The estimate after ten seconds in which a task that holds the whole agent has used this much. */
  function after(cpus: number, memMb: number): Quantities {
    timestamp += 10;
    cpuSeconds += 10 * cpus;
    const usage = () => ({
      timestamp,
      cpus_user_time_secs: cpuSeconds,
      mem_rss_bytes: String(memMb * 2 ** 20),
    });
    return estimator.estimate({
      total: TOTAL,
      containers: [{ ...container('firm'), allocated: TOTAL, usage }],
    });
  }

  it('offers nothing of a new task, then what it leaves with a quarter of headroom', () => {
    assert.deepEqual(
      [after(2, 400), after(2, 400)],
      [
        { cpus: 0, mem: 0 },
        { cpus: 1.5, mem: 500 },
      ],
    );
  });

  it('falls at once with a peak, and rises twenty estimates later', () => {
    after(0, 0);
    assert.deepEqual(after(4, 900), { cpus: 0, mem: 0 });
    const later = Array.from({ length: 20 }, () => after(0, 0));
    assert.deepEqual(later.slice(-2), [{ cpus: 0, mem: 0 }, TOTAL]);
  });

  it('keeps revocable tasks while resources are unallocated, and offers no more', () => {
    const revocable = { ...container('revocable'), revocable: { cpus: 1, mem: 100 } };
    assert.deepEqual(estimator.estimate({ total: TOTAL, containers: [revocable] }), revocable.revocable);
    const containers = [revocable, { ...container('new'), allocated: { cpus: 4, mem: 500 } }];
    assert.deepEqual(estimator.estimate({ total: TOTAL, containers }), { cpus: 0, mem: 100 });
  });
});

function container(executorId: string): EstimatedContainer {
  return { frameworkId: 'f', executorId, allocated: {}, revocable: {}, usage: () => ({ timestamp: 0 }) };
}
