import {
  LONGEST_TIMER_MS,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../base/primitives/index.js';
import type { RestartPolicy } from '../../protocol/wire/index.js';
import type { AgentCheckpoint } from './checkpoint/checkpoint.js';
import type { RestartState } from './checkpoint/model.js';
import type { Checks } from './checks/checks.js';
import { taskProcess } from './processes/names.js';
import type { Ending, Processes } from './processes/processes.js';
import type { AgentTask, TaskLedger } from './ledger.js';
import { downStatus, endingStatus, restartedStatus } from './statuses.js';

export interface RestartOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** How long a new agent process waits for the masters before it restarts anything without them. */
  readonly confirmationMs: number;
}

/** A process that ran for this long counts as healthy, so its exit is not part of a crash loop. */
const SETTLED_MS = 60_000;
/** The minimum backoff, so that a delay of 0 does not keep the host busy. */
const SHORTEST_WAIT_MS = 100;
/**
 * If a stateful instance's restart is overdue by more than this when the agent starts, an operator may have replaced the
 * instance. It then restarts only once the masters confirm it.
 */
const ABANDONED_MS = 60_000;
/** Restarts are not reported while a task has this many uncommitted updates. A later update reports the state of its time. */
const BACKLOG = 4;
/** The start errors that mean a shortage on the host, which may be over by the next attempt. */
const SHORTAGES = new Set(['STORAGE', 'ENOSPC', 'EDQUOT', 'EAGAIN', 'ENOMEM', 'EMFILE', 'ENFILE']);

/**
 * Restarts the processes of tasks that have a restart policy, in their containers and with or without masters.
 *
 *     up ─► (the process and all its children are gone) ─► down ─► (back-off) ─► due ─► up
 */
export class TaskRestarter {
  private readonly options: RestartOptions;
  private readonly ledger: TaskLedger;
  private readonly processes: Processes;
  private readonly checks: Checks;
  private readonly backingOff: Map<AgentTask, TimerHandle> = new Map();
  /** Maps each task whose backoff is over to how long it waits for the masters: up to `confirmationMs`, or indefinitely. */
  private readonly due: Map<AgentTask, 'briefly' | 'until-confirmed'> = new Map();
  /** The tasks that this agent process has seen running. */
  private readonly seen: WeakSet<AgentTask> = new WeakSet();
  private masters: 'awaited' | 'absent' | 'confirmed' = 'awaited';
  private confirmationTimer: TimerHandle | undefined;

  constructor(options: RestartOptions, ledger: TaskLedger, processes: Processes, checks: Checks) {
    this.options = options;
    this.ledger = ledger;
    this.processes = processes;
    this.checks = checks;
  }

  /** Called when the masters have said which tasks they no longer want. */
  confirmed(): void {
    this.masters = 'confirmed';
    this.startDue();
  }

  started(task: AgentTask): void {
    this.seen.add(task);
    const { restarts } = task.record;
    if (restarts?.down === true)
      this.record(task, { ...restarts, down: false, sinceMs: this.options.clock.wallMs() });
  }

  /** Schedules the restart of a process that has ended. Returns false if it is not restarted, so the task must end. */
  schedule(task: AgentTask, ending: Ending): boolean {
    const { restarts: before, task: launched } = task.record;
    const policy = launched.restartPolicy;
    if (policy === undefined) return false;
    const isCounted = before?.down === true && isRepeat(ending, before);
    const hasRestartsLeft = (before?.count ?? 0) < (policy.maxRestarts ?? Infinity);
    if (!isCounted && !(hasRestartsLeft && isCurable(ending, policy, before !== undefined))) return false;
    const state = isCounted ? before : this.failed(task, policy, ending);
    const overdueMs = Math.max(0, this.options.clock.wallMs() - state.sinceMs) - state.waitMs;
    const mayBeReplaced = policy.stateful && !this.seen.has(task) && overdueMs > ABANDONED_MS;
    const timer = this.options.timers.after(Math.min(Math.max(0, -overdueMs), LONGEST_TIMER_MS), () => {
      this.backingOff.delete(task);
      this.due.set(task, mayBeReplaced ? 'until-confirmed' : 'briefly');
      this.startDue();
    });
    this.backingOff.set(task, timer);
    return true;
  }

  /** Cancels a scheduled restart. Returns whether the task had one. */
  cancel(task: AgentTask): boolean {
    this.backingOff.get(task)?.cancel();
    return this.backingOff.delete(task) || this.due.delete(task);
  }

  /** Makes a status update if the restart state has changed since the last one. Call it again when an update is committed. */
  report(task: AgentTask): void {
    const { restarts, restartsReported, pending } = task.record;
    if (restarts === undefined || restartsReported === true || pending.length >= BACKLOG) return;
    this.ledger.update(
      task,
      restarts.down ? downStatus(restarts) : this.checks.annotate(task, restartedStatus(restarts)),
    );
  }

  close(): void {
    this.confirmationTimer?.cancel();
    for (const task of this.backingOff.keys()) this.cancel(task);
    this.due.clear();
  }

  private failed(task: AgentTask, policy: RestartPolicy, ending: Ending): RestartState {
    const before = task.record.restarts;
    const nowMs = this.options.clock.wallMs();
    const exitMs = ending.kind === 'exited' ? ending.exit.atMs : undefined;
    const settled = before?.down === false && (exitMs ?? nowMs) - before.sinceMs >= SETTLED_MS;
    const failures = before === undefined || settled ? 1 : before.failures + 1;
    const state = {
      count: (before?.count ?? 0) + 1,
      down: true,
      message: endingStatus(ending).message,
      ...ownExit(ending),
      failures,
      // If the process was lost while no agent watched it, the time is unknown, and 0 makes it count as long ago.
      sinceMs: exitMs ?? (ending.kind === 'lost' && !this.seen.has(task) ? 0 : nowMs),
      waitMs: restartWaitMs(policy, failures),
    };
    this.record(task, state);
    const { count, message: cause, waitMs } = state;
    this.options.logger.info({ ...task.ref, count, cause, waitMs }, 'restarting the process of a task');
    return state;
  }

  private record({ ref }: AgentTask, restarts: RestartState): void {
    this.options.checkpoint.write({ op: 'restarts', ref, restarts });
  }

  private startDue(): void {
    if (this.masters === 'awaited') {
      this.confirmationTimer ??= this.options.timers.after(this.options.confirmationMs, () => {
        if (this.masters === 'awaited') this.masters = 'absent';
        this.startDue();
      });
      return;
    }
    for (const [task, waits] of this.due) {
      if (waits === 'until-confirmed' && this.masters !== 'confirmed') continue;
      this.due.delete(task);
      this.processes.restart(taskProcess(task.record.task));
    }
  }
}

function ownExit(ending: Ending): Pick<RestartState, 'exitStatus'> {
  const isOwn = ending.kind === 'exited' && !ending.killed && ending.limitation === undefined;
  return isOwn && 'exitCode' in ending.exit ? { exitStatus: ending.exit.exitCode } : {};
}

/** Returns the backoff after this many consecutive failures. The first restart is immediate. */
export function restartWaitMs({ delayMs, factor, maxDelayMs }: RestartPolicy, failures: number): number {
  if (failures === 1) return 0;
  const growth = Math.min(factor ** (failures - 2), Number.MAX_SAFE_INTEGER);
  return Math.max(SHORTEST_WAIT_MS, Math.round(Math.min(delayMs * growth, maxDelayMs)));
}

/**
 * Whether this ending is already counted. The supervisor reports the last process's end on each new connection, unless
 * it has dropped that record to start the next process.
 */
function isRepeat(ending: Ending, down: RestartState): boolean {
  if (ending.kind === 'exited') return ending.exit.atMs === down.sinceMs;
  return ending.kind === 'unrecorded' || (ending.kind === 'lost' && ending.reason !== 'rebooted');
}

/** Whether this ending calls for a restart: the task is not done or killed, and its container may work at the next attempt. */
function isCurable(ending: Ending, { mayFinish }: RestartPolicy, hasRestarted: boolean): boolean {
  switch (ending.kind) {
    case 'exited':
    case 'lost': {
      if (ending.kind === 'lost' && ending.reason !== 'holder-died') return false;
      const reason = ending.limitation?.reason;
      if (reason !== undefined)
        return reason === 'CONTAINER_LIMITATION_MEMORY' || reason === 'TASK_HEALTH_CHECK_STATUS_UPDATED';
      return ending.killed !== true && !(mayFinish && endingStatus(ending).state === 'FINISHED');
    }
    case 'not-started':
      return hasRestarted && SHORTAGES.has(ending.code);
    case 'cancelled':
    case 'unrunnable':
    case 'unrecorded':
      return false;
  }
}
