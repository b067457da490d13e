import type { Clock, Logger, TimerHandle, Timers } from '../../../base/primitives/index.js';
import { UsageHistory, type Cause, type EvictionSample } from './history.js';

export interface Level {
  readonly free: number;
  /** The host is under pressure when `free` is below this. 0 turns eviction off. */
  readonly threshold: number;
}

/** Measures one resource of the host: how much is free, and how much each task uses. */
export interface Gauge<Task> {
  readonly resource: 'memory' | 'disk space' | 'inodes';
  /** The fastest rate at which a task can use the resource up. It sets the polling interval. */
  readonly fastestPerSecond: number;
  /** Reads the free amount, which is cheap. */
  level(): Promise<Level>;
  /** Measures what each task uses, which is expensive. */
  holdings(): Promise<EvictionSample<Task>['holdings']>;
  /** Deletes what no task needs, such as caches, while `isShort` returns true. */
  readonly reclaim?: (isShort: () => Promise<boolean>) => Promise<void>;
}

export interface WatchPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

const POLL_MS = { shortest: 200, longest: 2000 } as const;
/** While the free amount is steady, tasks are measured at most every `intervalMs`, and for at most `timeShare` of the time. */
const IDLE = { intervalMs: 60_000, timeShare: 0.005 } as const;

/** Polls the free amount of one resource, measures the tasks when it changes, and evicts the task that causes a shortage. */
export class PressureWatch<Task> {
  private readonly gauge: Gauge<Task>;
  private readonly evict: (cause: Cause<Task>, level: Level) => void;
  private readonly ports: WatchPorts;
  private readonly history: UsageHistory<Task> = new UsageHistory();
  private nextSampleMs = 0;
  private timer: TimerHandle | null = null;
  private closed = false;
  private failing = false;

  constructor(gauge: Gauge<Task>, evict: (cause: Cause<Task>, level: Level) => void, ports: WatchPorts) {
    this.gauge = gauge;
    this.evict = evict;
    this.ports = ports;
  }

  start(): void {
    void this.poll().then((waitMs) => {
      if (!this.closed) this.timer = this.ports.timers.after(waitMs, () => this.start());
    });
  }

  close(): void {
    this.closed = true;
    this.timer?.cancel();
  }

  /** Polls once, and evicts a task if needed. Resolves with the milliseconds until the next poll. Never rejects. */
  async poll(): Promise<number> {
    const { gauge, ports } = this;
    try {
      const level = await gauge.level();
      if (level.threshold === 0) return POLL_MS.longest;
      if (this.isSampleDue(level)) await this.sampleAndEvict(level);
      this.failing = false;
      const safeMs = (1000 * (level.free - level.threshold)) / gauge.fastestPerSecond;
      return Math.round(Math.min(Math.max(safeMs, POLL_MS.shortest), POLL_MS.longest));
    } catch (error) {
      if (!this.failing && !this.closed)
        ports.logger.warn(
          { error: String(error) },
          `cannot measure ${gauge.resource}, so no task is evicted for it`,
        );
      this.failing = true;
      return POLL_MS.longest;
    }
  }

  private isSampleDue(level: Level): boolean {
    const { latest } = this.history;
    if (latest === undefined || this.ports.clock.monotonicMs() >= this.nextSampleMs) return true;
    return hasMoved(latest.free, level);
  }

  private async sampleAndEvict(before: Level): Promise<void> {
    const { gauge, history } = this;
    const { clock } = this.ports;
    const startedMs = clock.monotonicMs();
    const holdings = await gauge.holdings();
    const { free, threshold } = await gauge.level();
    const atMs = clock.monotonicMs();
    this.nextSampleMs = atMs + Math.max(IDLE.intervalMs, (atMs - startedMs) / IDLE.timeShare);
    // The level moved during the measurement, which may therefore be incomplete. Measure again at the next poll.
    if (hasMoved(before.free, { free, threshold })) this.nextSampleMs = atMs;
    history.add({ atMs, free, holdings }, threshold);
    const cause = history.cause(threshold);
    if (cause === undefined) return;
    // Reclaiming changes the level, so measure again at the next poll.
    this.nextSampleMs = atMs;
    const isShort = async (): Promise<boolean> => !this.closed && (await gauge.level()).free < threshold;
    await gauge.reclaim?.(isShort);
    const level = await gauge.level();
    if (this.closed || level.free >= (cause.stateful ? threshold / 2 : threshold)) return;
    // Forget the samples, so that another eviction needs new growth, even if the resource is freed slowly.
    history.clear();
    this.evict(cause, level);
  }
}

/** Whether the level has changed enough to measure again. Near the threshold, a smaller change is enough. */
function hasMoved(freeBefore: number, { free, threshold }: Level): boolean {
  return Math.abs(free - freeBefore) >= Math.max(threshold / 16, (free - threshold) / 4);
}
