import type { Clock, Logger, Timers } from '../../../base/primitives/index.js';
import type { Platform, TaskMark } from '../../common/platform/index.js';
import { killProcess } from './signals.js';

interface EndedTask extends Omit<TaskMark, 'leaderIsOurs' | 'isRecent'> {
  /** The monotonic time just before the task's leader was spawned. Absent for an adopted task. */
  readonly spawnedMs?: number | undefined;
  /** The monotonic time at which the leader's pid became free. That may be long ago if writing `exit.json` was slow. */
  readonly endedMs: number;
}

interface Waiting {
  readonly task: EndedTask;
  readonly done: () => void;
}

/** The most rounds of SIGKILL. A process that survives them hangs in the kernel, and the task's end is reported anyway. */
const ROUNDS = 100;
const ROUND_MS = 10;
/** How long a freed pid is assumed not to be reused, since pids are allocated cyclically. */
const PID_REST_MS = 500;
/** The pause between two sweeps, as a multiple of the time that a scan of the host's processes took. */
const PAUSE_FACTOR = 10;

/**
 * Kills what is left of tasks whose first process has exited: children in the background, and daemons that left the
 * process group. One scan of the host's processes serves all tasks that ended meanwhile.
 */
export class Sweeper {
  private readonly platform: Platform;
  private readonly clock: Clock;
  private readonly timers: Timers;
  private readonly logger: Logger;
  private waiting: Waiting[] = [];
  private busy = false;

  constructor(platform: Platform, clock: Clock, timers: Timers, logger: Logger) {
    this.platform = platform;
    this.clock = clock;
    this.timers = timers;
    this.logger = logger;
  }

  /** Calls `done` once no live process of the task is left. */
  sweep(task: EndedTask, done: () => void): void {
    this.waiting.push({ task, done });
    if (this.busy) return;
    this.busy = true;
    this.timers.soon(() => this.begin());
  }

  private begin(): void {
    const batch = this.waiting;
    this.waiting = [];
    if (batch.length === 0) this.busy = false;
    else this.round(batch, 0);
  }

  private round(batch: readonly Waiting[], n: number): void {
    const startedMs = this.clock.monotonicMs();
    const left = this.platform.membersOf(
      batch.map(({ task }) => ({
        ...task,
        leaderIsOurs: startedMs - task.endedMs < PID_REST_MS,
        isRecent: startedMs - (task.spawnedMs ?? -Infinity) < PID_REST_MS,
      })),
    );
    const tookMs = this.clock.monotonicMs() - startedMs;
    for (const pid of left) killProcess(pid, 'SIGKILL');
    if (left.length > 0 && n < ROUNDS) {
      this.timers.after(Math.max(ROUND_MS, tookMs), () => this.round(batch, n + 1));
      return;
    }
    if (left.length > 0) this.logger.warn({ pids: left }, 'processes of a terminated task survived SIGKILL');
    this.timers.after(tookMs * PAUSE_FACTOR, () => this.begin());
    for (const { done } of batch) done();
  }
}
