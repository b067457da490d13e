import type { Clock } from '../../base/index.js';
import { Histogram, LONG_MS } from '../../metrics/index.js';

const RECENT = { samples: 64, withinMs: 10 * 60_000 } as const;

/** Also keeps the last few durations, because the doctor asks about the present. */
class RecentHistogram extends Histogram {
  private readonly clock: Clock;
  private readonly durationsMs = new Float64Array(RECENT.samples);
  private readonly timesMs = new Float64Array(RECENT.samples).fill(-Infinity);
  private next = 0;

  constructor(clock: Clock) {
    super();
    this.clock = clock;
  }

  override observe(ms: number): void {
    super.observe(ms);
    this.durationsMs[this.next] = ms;
    this.timesMs[this.next] = this.clock.monotonicMs();
    this.next = (this.next + 1) % RECENT.samples;
  }

  /** In ascending order. */
  recentMs(): number[] {
    const sinceMs = this.clock.monotonicMs() - RECENT.withinMs;
    return Array.from(this.durationsMs.filter((_, i) => this.timesMs[i]! >= sinceMs).sort());
  }
}

/** The durations that the parts of a master report. It is made before them. */
export class MasterTimings {
  readonly sync: RecentHistogram;
  readonly commit = new Histogram();
  readonly apply = new Histogram();
  readonly allocation = new Histogram();
  readonly launch = new Histogram(LONG_MS);

  constructor(clock: Clock) {
    this.sync = new RecentHistogram(clock);
  }
}
