import type { Clock } from '../../../base/primitives/index.js';
import { Histogram, LONG_BUCKETS_MS, RecentHistogram } from '../../../cluster/metrics/index.js';

/** The histograms of a master's durations, such as log syncs. They are created before the components that fill them. */
export class MasterTimings {
  readonly sync: RecentHistogram;
  readonly commit: RecentHistogram;
  readonly flush: RecentHistogram;
  readonly apply = new Histogram();
  readonly allocation: RecentHistogram;
  readonly launch = new Histogram(LONG_BUCKETS_MS);

  constructor(clock: Clock) {
    this.sync = new RecentHistogram(clock);
    this.flush = new RecentHistogram(clock);
    this.commit = new RecentHistogram(clock);
    this.allocation = new RecentHistogram(clock);
  }

  /** Returns the timers that Mesos's `/metrics/snapshot` has. */
  mesosMetrics(): [name: string, value: number][] {
    return [
      ['allocator/mesos/allocation_runs', this.allocation.count],
      ...mesosTimer('allocator/mesos/allocation_run_ms', this.allocation),
      ...mesosTimer('registrar/state_store_ms', this.commit),
    ];
  }
}

const QUANTILES = { min: 0, p50: 0.5, p90: 0.9, p95: 0.95, p99: 0.99, p999: 0.999, p9999: 0.9999, max: 1 };

/**
 * Returns a Mesos timer's keys: the last duration and recent quantiles. As in Mesos, a timer without samples has no
 * keys.
 */
function mesosTimer(name: string, histogram: RecentHistogram): [string, number][] {
  const sorted = histogram.recentMs();
  if (sorted.length === 0) return [];
  return [
    [name, histogram.lastMs],
    [`${name}/count`, sorted.length],
    ...Object.entries(QUANTILES).map(([key, share]): [string, number] => [
      `${name}/${key}`,
      sorted[Math.round(share * (sorted.length - 1))]!,
    ]),
  ];
}
