import { formatDuration, type Logger } from '../../../base/primitives/index.js';
import type { DiskStalls } from '../types.js';

/** A write that takes this long is a stall. ZooKeeper and etcd warn from the same duration on. */
const STALL_MS = 1000;
const RECENT_MS = 5 * 60_000;

/** Returns the part of a status message that says how long a log write has hung, or null if no write hangs. */
export function describeHungWrite({ hungMs }: DiskStalls): string | null {
  return hungMs === 0 ? null : `a write to its disk has hung for ${formatDuration(hungMs)}`;
}

/**
 * Measures and logs the log writes that hang. The histogram of sync durations cannot show them: it learns of a write
 * only when the write ends, and a stall of any length is one sample among thousands.
 */
export class DiskStallWatch {
  private readonly nowMs: () => number;
  private readonly logger: Logger;
  /** When the outstanding write began, or null if there is none. */
  private beganMs: number | null = null;
  private hungMs = 0;
  private endedTotalMs = 0;
  /** The stalls that ended lately, oldest first. They do not overlap, so there are at most 300. */
  private ended: { readonly atMs: number; readonly ms: number }[] = [];

  constructor(nowMs: () => number, logger: Logger) {
    this.nowMs = nowMs;
    this.logger = logger;
  }

  get stalls(): DiskStalls {
    const { hungMs } = this;
    const recentMs = this.recent().reduce((sum, { ms }) => sum + ms, hungMs);
    return { hungMs, recentMs, totalMs: this.endedTotalMs + hungMs };
  }

  writeBegan(atMs: number): void {
    this.beganMs = atMs;
  }

  writeEnded(): void {
    const ms = this.hungMs;
    this.beganMs = null;
    if (ms === 0) return;
    this.hungMs = 0;
    this.endedTotalMs += ms;
    this.ended = [...this.recent(), { atMs: this.nowMs(), ms }];
    this.logger.info({ stallMs: Math.round(ms) }, 'the write to the Raft log has ended');
  }

  /** Leaves a stall of the event loop out of the write's duration, because the disk may have answered at once. */
  loopStalled(ms: number): void {
    if (this.beganMs !== null) this.beganMs += ms;
  }

  /** Updates the age of the outstanding write. Call `loopStalled` first, or a paused process looks like a hung disk. */
  tick(): void {
    if (this.beganMs === null) return;
    const ms = this.nowMs() - this.beganMs;
    if (ms < STALL_MS) return;
    if (this.hungMs === 0)
      this.logger.warn({}, 'a write to the Raft log has hung for a second: check the disk');
    this.hungMs = Math.max(this.hungMs, ms);
  }

  private recent(): DiskStallWatch['ended'] {
    const sinceMs = this.nowMs() - RECENT_MS;
    return this.ended.filter(({ atMs }) => atMs > sinceMs);
  }
}
