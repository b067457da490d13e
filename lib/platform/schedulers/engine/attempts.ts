import {
  INLINE_BYTES,
  formatDuration,
  orElse,
  type FrameworkId,
  type TaskId,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import type { PlacedTask } from '../../../client/placement/index.js';
import { teamOf, taskStateName } from '../../../cluster/master/index.js';
import { updateStatus, withDrainReason } from '../../../cluster/master/hosted/index.js';
import { inThisTerm } from '../../../consensus/replica/index.js';
import {
  OWN_GRACE,
  TASK_STATE,
  encodeCommand,
  isTerminal,
  type PendingUpdate,
  type PlainCommand,
  type StateMachine,
  type TaskView,
} from '../../../consensus/state/index.js';
import { readStatusDetails, type api } from '../../../protocol/wire/index.js';
import { teamFileFault } from '../../store/index.js';
import type { StoredTask, TaskRecord } from '../records.js';
import { placementRequestOf } from '../spec.js';
import { producedFiles, type CommitDraft } from './draft.js';
import { hasTag, releasePin } from './image-tags.js';
import { withRights } from './launch-info.js';
import { timeLimit, type SchedulerPorts } from './ports.js';

const DEFAULT_LOST_AFTER_MS = 30_000;
const MESSAGE_CHARACTERS = 500;
/** A task's record remembers the agents of at most this many failed attempts, so that retries can avoid them. */
const FAILURES_KEPT = 32;
const DIGEST_CHARACTERS = 71;
const SLICE_MS = 4;
/** The longest timer. A longer wait is split into parts, since the wall clock can jump. */
const LONGEST_WAIT_MS = 60_000;
/** How long the acknowledgement of an attempt's last update waits for a commit whose Raft entry it can share. */
const ACKNOWLEDGE_MS = 100;

const UNKNOWN_TO_MASTERS: api.TaskRecordOutcome = {
  state: 'TASK_LOST',
  reason: 'REASON_TASK_UNKNOWN',
  message: 'the masters no longer know it',
};

interface Ending {
  readonly outcome: api.TaskRecordOutcome;
  readonly produced?: api.TaskProducts | undefined;
  /** The build that the agent has reported. */
  readonly digest?: string | undefined;
}

interface RunningTask {
  readonly id: string;
  readonly placed: PlacedTask;
  timer: TimerHandle | null;
}

/**
 * Returns the pending updates that cannot change any more. If the last one is the masters' own and waits behind another,
 * the next update overwrites it under the same uuid. An acknowledgement on its way would then delete the task's result.
 */
export function settledUpdates(state: StateMachine, { frameworkId, taskId }: TaskView): PendingUpdate[] {
  const updates = state.tasks.updates(frameworkId, taskId);
  return updates.length > 1 && updates.at(-1)!.sequence === 0 ? updates.slice(0, -1) : updates;
}

/**
 * Follows the running attempts of one scheduler's tasks until they end. It acts on the present state, not on single status
 * updates, so a new leader needs no recovery. An attempt's last update is acknowledged only after its outcome is in the
 * task's record.
 */
export class RunningAttempts {
  private readonly ports: SchedulerPorts;
  private readonly wake: () => void;
  private readonly byId: Map<string, RunningTask> = new Map();
  private readonly byTaskId: Map<string, RunningTask> = new Map();
  private readonly byAgent: Map<string, Set<PlacedTask>> = new Map();
  /** The Mesos task ids of the attempts that the next `plan` checks. */
  private readonly changed: Set<string> = new Set();
  /**
   * The Mesos task ids of running attempts with unacknowledged updates. These wait for the next tick, so that a short
   * task's acknowledgements share one log entry.
   */
  private readonly unacknowledged: Set<string> = new Set();
  /** The Mesos task ids of the ended attempts whose outcomes are stored, and whose last updates are yet to be acknowledged. */
  private readonly released: Set<string> = new Set();
  private releaseTimer: TimerHandle | null = null;

  constructor(ports: SchedulerPorts, wake: () => void) {
    this.ports = ports;
    this.wake = wake;
  }

  get hasChanges(): boolean {
    return this.changed.size > 0;
  }

  touch(taskId: string): void {
    this.changed.add(taskId);
  }

  touchAll(): void {
    for (const taskId of this.byTaskId.keys()) this.changed.add(taskId);
  }

  add({ id, record }: StoredTask): void {
    const { cpus, memMb, scalars, group } = placementRequestOf(record.spec);
    const agent = record.agent!;
    const placed = { id: record.task_id, group, agent, cpus, memMb, scalars, preemptible: false };
    // Two tasks share an attempt's id only if a znode of release 0.5.0 was forged. The second then gets an id that
    // matches no attempt.
    const other = this.byTaskId.get(placed.id);
    const running = {
      id,
      placed: other === undefined ? placed : { ...placed, id: `${placed.id}/${id}` },
      timer: null,
    };
    this.byId.set(id, running);
    this.byTaskId.set(running.placed.id, running);
    this.byAgent.set(agent.id, (this.byAgent.get(agent.id) ?? new Set<PlacedTask>()).add(running.placed));
    this.changed.add(running.placed.id);
  }

  /** Stops following a task's attempt. Returns whether the task was running. */
  delete(id: string): boolean {
    const running = this.byId.get(id);
    if (running === undefined) return false;
    const { placed, timer } = running;
    timer?.cancel();
    this.byId.delete(id);
    this.byTaskId.delete(placed.id);
    const neighbours = this.byAgent.get(placed.agent.id)!;
    neighbours.delete(placed);
    if (neighbours.size === 0) this.byAgent.delete(placed.agent.id);
    this.changed.add(placed.id);
    return true;
  }

  /** Returns the attempts on these agents, or on all agents. */
  running(agentIds: Iterable<string> = this.byAgent.keys()): PlacedTask[] {
    return Array.from(agentIds).flatMap((id) => [...(this.byAgent.get(id) ?? [])]);
  }

  /** Plans the results, retries and kills for the attempts that have changed. Every running task must have been added. */
  plan(draft: CommitDraft): void {
    const hasTime = timeLimit(this.ports, SLICE_MS);
    for (const taskId of this.changed) {
      if (draft.isFull) return;
      const running = this.byTaskId.get(taskId);
      if (running !== undefined && draft.touched.has(running.id)) continue;
      this.changed.delete(taskId);
      if (running === undefined) this.release(draft, taskId);
      else this.follow(draft, running);
      if (!hasTime()) return;
    }
  }

  acknowledgeRunning(state: StateMachine, frameworkId: string): void {
    for (const taskId of this.unacknowledged) {
      const view = state.tasks.peek(frameworkId as FrameworkId, taskId as TaskId);
      const isRunning = view !== null && !isTerminal(view.state);
      const updates = isRunning ? settledUpdates(state, view) : [];
      if (isRunning) this.acknowledge(state, view, updates);
      if (!isRunning || updates.length === view.pendingUpdates) this.unacknowledged.delete(taskId);
    }
  }

  /** Acknowledges the last updates of ended attempts. Call it just before a commit, to share that Raft entry. */
  acknowledgeEnded(state: StateMachine, frameworkId: string): void {
    for (const taskId of this.released) {
      const view = state.tasks.peek(frameworkId as FrameworkId, taskId as TaskId);
      if (view !== null) this.acknowledge(state, view);
    }
    this.released.clear();
    this.releaseTimer?.cancel();
    this.releaseTimer = null;
  }

  stop(): void {
    this.releaseTimer?.cancel();
    for (const { timer } of this.byId.values()) timer?.cancel();
  }

  private follow(draft: CommitDraft, running: RunningTask): void {
    const task = draft.read(running.id, ['RUNNING'])!;
    const { framework_id: frameworkId, cancelled } = task.record;
    const view = draft.state.tasks.peek(frameworkId as FrameworkId, running.placed.id as TaskId);
    running.timer?.cancel();
    running.timer = null;
    if (view === null) return endAttempt(draft, task, { outcome: UNKNOWN_TO_MASTERS });
    if (isTerminal(view.state)) return endAttempt(draft, task, this.endingOf(draft, task.record, view));
    if (view.pendingUpdates > 0) this.unacknowledged.add(view.taskId);
    const kill = {
      kind: 'task-kill',
      frameworkId: view.frameworkId,
      taskId: view.taskId,
      graceMs: OWN_GRACE,
    } as const;
    const lostAfterMs = draft.head.settings.lost_after_ms ?? DEFAULT_LOST_AFTER_MS;
    const leftMs =
      view.state === TASK_STATE.UNREACHABLE ? view.stateMs + lostAfterMs - draft.nowMs : Infinity;
    if (leftMs <= 0) {
      const message = `its agent was unreachable for ${formatDuration(lostAfterMs)}`;
      const outcome = { state: 'TASK_LOST', reason: 'REASON_AGENT_REMOVED', message };
      return draft.withCommand(kill, () => endAttempt(draft, task, { outcome }));
    }
    if (cancelled && view.kill === null) this.send(kill, view.taskId);
    // Poll an attempt in a framework that was torn down, since its events do not name the scheduler's present
    // framework.
    const waitMs = frameworkId === draft.head.framework_id ? leftMs : Math.min(leftMs, 500);
    if (waitMs === Infinity) return;
    running.timer = this.ports.timers.after(Math.min(waitMs, LONGEST_WAIT_MS), () => {
      this.changed.add(running.placed.id);
      this.wake();
    });
  }

  /** Cleans up an attempt that no task record names any more: kills it if it still runs, and has its updates acknowledged. */
  private release({ state, head }: CommitDraft, taskId: string): void {
    this.unacknowledged.delete(taskId);
    const view = state.tasks.peek(head.framework_id as FrameworkId, taskId as TaskId);
    if (view === null) return;
    if (isTerminal(view.state)) return this.acknowledgeSoon(state, view);
    if (view.kill === null)
      this.send(
        { kind: 'task-kill', frameworkId: view.frameworkId, taskId: view.taskId, graceMs: OWN_GRACE },
        taskId,
      );
    this.acknowledge(state, view);
  }

  private acknowledgeSoon(state: StateMachine, { frameworkId, taskId }: TaskView): void {
    this.released.add(taskId);
    this.releaseTimer ??= this.ports.timers.after(ACKNOWLEDGE_MS, () =>
      this.acknowledgeEnded(state, frameworkId),
    );
  }

  private acknowledge(
    state: StateMachine,
    { frameworkId, taskId }: TaskView,
    updates: readonly PendingUpdate[] = state.tasks.updates(frameworkId, taskId),
  ): void {
    for (const { uuid } of updates)
      this.send({ kind: 'task-acknowledge', frameworkId, taskId, uuid }, taskId);
  }

  /** Proposes a command that is harmless to repeat, and that the scheduler's next commit need not wait for. */
  private send(command: PlainCommand, taskId: string): void {
    const { replica } = this.ports;
    replica.proposeWhile(inThisTerm(replica), encodeCommand(command), (outcome) => {
      const isDecided =
        outcome.kind === 'applied' && (outcome.result.ok || outcome.result.code !== 'DIVERGED');
      // The command may have had no effect, so the queue's next step reads this task again.
      if (!isDecided) this.changed.add(taskId);
    });
  }

  private endingOf({ state, head }: CommitDraft, record: TaskRecord, view: TaskView): Ending {
    const update = state.tasks.updates(view.frameworkId, view.taskId).at(-1);
    const status = update && withDrainReason(state, view.agentId, updateStatus(view, update));
    const succeeded = view.state === TASK_STATE.FINISHED;
    const exitCode = view.exit !== null && 'code' in view.exit ? view.exit.code : succeeded ? 0 : null;
    const outcome = {
      state: taskStateName(view.state),
      reason: status?.reason ?? '',
      message: view.message.slice(0, MESSAGE_CHARACTERS),
      ...(exitCode !== null && { exit_code: exitCode }),
    };
    const lost = (message: string): Ending => ({ outcome: { state: 'TASK_LOST', reason: '', message } });
    if (succeeded && status === undefined)
      return lost('it succeeded, but its framework was torn down with its result');
    const details = status && orElse(undefined, () => readStatusDetails(status));
    const produced = details?.produced;
    const digest = hasTag(record.spec) ? details?.image_digest?.slice(0, DIGEST_CHARACTERS) : undefined;
    const missing =
      succeeded && record.spec.outputs.find((path) => !Object.hasOwn(produced?.outputs ?? {}, path));
    if (missing) return lost(`it succeeded, but its agent has not stored the output ${missing}`);
    if (produced === undefined) return { outcome, digest };
    const files = producedFiles(produced);
    const team = files.length === 0 ? '' : (teamOf(withRights(this.ports, head, record).access) ?? '');
    const isWhole =
      files.every((file) => teamFileFault(state, team, file) === null) &&
      Math.max(produced.value?.length ?? 0, produced.stderr.length) <= INLINE_BYTES &&
      Object.keys(produced.outputs).length <= record.spec.outputs.length;
    if (isWhole) return { outcome, produced, digest };
    if (succeeded) return lost('it succeeded, but the masters no longer have the files that it stored');
    return { outcome, digest, produced: { stderr: produced.stderr.subarray(-INLINE_BYTES), outputs: {} } };
  }
}

/** Stores how the running attempt has ended, and puts the task back into the queue if it has a retry left. */
function endAttempt(draft: CommitDraft, task: StoredTask, { outcome, produced, digest }: Ending): void {
  const { id, hostname } = task.record.agent!;
  const record = {
    ...task.record,
    agent: { id, hostname, attributes: {} },
    outcome,
    ...(produced && { produced }),
    ...(digest !== undefined && { used: { ...task.record.used, image_digest: digest } }),
  };
  const runsAgain =
    outcome.state !== 'TASK_FINISHED' && !record.cancelled && record.attempts <= record.spec.retries;
  const isFaulty = !record.cancelled && !['TASK_FINISHED', 'TASK_LOST'].includes(outcome.state);
  if (!runsAgain && isFaulty) releasePin(draft, task.record);
  if (!runsAgain) return draft.end(task, record);
  const failedOn = [...record.failed_on, id].slice(-FAILURES_KEPT);
  draft.put(task, 'WAITING', { ...record, failed_on: failedOn, ended_ms: draft.nowMs });
}
