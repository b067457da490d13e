import {
  KEPT_STATUS_BYTES,
  findTrailer,
  must,
  TepuiError,
  ByteWriter,
  type AgentId,
  type ExecutorId,
  type FrameworkId,
  type TaskId,
  type RecordPlace,
} from '../../../base/primitives/index.js';
import { readResources, writeResources, type Resources } from '../../../base/resources/index.js';
import type { Consumer, Allocations } from '../allocations.js';
import { readAmounts, resourcesOfAmounts, writeAmounts } from '../compat/scalar-amounts.js';
import type { BytesColumn } from '../store/bytes-column.js';
import { ColumnTable } from '../store/column-table.js';
import type { DerivedColumn, U32Column, UintColumn } from '../store/columns.js';
import type { Digest } from '../store/digest.js';
import { KeyBuffer } from '../store/keys.js';
import type { CommandContext } from '../command-context.js';
import { exitNumbers, exitOf } from './codec.js';
import { TaskIndexes, type TaskListName } from './lists.js';
import { FIRST_STATE } from './states.js';
import {
  NO_REASON,
  type LaunchTask,
  type PendingUpdate,
  type TaskBrief,
  type TaskExit,
  type TaskName,
  type TaskStateCode,
  type TaskView,
} from './types.js';
import { UpdateTable } from './updates.js';

const TASK_FIXED_BYTES = 288;

const NO_BYTES = new Uint8Array(0);

/** A bit of the `flags` column: the task is in the task history. */
const COMPLETED = 1;
/** A bit of the `flags` column: the task's framework was torn down, so no more updates are queued. */
const ORPHANED = 2;

/** The fields of a task that never change after its launch. */
export interface TaskHead extends Consumer {
  readonly taskId: TaskId;
  readonly name: string;
}

/**
 * Stores the tasks by framework id and task id, with their queues of status updates. It includes a bounded history of
 * completed tasks.
 */
export class TaskTable {
  readonly table: ColumnTable;
  readonly updates: UpdateTable;
  readonly lists: TaskIndexes;
  private readonly order: UintColumn;
  private readonly stateColumn: U32Column;
  private readonly reportedColumn: U32Column;
  private readonly flags: U32Column;
  readonly sequence: UintColumn;
  readonly launchedRevision: UintColumn;
  private readonly launchedMs: UintColumn;
  private readonly stateRevision: UintColumn;
  private readonly stateMs: UintColumn;
  private readonly killGraceMs: UintColumn;
  private readonly killOrderGraceMs: UintColumn;
  /** The revision of the latest kill request, or 0 if there is none. */
  private readonly killRevision: UintColumn;
  private readonly reason: U32Column;
  private readonly exitKind: U32Column;
  private readonly exitValue: U32Column;
  private readonly head: BytesColumn;
  private readonly spec: BytesColumn;
  private readonly message: BytesColumn;
  /**
   * The executor id, the full resources and the task group of a task that `accept` launched. Empty for a task from
   * `task-launch`.
   */
  private readonly accepted: BytesColumn;
  /** The last encoded status from the agent. It is kept only for a task that `accept` launched. */
  private readonly status: BytesColumn;
  private readonly allocations: Allocations;
  private readonly firstUpdate: DerivedColumn;
  private readonly lastUpdate: DerivedColumn;
  private readonly updateCount: DerivedColumn;
  private readonly keys: KeyBuffer = new KeyBuffer();
  private readonly writer: ByteWriter = new ByteWriter(512);
  private readonly loaded: number[] = [];
  /**
   * The framework id that is currently at the start of `keys`, and its encoded length. Consecutive keys of one
   * framework reuse this prefix.
   */
  private keyPrefix: { readonly frameworkId: FrameworkId; readonly length: number } | null = null;
  /**
   * The row whose decoded head is cached in `lastHead`, or -1. A command and the handlers of its events read the same
   * head several times.
   */
  private lastHeadRow = -1;
  private lastHead: TaskHead | null = null;

  constructor(taskNumber: number, updateNumber: number, digest: Digest, allocations: Allocations) {
    this.allocations = allocations;
    const fixedBytes = TASK_FIXED_BYTES;
    const table = new ColumnTable({ number: taskNumber, name: 'tasks', version: 2, fixedBytes, digest });
    this.table = table;
    this.order = table.uint();
    this.stateColumn = table.u32();
    this.reportedColumn = table.u32();
    this.flags = table.u32();
    this.sequence = table.uint();
    this.launchedRevision = table.uint();
    this.launchedMs = table.uint();
    this.stateRevision = table.uint();
    this.stateMs = table.uint();
    this.killGraceMs = table.uint();
    this.killOrderGraceMs = table.uint();
    this.killRevision = table.uint();
    this.reason = table.u32();
    this.exitKind = table.u32();
    this.exitValue = table.u32();
    this.head = table.bytesColumn();
    this.spec = table.bytesColumn();
    this.message = table.bytesColumn();
    this.accepted = table.bytesColumn('apart', 2);
    this.status = table.bytesColumn('apart', 2);
    this.firstUpdate = table.derived();
    this.lastUpdate = table.derived();
    this.updateCount = table.derived();
    this.lists = new TaskIndexes(table);
    this.updates = new UpdateTable(updateNumber, digest);
  }

  find(frameworkId: FrameworkId, taskId: TaskId): number {
    const key = this.keyOf(frameworkId, taskId);
    return this.table.find(key.bytes, 0, key.length);
  }

  private keyOf(frameworkId: FrameworkId, taskId: TaskId): KeyBuffer {
    if (this.keyPrefix?.frameworkId !== frameworkId)
      this.keyPrefix = { frameworkId, length: this.keys.start().part(frameworkId).length };
    return this.keys.start(this.keyPrefix.length).text(taskId);
  }

  /** Adds the record of a new task, allocates its resources, and returns its row. */
  launch(
    head: TaskHead,
    task: Pick<LaunchTask, 'spec' | 'killGraceMs'>,
    order: number,
    { revision, nowMs }: CommandContext,
  ): number {
    const key = this.keyOf(head.frameworkId, head.taskId);
    const row = this.table.insert(key.bytes, 0, key.length);
    this.lastHeadRow = -1;
    this.order.set(row, order);
    this.stateColumn.set(row, FIRST_STATE);
    this.reportedColumn.set(row, FIRST_STATE);
    this.launchedRevision.set(row, revision);
    this.launchedMs.set(row, nowMs);
    this.stateRevision.set(row, revision);
    this.stateMs.set(row, nowMs);
    this.killGraceMs.set(row, task.killGraceMs);
    this.head.set(row, this.encodeHead(head));
    this.spec.set(row, task.spec);
    this.clearQueue(row);
    this.addToIndexes(row, head, true);
    return row;
  }

  /** Stores the fields that only an `accept` provides. The record is then encoded in version 2. */
  setAccepted(row: number, resources: Resources, executorId: ExecutorId | null, group: TaskId | null): void {
    const w = this.writer;
    w.reset();
    writeResources(w.text(executorId ?? ''), resources);
    if (group !== null) w.text(group);
    this.accepted.set(row, w.view());
    this.lastHeadRow = -1;
  }

  private encodeHead(head: TaskHead): Uint8Array {
    const w = this.writer;
    w.reset();
    w.text(head.frameworkId).text(head.taskId).text(head.agentId).text(head.role).text(head.name);
    writeAmounts(w, head.amounts);
    return w.view();
  }

  headOf(row: number): TaskHead {
    if (row !== this.lastHeadRow) this.lastHead = this.readHead(row);
    this.lastHeadRow = row;
    return this.lastHead!;
  }

  private readHead(row: number): TaskHead {
    const r = this.head.reader(row);
    const frameworkId = r.recurringText() as FrameworkId;
    const taskId = r.text() as TaskId;
    const agentId = r.recurringText() as AgentId;
    const role = r.text();
    const name = r.text();
    const amounts = readAmounts(r);
    const resources = this.acceptedResources(row) ?? resourcesOfAmounts(amounts);
    return { frameworkId, taskId, agentId, role, name, amounts, resources };
  }

  executorOf(row: number): ExecutorId | null {
    if (this.accepted.length(row) === 0) return null;
    return (this.accepted.reader(row).text() as ExecutorId) || null;
  }

  private groupOf(row: number): TaskId | null {
    if (this.accepted.length(row) === 0) return null;
    const r = this.accepted.reader(row);
    if (r.text() === '') return null;
    readResources(r);
    return r.remaining === 0 ? null : (r.text() as TaskId);
  }

  private acceptedResources(row: number): Resources | null {
    if (this.accepted.length(row) === 0) return null;
    const r = this.accepted.reader(row);
    r.skip(r.uint());
    return readResources(r);
  }

  /** Returns the task id and the agent id, without decoding the rest of the head. */
  nameOf(row: number): TaskName {
    const r = this.head.reader(row);
    r.skip(r.uint());
    return { taskId: r.text() as TaskId, agentId: r.recurringText() as AgentId };
  }

  state(row: number): TaskStateCode {
    return this.stateColumn.get(row) as TaskStateCode;
  }

  /** Returns the last state that the agent reported. */
  reported(row: number): TaskStateCode {
    return this.reportedColumn.get(row) as TaskStateCode;
  }

  setReported(row: number, state: TaskStateCode): void {
    this.reportedColumn.set(row, state);
  }

  setState(row: number, state: TaskStateCode, revision: number, nowMs: number): void {
    this.stateColumn.set(row, state);
    this.stateRevision.set(row, revision);
    this.stateMs.set(row, nowMs);
  }

  setDetail(row: number, reason: number, message: string, exit: TaskExit | null): void {
    this.reason.set(row, reason + 1);
    this.message.setText(row, message);
    if (exit === null) return;
    const [kind, value] = exitNumbers(exit);
    this.exitKind.set(row, kind);
    this.exitValue.set(row, value);
  }

  /**
   * Stores the agent's last status, or clears it if the status is too large. Skips tasks from `task-launch`, so that
   * their records stay in version 1.
   */
  setStatus(row: number, status: Uint8Array): void {
    if (this.accepted.length(row) > 0)
      this.status.set(row, status.length > KEPT_STATUS_BYTES ? NO_BYTES : status);
  }

  isCompleted(row: number): boolean {
    return (this.flags.get(row) & COMPLETED) !== 0;
  }

  isOrphaned(row: number): boolean {
    return (this.flags.get(row) & ORPHANED) !== 0;
  }

  /** Marks the task as belonging to a framework that is being torn down. */
  orphan(row: number): void {
    this.flags.set(row, this.flags.get(row) | ORPHANED);
    this.lists.move(row, this.headOf(row).frameworkId, 'active', 'leaving');
  }

  ownGraceMs(row: number): number {
    return this.killGraceMs.get(row);
  }

  orderKill(row: number, graceMs: number, revision: number): void {
    this.killOrderGraceMs.set(row, graceMs);
    this.killRevision.set(row, revision);
  }

  /**
   * Drops the spec and the last status of a task that will not be started again. `keepsTrailer` keeps the spec's
   * trailer, which determines who may read the task.
   */
  dropSpec(row: number, keepsTrailer: boolean): void {
    const spec = this.spec.view(row);
    const start = keepsTrailer ? findTrailer(spec)?.start : undefined;
    this.spec.set(row, start === undefined ? NO_BYTES : Uint8Array.from(spec.subarray(start)));
    this.setStatus(row, NO_BYTES);
  }

  /**
   * Moves a terminal task without pending updates into its framework's task history. Deletes the oldest completed tasks
   * beyond `kept`.
   */
  complete(row: number, order: number, kept: number): void {
    const head = this.headOf(row);
    const place = this.placeOf(row);
    this.flags.set(row, this.flags.get(row) | COMPLETED);
    this.order.set(row, order);
    this.killRevision.set(row, 0);
    this.killOrderGraceMs.set(row, 0);
    this.lists.leaveAgent(row, head);
    this.lists.move(row, head.frameworkId, place, 'completed');
    const dropped = this.lists.dropCompleted(head.frameworkId, kept);
    for (const old of dropped) this.table.remove(old);
  }

  /** Deletes the completed task with this id, if there is one, so that the id can be reused. */
  forgetCompleted(frameworkId: FrameworkId, taskId: TaskId): void {
    const row = this.find(frameworkId, taskId);
    if (row < 0) return;
    this.lists.leaveHistory(row, frameworkId);
    this.table.remove(row);
  }

  /** Deletes all completed tasks of a framework whose record is being deleted. */
  forgetHistory(frameworkId: FrameworkId): void {
    for (const row of this.lists.dropCompleted(frameworkId, 0)) this.table.remove(row);
  }

  /** Releases the resources of a task that has just become terminal. */
  free(row: number): void {
    const head = this.headOf(row);
    this.lists.free(head);
    this.allocations.release(head);
  }

  // The queue of status updates.

  pendingCount(row: number): number {
    return this.updateCount.get(row);
  }

  enqueue(row: number, order: number, update: PendingUpdate): void {
    const { frameworkId, taskId } = this.headOf(row);
    this.link(row, this.updates.add(this.keyOf(frameworkId, taskId), order, update));
  }

  /**
   * Returns whether the last queued update was generated by the masters and has not been sent, since only the oldest
   * update is ever in flight. For a task that is not terminal, such an update says that the agent is unreachable or has
   * returned.
   */
  lastUpdateIsUnsentMasterUpdate(row: number): boolean {
    return this.updateCount.get(row) > 1 && this.updates.isFromMaster(this.lastUpdate.get(row) - 1);
  }

  /** Overwrites the last queued update, but keeps its uuid. */
  rewriteLast(row: number, update: Omit<PendingUpdate, 'uuid'>): void {
    this.updates.write(this.lastUpdate.get(row) - 1, update);
  }

  /** Returns the uuid of the oldest unacknowledged update, or null. */
  oldestUpdateUuid(row: number): Uint8Array | null {
    const first = this.firstUpdate.get(row);
    return first === 0 ? null : this.updates.uuidOf(first - 1);
  }

  oldestUpdate(row: number): PendingUpdate | null {
    const first = this.firstUpdate.get(row);
    return first === 0 ? null : this.updates.view(first - 1);
  }

  dropOldestUpdate(row: number): void {
    const first = must(this.firstUpdate.get(row) || null, () => `task row ${row} has no update to drop`);
    const next = this.updates.next.get(first - 1);
    this.updates.table.remove(first - 1);
    this.firstUpdate.set(row, next);
    if (next === 0) this.lastUpdate.set(row, 0);
    this.updateCount.set(row, this.updateCount.get(row) - 1);
  }

  pending(row: number): PendingUpdate[] {
    const list: PendingUpdate[] = [];
    for (let at = this.firstUpdate.get(row); at !== 0; at = this.updates.next.get(at - 1)) {
      list.push(this.updates.view(at - 1));
    }
    return list;
  }

  private link(row: number, update: number): void {
    const last = this.lastUpdate.get(row);
    if (last === 0) this.firstUpdate.set(row, update + 1);
    else this.updates.next.set(last - 1, update + 1);
    this.lastUpdate.set(row, update + 1);
    this.updateCount.set(row, this.updateCount.get(row) + 1);
  }

  private clearQueue(row: number): void {
    this.firstUpdate.set(row, 0);
    this.lastUpdate.set(row, 0);
    this.updateCount.set(row, 0);
  }

  // Building views, and loading records.

  brief(row: number): TaskBrief {
    const r = this.head.reader(row);
    return {
      frameworkId: r.text() as FrameworkId,
      taskId: r.text() as TaskId,
      agentId: r.text() as AgentId,
      executorId: this.executorOf(row),
      state: this.state(row),
      stateMs: this.stateMs.get(row),
      sequence: this.sequence.get(row),
      launchedRevision: this.launchedRevision.get(row),
      kill: this.killOf(row),
    };
  }

  private killOf(row: number): TaskView['kill'] {
    const revision = this.killRevision.get(row);
    return revision === 0 ? null : { graceMs: this.killOrderGraceMs.get(row), revision };
  }

  /**
   * Returns all fields of the task. If `bytes` is `'view'`, the spec and the status are not copied, and are valid only
   * until the next command.
   */
  view(row: number, bytes: 'get' | 'view' = 'get'): TaskView {
    const { frameworkId, taskId, agentId, role, name, resources } = this.headOf(row);
    // List the fields instead of spreading the head. Each field that is added to a spread copy costs microseconds in
    // V8.
    return {
      frameworkId,
      taskId,
      agentId,
      role,
      name,
      resources,
      executorId: this.executorOf(row),
      group: this.groupOf(row),
      spec: this.spec[bytes](row),
      killGraceMs: this.killGraceMs.get(row),
      state: this.state(row),
      launchedRevision: this.launchedRevision.get(row),
      launchedMs: this.launchedMs.get(row),
      stateRevision: this.stateRevision.get(row),
      stateMs: this.stateMs.get(row),
      sequence: this.sequence.get(row),
      kill: this.killOf(row),
      exit: exitOf(this.exitKind.get(row), this.exitValue.get(row)),
      reason: this.reason.get(row) === 0 ? NO_REASON : this.reason.get(row) - 1,
      message: this.message.text(row),
      status: this.status[bytes](row),
      pendingUpdates: this.updateCount.get(row),
      completed: this.isCompleted(row),
    };
  }

  load(record: RecordPlace): void {
    const row = this.table.load(record);
    this.lastHeadRow = -1;
    this.clearQueue(row);
    this.loaded.push(row);
  }

  /** Rebuilds the task lists, the resource sums and the update queues after a load, in their original order. */
  finishLoad(isTerminal: (state: TaskStateCode) => boolean): void {
    this.loaded.sort((a, b) => this.order.get(a) - this.order.get(b));
    for (const row of this.loaded) this.addToIndexes(row, this.headOf(row), !isTerminal(this.state(row)));
    this.loaded.length = 0;
    this.updates.finishLoad((update, taskKey) => {
      const row = this.table.find(taskKey, 0, taskKey.length);
      if (row < 0) throw new TepuiError('DAMAGED', 'a status update of a task that is not there');
      this.link(row, update);
    });
  }

  private addToIndexes(row: number, head: TaskHead, holding: boolean): void {
    this.lists.add(row, head, this.placeOf(row), holding);
    if (holding) this.allocations.hold(head);
  }

  private placeOf(row: number): TaskListName {
    if (this.isCompleted(row)) return 'completed';
    return this.isOrphaned(row) ? 'leaving' : 'active';
  }
}
