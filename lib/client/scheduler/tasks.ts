import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { Deferred } from '../deferred.js';
import { hasSucceeded, successOf, type LoadedRecords, type ScheduledRecord } from './records.js';
import { differingField } from './spec.js';
import type { RunOptions, SchedulerCounts, TaskResult } from './types.js';

const MAX_TASKS = 1_000_000;
const MAX_RECORD_BYTES = 1 << 30;

/** A task that has no result yet. */
export interface OpenTask {
  spec: api.ScheduledTask;
  /** The record that is committed, or null if the task has none. */
  record: ScheduledRecord | null;
  /** The program's call of `run`. Null for a task that an earlier replica launched, until the program asks for it. */
  caller: { readonly result: Deferred<TaskResult>; readonly options: RunOptions } | null;
  /** Is set by `cancel`, and resolves once the cancellation or a result is stored. */
  cancellation: Deferred<void> | null;
}

/** A scheduler's tasks as this replica knows them. The table outlives the replica's periods as the active one. */
export class SchedulerTasks {
  readonly open: Map<string, OpenTask> = new Map();
  private done: Map<string, ScheduledRecord> = new Map();
  private succeeded = 0;
  private running = 0;
  private recordBytes = 0;

  get counts(): SchedulerCounts {
    const { running, succeeded } = this;
    return { waiting: this.open.size - running, running, succeeded, failed: this.done.size - succeeded };
  }

  /** Returns the record of a task that has a result. Throws INVALID_ARGUMENT if the task is known with another spec. */
  findDone(spec: api.ScheduledTask): ScheduledRecord | undefined {
    const record = this.done.get(spec.id);
    const known = (record ?? this.open.get(spec.id))?.spec;
    const conflict = known === undefined ? null : specConflict(known, spec);
    if (conflict !== null) throw conflict;
    return record;
  }

  isDone(id: string): boolean {
    return this.done.has(id);
  }

  /** Adds a task that has no result, or joins the open task with its id. Throws TOO_LARGE at the scheduler's limits. */
  join(spec: api.ScheduledTask, options: RunOptions): OpenTask {
    const task = this.open.get(spec.id) ?? this.add(spec);
    task.caller ??= { result: new Deferred(), options };
    return task;
  }

  /** Notes a record that has been committed, and settles the calls that waited for it. */
  store(task: OpenTask, record: ScheduledRecord, bytes: number): void {
    if (task.record === null) this.recordBytes += bytes;
    this.running += Number(record.phase === 'RUNNING') - Number(task.record?.phase === 'RUNNING');
    task.record = record;
    if (record.cancelled || record.phase === 'DONE') task.cancellation?.resolve();
    if (record.phase !== 'DONE') return;
    this.open.delete(record.spec.id);
    this.done.set(record.spec.id, record);
    this.succeeded += Number(hasSucceeded(record));
    try {
      task.caller?.result.resolve(successOf(record));
    } catch (error) {
      task.caller?.result.reject(error);
    }
  }

  /** Rejects the `run` of a task that has no record, and forgets the task. */
  refuse(task: OpenTask, error: TepuiError): void {
    this.open.delete(task.spec.id);
    task.caller?.result.reject(error);
    task.cancellation?.resolve();
  }

  /** Replaces what the table knows of the records, since other replicas may have changed them. */
  load({ records, bytes }: LoadedRecords): void {
    this.done = new Map();
    this.succeeded = this.running = 0;
    for (const task of this.open.values()) {
      task.record = null;
      if (task.caller === null && task.cancellation === null) this.open.delete(task.spec.id);
    }
    for (const record of records) {
      const { spec } = record;
      let task = this.open.get(spec.id);
      const conflict = task === undefined ? null : specConflict(spec, task.spec);
      if (conflict !== null) this.refuse(task!, conflict);
      if (task === undefined || conflict !== null)
        task = { spec, record: null, caller: null, cancellation: null };
      if (record.phase !== 'DONE') this.open.set(spec.id, task);
      this.store(task, record, 0);
    }
    this.recordBytes = bytes;
  }

  /** Rejects all calls that are still waiting. With `quietly`, the program need not handle the rejections. */
  rejectAll(error: TepuiError, quietly: boolean): void {
    for (const { caller, cancellation } of this.open.values()) {
      for (const waiting of [caller?.result, cancellation]) {
        if (quietly) waiting?.promise.catch(() => undefined);
        waiting?.reject(error);
      }
    }
  }

  private add(spec: api.ScheduledTask): OpenTask {
    if (this.open.size + this.done.size >= MAX_TASKS || this.recordBytes >= MAX_RECORD_BYTES) {
      const message = `a scheduler keeps at most ${MAX_TASKS} tasks and 1 GiB of their records; finish it, and give further work to a scheduler with another name`;
      throw new TepuiError('TOO_LARGE', message);
    }
    const task: OpenTask = { spec, record: null, caller: null, cancellation: null };
    this.open.set(spec.id, task);
    return task;
  }
}

function specConflict(known: api.ScheduledTask, given: api.ScheduledTask): TepuiError | null {
  const field = differingField(known, given);
  if (field === null) return null;
  const message = `task ${JSON.stringify(known.id)} was already given with another value for ${field}; use a new id for other work, or remove the scheduler to start afresh`;
  return new TepuiError('INVALID_ARGUMENT', message, { fields: { id: known.id, field } });
}
