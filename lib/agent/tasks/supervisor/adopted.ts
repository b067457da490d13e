import fs from 'node:fs';
import type { Clock, Timers } from '../../../base/primitives/index.js';
import type { Platform } from '../../common/platform/index.js';
import { openPidfd, pidfdWaitStatus } from '../../common/platform/pidfd.js';
import type { LeaderProcess } from './journal.js';

/** Called when an adopted process has ended, with its wait status, or with undefined if the host cannot provide it. */
type OnEnd = (waitStatus: number | undefined) => void;

interface Watch {
  readonly leader: LeaderProcess;
  readonly pidfd: number | undefined;
  readonly onEnd: OnEnd;
  /** When the process was first seen to have ended, by the monotonic clock. */
  endedMs?: number;
}

const LOOK_MS = 100;
/** The pause between polls is at least this multiple of a poll's duration, so polling takes a fiftieth of the time at most. */
const PAUSE_FACTOR = 50;
/** How long to wait for a process to be reaped. A container's process 1 may reap its orphans late, or never. */
const COLLECTION_MS = 3000;

/** Polls the processes of a supervisor that died. They are not this supervisor's children, so it gets no SIGCHLD. */
export class Adopted {
  private readonly platform: Platform;
  private readonly clock: Clock;
  private readonly timers: Timers;
  private readonly watches: Set<Watch> = new Set();

  constructor(platform: Platform, clock: Clock, timers: Timers) {
    this.platform = platform;
    this.clock = clock;
    this.timers = timers;
  }

  watch(leader: LeaderProcess, onEnd: OnEnd): void {
    // Open no pidfd for a guessed leader: it may be a mere child, whose exit status is not the task's.
    const opened = leader.guessed === true ? undefined : openPidfd(leader.pid);
    // Check the leader after opening the pidfd, since its pid may have been reused before.
    const pidfd = this.lives(leader) ? opened : undefined;
    if (opened !== undefined && pidfd === undefined) fs.closeSync(opened);
    if (this.watches.size === 0) this.timers.after(LOOK_MS, () => this.look());
    this.watches.add({ leader, pidfd, onEnd });
  }

  /** Whether another process now has the leader's pid, so that the process group's id is no longer the task's either. */
  isReplaced({ pid, startTime }: LeaderProcess): boolean {
    return (this.platform.startTime(pid) ?? startTime) !== startTime;
  }

  private lives({ pid, startTime }: LeaderProcess): boolean {
    return this.platform.startTime(pid) === startTime;
  }

  private look(): void {
    const startedMs = this.clock.monotonicMs();
    const ended = [...this.watches].filter(({ leader }) => !this.lives(leader));
    const tookMs = this.clock.monotonicMs() - startedMs;
    for (const watch of ended) this.settle(watch, startedMs);
    if (this.watches.size > 0) this.timers.after(Math.max(LOOK_MS, PAUSE_FACTOR * tookMs), () => this.look());
  }

  private settle(watch: Watch, nowMs: number): void {
    const { pidfd, onEnd } = watch;
    const status = pidfd === undefined ? 'unknown' : pidfdWaitStatus(pidfd);
    watch.endedMs ??= nowMs;
    if (status === 'pending' && nowMs - watch.endedMs < COLLECTION_MS) return;
    this.watches.delete(watch);
    if (pidfd !== undefined) fs.closeSync(pidfd);
    onEnd(typeof status === 'number' ? status : undefined);
  }
}
