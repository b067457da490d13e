import assert from 'node:assert/strict';
import { ClusterClock } from '../../../../../lib/consensus/replica/leadership/cluster-clock.js';

describe('the cluster’s clock', () => {
  const HOUR_MS = 3_600_000;
  let nowMs: number;
  let offsetMs: number;
  let shownMs: number;
  let clock: ClusterClock;

  beforeEach(() => {
    nowMs = offsetMs = shownMs = 0;
    const wallMs = (): number => nowMs + offsetMs;
    clock = new ClusterClock({ wallMs, nowMs: () => nowMs, appliedStampMs: () => shownMs });
  });

  /** Stamps an entry after `ms`, which is applied at once. */
  function after(ms: number): number {
    nowMs += ms;
    shownMs = Math.max(shownMs, clock.stampMs());
    return shownMs;
  }

  it('runs at half speed after the leader’s clock is set back, until that clock has caught up', () => {
    offsetMs = HOUR_MS;
    assert.equal(after(10), HOUR_MS + 10);
    offsetMs = 0;
    assert.equal(after(10), HOUR_MS + 10);
    for (let i = 0; i < 1000; i++) after(1);
    assert.equal(after(0), HOUR_MS + 510);
    after(2 * HOUR_MS);
    assert.equal(after(5), nowMs);
  });

  it('never goes back behind the time that an earlier leader has recorded', () => {
    shownMs = HOUR_MS;
    after(0);
    shownMs = 2 * HOUR_MS;
    assert.equal(after(100), 2 * HOUR_MS);
    assert.equal(after(100), 2 * HOUR_MS + 50);
  });
});
