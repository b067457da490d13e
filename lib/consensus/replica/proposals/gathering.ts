import type { TimerHandle, Timers } from '../../../base/primitives/index.js';
import { countTaskCommands } from '../../state/index.js';

/** How long the leader gathers once the previous entry is committed. Its answers bring new commands within this time. */
export const GATHER_MS = 4;
/** The longest time from one entry to the next, so that distant masters still have several entries in flight. */
export const LONGEST_GATHER_MS = 25;
/** A single task has at most three commands under way at once, so this many come from a stream of tasks. */
export const STREAM_COMMANDS = 4;

/**
 * Decides whether the leader holds an entry back, so that more commands share its round of messages and syncs.
 *
 * Only commands about tasks wait, because many tasks run side by side and none of them is slowed much. A client of the
 * znode tree often waits for each write before it sends the next, so any other command sends the entry at once. The
 * leader gathers only after an entry that was full enough, so the commands of a single task never wait.
 */
export class Gathering {
  private readonly timers: Timers;
  private readonly nowMs: () => number;
  private readonly due: () => void;
  /** The commands for the next entry, or Infinity if one of them cannot wait. */
  private commands = 0;
  private waitsUntilMs = -Infinity;
  private timer: TimerHandle | null = null;

  /** `due` is called when an entry that waits may be appended. */
  constructor(timers: Timers, nowMs: () => number, due: () => void) {
    this.timers = timers;
    this.nowMs = nowMs;
    this.due = due;
  }

  /** Whether the next entry has only the commands of a single task, or of a few. */
  get hasFewTaskCommands(): boolean {
    return this.commands < STREAM_COMMANDS;
  }

  add(subBatch: Uint8Array): void {
    if (this.commands < Infinity) this.commands += countTaskCommands(subBatch) ?? Infinity;
  }

  /** Returns false if the entry must be appended now. Otherwise `due` will be called. */
  holdBack(isLogCommitted: boolean): boolean {
    if (this.commands === Infinity) return false;
    const nowMs = this.nowMs();
    if (isLogCommitted && this.waitsUntilMs > nowMs + GATHER_MS) {
      this.waitsUntilMs = nowMs + GATHER_MS;
      this.cancelTimer();
    }
    const leftMs = this.waitsUntilMs - nowMs;
    // Timers have a resolution of one millisecond.
    if (leftMs < 1) return false;
    this.timer ??= this.timers.after(Math.round(leftMs), this.expired);
    return true;
  }

  /** Starts the next entry. Call it when the leader has appended or dropped the gathered commands. */
  taken(): void {
    if (this.commands < Infinity)
      this.waitsUntilMs = this.commands >= STREAM_COMMANDS ? this.nowMs() + LONGEST_GATHER_MS : -Infinity;
    this.commands = 0;
    this.cancelTimer();
  }

  private cancelTimer(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private readonly expired = (): void => {
    this.timer = null;
    this.due();
  };
}
