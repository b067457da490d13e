import type { TimerHandle, Timers } from '../../base/index.js';

/** The periods that CheckInfo and HealthCheck share. */
interface Periods {
  readonly delay_seconds?: number;
  readonly interval_seconds?: number;
  readonly timeout_seconds?: number;
}

/** An interval of 0 must not keep the agent busy. */
const SHORTEST_INTERVAL_MS = 100;
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** Runs one probe again and again, each an interval after the end of the one before. */
export class Checker<Result> {
  private readonly timers: Timers;
  private readonly periods: Periods;
  private readonly probe: (signal: AbortSignal) => Promise<Result>;
  private readonly onResult: (result: Result) => void;
  private timer: TimerHandle | null = null;
  private running: AbortController | null = null;

  /** `probe` must settle soon after its signal is aborted, and never reject. */
  constructor(
    timers: Timers,
    periods: Periods,
    probe: Checker<Result>['probe'],
    onResult: Checker<Result>['onResult'],
  ) {
    this.timers = timers;
    this.periods = periods;
    this.probe = probe;
    this.onResult = onResult;
  }

  /** The defaults are Mesos's. */
  start(): void {
    this.after((this.periods.delay_seconds ?? 15) * 1000, () => void this.run());
  }

  stop(): void {
    this.timer?.cancel();
    this.running?.abort();
    this.running = null;
  }

  private async run(): Promise<void> {
    const { timeout_seconds: timeout = 20, interval_seconds: interval = 10 } = this.periods;
    const running = (this.running = new AbortController());
    if (timeout > 0) this.after(timeout * 1000, () => running.abort());
    const result = await this.probe(running.signal);
    if (this.running !== running) return;
    this.after(Math.max(interval * 1000, SHORTEST_INTERVAL_MS), () => void this.run());
    this.onResult(result);
  }

  private after(delayMs: number, callback: () => void): void {
    this.timer?.cancel();
    this.timer = this.timers.after(Math.min(delayMs, LONGEST_TIMER_MS), callback);
  }
}
