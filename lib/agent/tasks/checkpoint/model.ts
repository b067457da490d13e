import { assert, type AgentId, type ClusterId } from '../../../base/primitives/index.js';
import type { RestartReport } from '../../../protocol/wire/index.js';
import {
  isTerminal,
  runKey,
  runOf,
  taskKey,
  type ExecutorToRun,
  type RunRef,
  type AgentTaskStatus,
  type StatusUpdate,
  type TaskRef,
  type AgentTaskState,
  type TaskToRun,
} from '../../common/types.js';
import { RunTaskIndex } from './run-tasks.js';

/** The durable record of a task. */
export interface AgentTaskRecord {
  readonly task: TaskToRun;
  /** The grace period of the requested kill; null if no kill was requested. */
  killGraceMs: number | null;
  /** Updates made and not yet known to be committed, in order. */
  readonly pending: StatusUpdate[];
  /** The sequence number of the latest update. 0 ≤ committedSequence ≤ lastSequence. */
  lastSequence: number;
  committedSequence: number;
  /** True if the latest update is terminal. */
  terminal: boolean;
  /** The state of the latest update. Records of format 1 lack this field and those below. */
  lastState?: AgentTaskState;
  /** True if the kill order had its own grace period. */
  killOverridesPolicy?: boolean;
  /** True if the task may have been sent to its executor. */
  delivered?: boolean;
  /** The uuids of the executor's latest updates, to recognise repeats. */
  uuids?: string[];
  /** True while the task cannot start because one of its volumes has another user. */
  waitsForVolumes?: boolean;
  /** The state of restarts in place. Absent until the process of a task with a restart policy first ends. */
  restarts?: RestartState;
  /** True if a status update has reported the current value of `restarts`. */
  restartsReported?: boolean;
}

export interface RestartState extends Omit<RestartReport, 'dueMs'> {
  /** The number of consecutive failures. */
  readonly failures: number;
  /** Unix time at which the process started or, while it is down, ended. 0: unknown. */
  readonly sinceMs: number;
  /** The backoff between the last exit and the next start. */
  readonly waitMs: number;
}

export interface ExecutorProgress {
  started: boolean;
  /** True if a task may have been sent to the executor. */
  used: boolean;
  shuttingDown: boolean;
  /** The status for the executor's unfinished tasks when it exits. It is set before the exit if the agent kills it. */
  taskStatus: AgentTaskStatus | null;
  exit: { readonly waitStatus: number | null } | null;
}

interface ExecutorIdentity {
  readonly executor: ExecutorToRun;
  /** The secret with which the executor authenticates. */
  readonly token: string;
  readonly containerId: string;
}

/** The durable record of an executor run. */
export interface ExecutorRecord extends ExecutorIdentity, ExecutorProgress {}

/** How many update uuids a task's record keeps. An executor resends only unacknowledged updates, so a few are enough. */
const UUIDS_KEPT = 256;

export interface AgentModel {
  agentId: AgentId | null;
  clusterId: ClusterId | null;
  bootId: string | null;
  /** The highest revision that the agent has seen from any master. */
  knownRevision: number;
  readonly tasks: Map<string, AgentTaskRecord>;
  readonly executors: Map<string, ExecutorRecord>;
  /** An index of `tasks` by executor run. It is not stored. */
  readonly runTasks: RunTaskIndex<AgentTaskRecord>;
}

export type CheckpointChange =
  | { readonly op: 'identity'; readonly agentId: AgentId | null; readonly clusterId: ClusterId | null }
  | { readonly op: 'boot'; readonly bootId: string }
  | { readonly op: 'known'; readonly revision: number }
  | {
      readonly op: 'launch';
      readonly task: TaskToRun;
      readonly revision: number;
      readonly waitsForVolumes?: true;
    }
  | { readonly op: 'admitted'; readonly ref: TaskRef }
  | {
      readonly op: 'kill';
      readonly ref: TaskRef;
      readonly graceMs: number;
      readonly overrides?: boolean;
      readonly revision: number;
    }
  | { readonly op: 'update'; readonly update: StatusUpdate }
  | {
      readonly op: 'committed';
      readonly ref: TaskRef;
      readonly sequence: number;
      readonly revision: number;
    }
  | { readonly op: 'removed'; readonly ref: TaskRef }
  | { readonly op: 'restarts'; readonly ref: TaskRef; readonly restarts: RestartState }
  | { readonly op: 'delivered'; readonly ref: TaskRef }
  | ({ readonly op: 'executor'; readonly revision: number } & ExecutorIdentity)
  | { readonly op: 'executor-progress'; readonly run: RunRef; readonly progress: Partial<ExecutorProgress> }
  | { readonly op: 'executor-removed'; readonly run: RunRef; readonly revision: number }
  /** Sets the whole record of a task. Compaction writes this change. */
  | { readonly op: 'task'; readonly record: AgentTaskRecord };

export function emptyModel(): AgentModel {
  return {
    agentId: null,
    clusterId: null,
    bootId: null,
    knownRevision: 0,
    tasks: new Map(),
    executors: new Map(),
    runTasks: new RunTaskIndex(),
  };
}

/** Applies one change to the model. A change for a task that has no record is ignored, unless it creates the record. */
export function applyChange(model: AgentModel, change: CheckpointChange): void {
  if ('revision' in change) model.knownRevision = Math.max(model.knownRevision, change.revision);
  switch (change.op) {
    case 'identity':
      model.agentId = change.agentId;
      model.clusterId = change.clusterId;
      break;
    case 'boot':
      model.bootId = change.bootId;
      break;
    case 'known':
      break;
    case 'launch':
      addTask(model, change);
      break;
    case 'admitted':
      changeTask(model, change.ref, { waitsForVolumes: false });
      break;
    case 'kill': {
      const record = model.tasks.get(taskKey(change.ref));
      if (record === undefined) break;
      record.killGraceMs = change.graceMs;
      record.killOverridesPolicy = change.overrides === true;
      break;
    }
    case 'update':
      addUpdate(model, change.update);
      break;
    case 'committed':
      commitUpdate(model, change.ref, change.sequence);
      break;
    case 'task':
      setTask(model, change.record);
      break;
    case 'removed':
      removeTask(model, change.ref);
      break;
    case 'restarts':
      changeTask(model, change.ref, { restarts: change.restarts, restartsReported: false });
      break;
    case 'delivered':
      deliverTask(model, change.ref);
      break;
    case 'executor':
      addExecutor(model, change);
      break;
    case 'executor-progress':
      advanceExecutor(model, change.run, change.progress);
      break;
    case 'executor-removed':
      model.executors.delete(runKey(change.run));
      break;
  }
}

function addExecutor(model: AgentModel, { executor, token, containerId }: ExecutorIdentity): void {
  const key = runKey(executor);
  if (model.executors.has(key)) return;
  const progress = { started: false, used: false, shuttingDown: false, taskStatus: null, exit: null };
  model.executors.set(key, { executor, token, containerId, ...progress });
}

function advanceExecutor(model: AgentModel, run: RunRef, progress: Partial<ExecutorProgress>): void {
  const record = model.executors.get(runKey(run));
  if (record !== undefined) Object.assign(record, progress);
}

function changeTask(model: AgentModel, ref: TaskRef, changes: Partial<AgentTaskRecord>): void {
  const record = model.tasks.get(taskKey(ref));
  if (record !== undefined) Object.assign(record, changes);
}

function deliverTask(model: AgentModel, ref: TaskRef): void {
  const record = model.tasks.get(taskKey(ref));
  if (record?.task.executor === undefined) return;
  record.delivered = true;
  advanceExecutor(model, record.task.executor.run, { used: true });
}

function addTask(
  model: AgentModel,
  { task, waitsForVolumes }: Extract<CheckpointChange, { op: 'launch' }>,
): void {
  if (model.tasks.has(taskKey(task))) return;
  setTask(model, {
    task,
    killGraceMs: null,
    pending: [],
    lastSequence: 0,
    committedSequence: 0,
    terminal: false,
    ...(waitsForVolumes && { waitsForVolumes }),
  });
}

function setTask(model: AgentModel, record: AgentTaskRecord): void {
  const key = taskKey(record.task);
  const earlier = model.tasks.get(key);
  if (earlier !== undefined) model.runTasks.delete(earlier);
  model.tasks.set(key, record);
  if (!record.terminal) model.runTasks.add(record);
}

function removeTask(model: AgentModel, ref: TaskRef): void {
  const key = taskKey(ref);
  const record = model.tasks.get(key);
  if (record !== undefined) model.runTasks.delete(record);
  model.tasks.delete(key);
}

function addUpdate(model: AgentModel, update: StatusUpdate): void {
  const record = model.tasks.get(taskKey(update));
  if (record === undefined) return;
  assert(
    update.sequence === record.lastSequence + 1 && !record.terminal,
    () =>
      `update ${update.sequence} of task ${update.taskId} after ${record.lastSequence}` +
      (record.terminal ? ', which was terminal' : ''),
  );
  record.pending.push(update);
  record.lastSequence = update.sequence;
  record.terminal = isTerminal(update.state);
  record.lastState = update.state;
  if (record.terminal) model.runTasks.delete(record);
  if (update.restarts !== undefined) record.restartsReported = true;
  if (update.encoded !== undefined) record.uuids = [...(record.uuids ?? []), update.uuid].slice(-UUIDS_KEPT);
}

function commitUpdate(model: AgentModel, ref: TaskRef, sequence: number): void {
  const record = model.tasks.get(taskKey(ref));
  if (record === undefined || sequence <= record.committedSequence) return;
  assert(
    sequence === record.committedSequence + 1 && sequence <= record.lastSequence,
    () =>
      `update ${sequence} of task ${ref.taskId} committed; ${record.committedSequence} were committed and ` +
      `${record.lastSequence} made`,
  );
  record.pending.shift();
  record.committedSequence = sequence;
}

/** Whether a run has no process yet, and all its tasks wait for volumes. */
export function awaitsVolumes(model: AgentModel, { executor, started }: ExecutorRecord): boolean {
  if (started) return false;
  const { live } = model.runTasks.of(executor);
  for (const { waitsForVolumes } of live) if (waitsForVolumes !== true) return false;
  return live.size > 0;
}

/** Returns the changes that rebuild the model from nothing, which compaction writes as the new log. */
export function changesOf(model: AgentModel): CheckpointChange[] {
  const changes: CheckpointChange[] = [
    { op: 'identity', agentId: model.agentId, clusterId: model.clusterId },
    { op: 'known', revision: model.knownRevision },
  ];
  if (model.bootId !== null) changes.push({ op: 'boot', bootId: model.bootId });
  for (const { executor, token, containerId, ...progress } of model.executors.values()) {
    changes.push({ op: 'executor', executor, token, containerId, revision: 0 });
    changes.push({ op: 'executor-progress', run: runOf(executor), progress });
  }
  for (const record of model.tasks.values()) changes.push({ op: 'task', record });
  return changes;
}
