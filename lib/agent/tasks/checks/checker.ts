import { LONGEST_TIMER_MS, type TimerHandle, type Timers } from '../../../base/primitives/index.js';

/** The periods that CheckInfo and HealthCheck share. */
interface Periods {
  readonly delay_seconds?: number;
  readonly interval_seconds?: number;
  readonly timeout_seconds?: number;
}

/** The minimum time between probes, so that an interval of 0 does not keep the agent busy. */
const SHORTEST_INTERVAL_MS = 100;
const SLOWDOWN = 1.5;

/** Runs a probe repeatedly. The interval counts from the end of the previous probe. */
export class Checker<Result> {
  private readonly timers: Timers;
  private readonly periods: Periods;
  private readonly probe: (signal: AbortSignal) => Promise<Result>;
  private readonly onResult: (result: Result) => void;
  private readonly isAwaited: (result: Result) => boolean;
  /** The wait before the next probe while the first success is awaited. It grows with each probe, up to the interval. */
  private hurryMs = SHORTEST_INTERVAL_MS;
  private timer: TimerHandle | null = null;
  private running: AbortController | null = null;
  private isSuspended = false;
  private suspensions = 0;

  /**
   * `probe` must settle soon after its signal is aborted, and never reject. Probes run more often than the interval
   * until `isAwaited` first returns false for a result.
   */
  constructor(
    timers: Timers,
    periods: Periods,
    probe: Checker<Result>['probe'],
    onResult: Checker<Result>['onResult'],
    isAwaited: Checker<Result>['isAwaited'],
  ) {
    this.timers = timers;
    this.periods = periods;
    this.probe = probe;
    this.onResult = onResult;
    this.isAwaited = isAwaited;
  }

  /** Schedules the first probe. The defaults for the delay, interval and timeout are Mesos's. */
  start(): void {
    this.after((this.periods.delay_seconds ?? 15) * 1000, () => void this.run());
  }

  stop(): void {
    this.timer?.cancel();
    this.running?.abort();
    this.running = null;
  }

  /** Starts no probe until `resume`, and discards the result of a running one. */
  suspend(): void {
    this.isSuspended = true;
    this.suspensions++;
  }

  resume(): void {
    this.isSuspended = false;
  }

  private async run(): Promise<void> {
    const tryAgain = (): void => this.after(SHORTEST_INTERVAL_MS, () => void this.run());
    if (this.isSuspended) return tryAgain();
    const { suspensions } = this;
    const { timeout_seconds: timeout = 20, interval_seconds: interval = 10 } = this.periods;
    const running = (this.running = new AbortController());
    if (timeout > 0) this.after(timeout * 1000, () => running.abort());
    const result = await this.probe(running.signal);
    if (this.running !== running) return;
    if (this.suspensions !== suspensions) return tryAgain();
    if (!this.isAwaited(result)) this.hurryMs = Infinity;
    this.after(
      Math.max(Math.min(interval * 1000, this.hurryMs), SHORTEST_INTERVAL_MS),
      () => void this.run(),
    );
    this.hurryMs *= SLOWDOWN;
    this.onResult(result);
  }

  private after(delayMs: number, callback: () => void): void {
    this.timer?.cancel();
    this.timer = this.timers.after(Math.min(delayMs, LONGEST_TIMER_MS), callback);
  }
}
