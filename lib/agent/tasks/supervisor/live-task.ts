import {
  LONGEST_TIMER_MS,
  assert,
  type Clock,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import type { ProcessIdentity } from '../../common/platform/index.js';
import type { Groups } from './groups.js';
import type { Limitation, Stop } from './port.js';
import { killGroup, killProcess } from './signals.js';
import { signalsAll } from './stop.js';
import type { Strays } from './strays.js';

type State =
  /** The intent to start is being written to the journal; there is no process yet. */
  | { readonly kind: 'intended'; readonly cancelled: boolean }
  /** The process is being started. A kill that comes now is delivered as soon as there is a pid. */
  | { readonly kind: 'spawning'; readonly graceMs: number | undefined }
  | { readonly kind: 'running'; readonly pid: number; readonly kill: PendingKill | undefined }
  | { readonly kind: 'ended'; readonly pid: number; readonly atMs: number };

interface PendingKill {
  readonly deadlineMs: number;
  readonly timer: TimerHandle;
  /** The task's descendants that have left its process group. */
  readonly strays: readonly ProcessIdentity[];
}

/** How often to check whether a group that was told to stop has exited. */
const GROUP_LOOK_MS = 20;

/**
 * The process of one task as the supervisor knows it: its pid and, once a kill is requested, the state of that kill.
 */
export class LiveTask {
  /** The limit or failed health check for which the process was first killed, if any. */
  limitation: Limitation | undefined;
  /** True if the process is a wrapper, such as an OCI runtime. The stop signal then goes to its descendants instead. */
  relaysSignals = false;
  stop: Stop | undefined;
  /** When this supervisor began to spawn the process, by the monotonic clock. */
  spawnedMs: number | undefined;
  /** Whether the leader's pid has been reused. That cannot happen to a child, which keeps its pid until it is reaped. */
  isReplaced: () => boolean = () => false;
  private readonly clock: Clock;
  private readonly timers: Timers;
  private readonly groups: Groups;
  private readonly strays: Strays;
  private state: State = { kind: 'intended', cancelled: false };
  private groupGoneMs: number | undefined;
  private deadline: TimerHandle | undefined;

  constructor(clock: Clock, timers: Timers, groups: Groups, strays: Strays) {
    this.clock = clock;
    this.timers = timers;
    this.groups = groups;
    this.strays = strays;
  }

  get pid(): number | undefined {
    return this.state.kind === 'running' || this.state.kind === 'ended' ? this.state.pid : undefined;
  }

  /** The last monotonic time at which the process group's id certainly belonged to this task. */
  get endedMs(): number {
    assert(this.state.kind === 'ended', () => `asked for the end of a task that is ${this.state.kind}`);
    return this.state.atMs;
  }

  /** Begins the start, once the intent is durable. Returns false if the task was killed meanwhile and must not start. */
  begin(): boolean {
    assert(this.state.kind === 'intended', () => `a task begins once, not when ${this.state.kind}`);
    if (this.state.cancelled) return false;
    this.state = { kind: 'spawning', graceMs: undefined };
    return true;
  }

  running(pid: number): void {
    assert(this.state.kind === 'spawning', () => `process ${pid} started while ${this.state.kind}`);
    const { graceMs } = this.state;
    this.state = { kind: 'running', pid, kill: undefined };
    if (graceMs !== undefined) this.kill(graceMs);
  }

  /** Kills the process after `leftMs`, because it has then run for `limitMs`, its maximum completion time. */
  limitRunTime(limitMs: number, leftMs: number = limitMs): void {
    this.deadline = this.timers.after(Math.min(leftMs, LONGEST_TIMER_MS), () => {
      if (leftMs > LONGEST_TIMER_MS) return this.limitRunTime(limitMs, leftMs - LONGEST_TIMER_MS);
      const message = `The maximum completion time of ${limitMs / 1000} s was reached`;
      this.kill(0, { reason: 'MAX_COMPLETION_TIME_REACHED', message });
    });
  }

  kill(graceMs: number, limitation?: Limitation): void {
    switch (this.state.kind) {
      case 'intended':
        this.state = { kind: 'intended', cancelled: true };
        break;
      case 'spawning':
        this.state = { kind: 'spawning', graceMs: Math.min(graceMs, this.state.graceMs ?? Infinity) };
        break;
      case 'running':
        if (this.state.kill === undefined) this.limitation = limitation;
        this.killRunning(this.state.pid, this.state.kill, graceMs);
        break;
      case 'ended':
        break;
    }
  }

  /**
   * Handles the exit of the leader, which was reaped in this turn, and calls back with whether a kill was requested.
   * The group's number cannot have been reused yet: remaining members keep it, and pids are allocated cyclically.
   * Members that were told to stop get the rest of the grace period, since a shell dies at once while its child may
   * still be saving data.
   */
  ended(done: (killed: boolean) => void, sinceMs: number = this.clock.monotonicMs()): void {
    assert(this.state.kind === 'running', () => `a process exited while ${this.state.kind}`);
    const { pid, kill } = this.state;
    const now = this.clock.monotonicMs();
    if (this.isReplaced()) this.groupGoneMs = -Infinity;
    const waits = kill !== undefined && now < kill.deadlineMs;
    if (waits && this.groupGoneMs === undefined && !this.groups.lives(pid, sinceMs)) {
      // Kill any member that was forked since the last scan.
      killGroup(pid, 'SIGKILL');
      this.groupGoneMs = now;
    }
    if (waits && (this.groupGoneMs === undefined || kill.strays.some((one) => this.strays.lives(one)))) {
      this.timers.after(GROUP_LOOK_MS, () => this.ended(done, sinceMs));
      return;
    }
    kill?.timer.cancel();
    this.deadline?.cancel();
    this.signal(pid, kill?.strays ?? [], 'SIGKILL');
    this.state = { kind: 'ended', pid, atMs: this.groupGoneMs ?? now };
    done(kill !== undefined);
  }

  private killRunning(pid: number, earlier: PendingKill | undefined, graceMs: number): void {
    const deadlineMs = this.clock.monotonicMs() + graceMs;
    if (earlier !== undefined && earlier.deadlineMs <= deadlineMs) return;
    earlier?.timer.cancel();
    const strays = earlier?.strays ?? (this.isReplaced() ? [] : this.strays.of(pid));
    if (earlier === undefined && graceMs > 0) {
      // Signal the container's processes directly, since runc does not pass on SIGWINCH, which stops Apache.
      const first = this.strays.childrenAmong(pid, strays);
      const asked = signalsAll(this.stop, first[0]?.pid) ? strays : first;
      if (this.relaysSignals && asked.length > 0) this.signalStrays(asked, this.stop?.signal ?? 'SIGTERM');
      else this.signal(pid, strays, 'SIGTERM');
      // A stopped process would not notice the SIGTERM before its grace period is over.
      this.signal(pid, strays, 'SIGCONT');
    }
    if (graceMs === 0) this.signal(pid, strays, 'SIGKILL');
    const timer = this.timers.after(graceMs, () => this.signal(pid, strays, 'SIGKILL'));
    this.state = { kind: 'running', pid, kill: { deadlineMs, timer, strays } };
  }

  private signal(leader: number, strays: readonly ProcessIdentity[], signal: NodeJS.Signals): void {
    // While the supervisor waits for descendants outside the group, the group may be gone and its id reused.
    if (this.groupGoneMs === undefined && !this.isReplaced()) killGroup(leader, signal);
    this.signalStrays(strays, signal);
  }

  private signalStrays(strays: readonly ProcessIdentity[], signal: NodeJS.Signals | number): void {
    for (const stray of strays) if (this.strays.lives(stray)) killProcess(stray.pid, signal);
  }
}
