import type { Clock } from '../../base/primitives/index.js';
import { Histogram } from './histogram.js';

const RECENT = { samples: 64, withinMs: 10 * 60_000 } as const;

/** Also keeps the extremes, and the last few durations, because the doctor and medians are about the present. */
export class RecentHistogram extends Histogram {
  private readonly clock: Clock;
  private readonly durationsMs = new Float64Array(RECENT.samples);
  private readonly timesMs = new Float64Array(RECENT.samples).fill(-Infinity);
  private next = 0;
  count = 0;
  minMs = 0;
  maxMs = 0;

  constructor(clock: Clock) {
    super();
    this.clock = clock;
  }

  override observe(ms: number): void {
    super.observe(ms);
    if (++this.count === 1 || ms < this.minMs) this.minMs = ms;
    if (ms > this.maxMs) this.maxMs = ms;
    this.durationsMs[this.next] = ms;
    this.timesMs[this.next] = this.clock.monotonicMs();
    this.next = (this.next + 1) % RECENT.samples;
  }

  get lastMs(): number {
    return this.durationsMs.at(this.next - 1)!;
  }

  /** In ascending order. */
  recentMs(): number[] {
    const sinceMs = this.clock.monotonicMs() - RECENT.withinMs;
    return Array.from(this.durationsMs.filter((_, i) => this.timesMs[i]! >= sinceMs).sort());
  }
}
