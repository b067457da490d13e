import { appendAt, type Clock, type TimerHandle, type Timers } from '../../base/primitives/index.js';
import type { VolumeDirectory } from '../../protocol/wire/index.js';
import type { AgentCheckpoint } from './checkpoint/checkpoint.js';
import { awaitsVolumes } from './checkpoint/model.js';
import type { AgentTask, TaskLedger } from '../tasks/ledger.js';
import { agentFaultStatus, volumeBusyStatus, volumeWaitStatus } from '../tasks/statuses.js';
import { runKey, runOfTask, taskKey, type AttachedVolume, type TaskToRun } from '../common/types.js';

export interface GuardOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly clock: Clock;
  readonly timers: Timers;
  /** How long a launch waits for the task that still uses its volume, on top of that task's grace period. */
  readonly volumeWaitMs: number;
}

export interface GuardHooks {
  /** Called when the task may start, once that decision is durable. */
  readonly onAdmitted: (task: AgentTask) => void;
  /** Whether the supervisor is still killing processes of which the agent has no record. Those could be using any volume. */
  readonly hasUnrecorded: () => boolean;
}

interface User {
  /** The key of the task or executor run that uses the volume. The tasks of a run share the run's volumes. */
  readonly owner: string;
  /** The task or executor as status messages name it, such as `task web.1`. */
  readonly name: string;
  readonly graceMs: number;
}

interface Claim {
  readonly volume: VolumeDirectory;
  readonly lock: string | undefined;
  readonly user: User;
}

interface Wait {
  /** When the wait began, by the monotonic clock. */
  readonly sinceMs: number;
  /** The longest grace period among the tasks and executors that this task has waited for. */
  graceMs: number;
}

const LOOK_MS = 50;
const UNRECORDED: User = { owner: '', name: 'a process of which the agent has no record', graceMs: 0 };

/**
 * Lets only one task or executor use each unshared volume at a time, even if the masters launch a second one. A task
 * counts as using its volumes until the supervisor has seen all its processes exit.
 */
export class VolumeGuard {
  private readonly options: GuardOptions;
  private readonly ledger: TaskLedger;
  private readonly hooks: GuardHooks;
  /** The waiting tasks, in the order of their launches. */
  private readonly waiting: Map<AgentTask, Wait> = new Map();
  private timer: TimerHandle | null = null;

  constructor(options: GuardOptions, ledger: TaskLedger, hooks: GuardHooks) {
    this.options = options;
    this.ledger = ledger;
    this.hooks = hooks;
  }

  /** Whether a task that is about to be recorded must wait for a volume. Its executor run must already be recorded. */
  mustWait(task: TaskToRun): boolean {
    return this.claimsOf(task).length > 0 && this.conflictOf(task, this.claims()) !== undefined;
  }

  isUsed(volume: VolumeDirectory): boolean {
    return this.claims().has(keyOf(volume));
  }

  /** Whether a process may write to the volume, including one of which the agent has no record. */
  mayBeUsed(volume: VolumeDirectory): boolean {
    return this.isUsed(volume) || this.hooks.hasUnrecorded();
  }

  /** Holds a task in the phase `waiting` until its volumes are free, or its wait times out. */
  hold(task: AgentTask): void {
    this.waiting.set(task, { sinceMs: this.options.clock.monotonicMs(), graceMs: 0 });
    this.schedule();
  }

  close(): void {
    this.timer?.cancel();
    this.waiting.clear();
  }

  private schedule(): void {
    if (this.waiting.size === 0) return;
    this.timer ??= this.options.timers.after(LOOK_MS, () => {
      this.timer = null;
      this.look();
      this.schedule();
    });
  }

  private look(): void {
    const claims = this.claims();
    for (const [task, wait] of this.waiting) {
      const conflict = this.conflictOf(task.record.task, claims);
      if (task.phase !== 'waiting') this.waiting.delete(task);
      else if (conflict !== undefined) this.keepWaiting(task, conflict, wait);
      else {
        this.admit(task);
        addClaims(claims, this.claimsOf(task.record.task));
      }
    }
  }

  private keepWaiting(task: AgentTask, { volume, user }: Claim, wait: Wait): void {
    wait.graceMs = Math.max(wait.graceMs, user.graceMs);
    const limitMs = wait.graceMs + this.options.volumeWaitMs;
    if (this.options.clock.monotonicMs() - wait.sinceMs >= limitMs)
      this.ledger.end(task, volumeBusyStatus(volume.id, user.name, limitMs));
    else if (task.record.lastSequence === 0) this.ledger.update(task, volumeWaitStatus(volume.id, user.name));
  }

  private admit(task: AgentTask): void {
    this.waiting.delete(task);
    const { checkpoint } = this.options;
    checkpoint.attempt({ op: 'admitted', ref: task.ref }, (durable) => {
      if (task.phase !== 'waiting') return;
      if (!durable) return this.ledger.end(task, agentFaultStatus(checkpoint.fault!));
      task.phase = 'active';
      this.hooks.onAdmitted(task);
    });
  }

  private conflictOf(task: TaskToRun, claims: ReadonlyMap<string, readonly User[]>): Claim | undefined {
    for (const { volume, lock, user } of this.claimsOf(task)) {
      const other = claims.get(keyOf(volume, lock))?.find(({ owner }) => owner !== user.owner);
      if (other !== undefined || this.hooks.hasUnrecorded())
        return { volume, lock, user: other ?? UNRECORDED };
    }
    return undefined;
  }

  /** Returns the tasks and executors that use each volume now, keyed by volume and lock. */
  private claims(): Map<string, User[]> {
    const { model } = this.options.checkpoint;
    const claims = new Map<string, User[]>();
    for (const { phase, record } of this.ledger.all())
      if (phase !== 'ended' && record.waitsForVolumes !== true) addClaims(claims, this.claimsOf(record.task));
    for (const record of model.executors.values()) {
      const { executor, exit } = record;
      if (executor.volumes === undefined || exit !== null || awaitsVolumes(model, record)) continue;
      const name = `executor ${executor.executorId}`;
      const user = { owner: runKey(executor), name, graceMs: executor.shutdownGraceMs ?? 0 };
      addClaims(claims, unshared(executor.volumes, user));
    }
    return claims;
  }

  /**
   * Returns the volumes that a task needs exclusively. They include its executor's, since a pod's task may outlive that
   * process.
   */
  private claimsOf(task: TaskToRun): Claim[] {
    const run = runOfTask(task);
    const ofRun = run && this.options.checkpoint.model.executors.get(runKey(run))?.executor.volumes;
    if (task.volumes === undefined && ofRun === undefined) return [];
    const user = { name: `task ${task.taskId}`, graceMs: task.killGraceMs };
    return [
      ...unshared(task.volumes, { ...user, owner: taskKey(task) }),
      ...(run === undefined ? [] : unshared(ofRun, { ...user, owner: runKey(run) })),
    ];
  }
}

function unshared(uses: readonly AttachedVolume[] = [], user: User): Claim[] {
  return uses
    .filter(({ shared, lock }) => shared !== true || lock !== undefined)
    .map(({ volume, lock }) => ({ volume, lock, user }));
}

function addClaims(claims: Map<string, User[]>, added: readonly Claim[]): void {
  for (const { volume, lock, user } of added) appendAt(claims, keyOf(volume, lock), user);
}

function keyOf({ id, instance, root }: VolumeDirectory, lock = ''): string {
  return `${root}\0${id}\0${instance}\0${lock}`;
}
