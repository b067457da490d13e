import { essentialWrite, type ProposalOutcome } from '../../../consensus/replica/index.js';
import {
  ANY_VERSION,
  recordBytes,
  type Accept,
  type PlainCommand,
  type RecordWrite,
  type RecordsWrite,
  type StateMachine,
  type TaskKill,
  type TreeTransaction,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { referenceWrites } from '../../store/index.js';
import {
  countersCodec,
  headWrite,
  hexDigest,
  namespaceOf,
  pinsCodec,
  readNote,
  readTask,
  taskCodec,
} from '../records.js';
import type { NoteKey, SchedulerHead, StoredTask, TaskPhase, TaskRecord } from '../records.js';
import { runNumber } from '../runs.js';
import { withZnodes } from '../znodes.js';

/** The sizes at which a commit takes no further task. The task that crosses a limit still fits into a command. */
const FULL_BYTES = 512 * 1024;
const FULL_WRITES = 2_000;
/** The bytes that a znode operation counts towards `FULL_BYTES` besides its data, since each operation takes time to apply. */
const OPERATION_BYTES = 1_024;
const NOTHING = new Uint8Array(0);

export type Decided = (outcome: ProposalOutcome) => void;

export interface PlannedCommand {
  readonly command: PlainCommand;
  readonly listeners: readonly Decided[];
}

/**
 * Plans one commit of a scheduler from the present state. The commit is a list of commands, each of which may be refused by
 * itself. So a task changes at most once in a draft, and each write expects the version that it was planned from.
 */
export class CommitDraft {
  readonly state: StateMachine;
  readonly head: SchedulerHead;
  readonly term: number;
  /** The cluster's time, in ms since the Unix epoch. */
  readonly nowMs: number;
  /** The ids of the tasks that the draft changes or deletes. */
  readonly touched: Set<string> = new Set();
  /** The ids of the tasks that the draft queues: new ones, and ended ones that run again. */
  readonly enqueued: Set<string> = new Set();
  /** How many tasks the draft adds, and how much of the memory budget they need. */
  readonly added: { tasks: number; bytes: number } = { tasks: 0, bytes: 0 };
  /** How many running tasks the draft ends. */
  endedAttempts = 0;
  /** The `sequence` of the latest task that was stored before this draft. */
  readonly storedSequence: number;
  private readonly commands: PlannedCommand[] = [];
  private writes: RecordWrite[] = [];
  private listeners: Decided[] = [];
  private counters: api.SchedulerCounters;
  private writtenCounters: api.SchedulerCounters;
  private size = { bytes: 0, writes: 0 };
  private changesHead = false;
  private knownPins: api.ImagePins['pins'] | null = null;

  constructor(state: StateMachine, head: SchedulerHead, term: number, nowMs: number) {
    this.state = state;
    this.head = head;
    this.term = term;
    this.nowMs = nowMs;
    this.counters = this.writtenCounters = countersCodec.decode(
      readNote(state, head.id, 'counters')?.value ?? NOTHING,
    );
    this.storedSequence = this.counters.sequence;
  }

  /** The pins of the latest run, with those that this draft sets. */
  get pins(): api.ImagePins['pins'] {
    if (this.knownPins !== null) return this.knownPins;
    const { run, pins } = pinsCodec.decode(readNote(this.state, this.head.id, 'pins')?.value ?? NOTHING);
    return (this.knownPins = run === runNumber(this.head) ? pins : {});
  }

  get isEmpty(): boolean {
    return this.commands.length + this.writes.length === 0;
  }

  /**
   * Whether further work must wait for the next commit: the draft has reached a size limit, or it changes the scheduler's
   * own record (`head`), of which further work would use the old value.
   */
  get isFull(): boolean {
    return this.changesHead || this.size.bytes >= FULL_BYTES || this.size.writes >= FULL_WRITES;
  }

  read(id: string, phases?: readonly TaskPhase[]): StoredTask | null {
    return readTask(this.state, this.head.id, id, phases);
  }

  /** Stores a task at the end of the queue. `before` is its earlier record, which is replaced, or null for a new task. */
  enqueue(before: StoredTask | null, record: TaskRecord): void {
    this.counters = { ...this.counters, sequence: this.counters.sequence + 1 };
    this.enqueued.add(record.spec.id);
    this.put(before, 'WAITING', { ...record, sequence: this.counters.sequence });
  }

  /** Stores a task from release 0.5.0, and keeps the `order` that its record has. */
  adopt(phase: TaskPhase, record: TaskRecord): void {
    const { sequence, order } = this.counters;
    this.counters = { sequence: sequence + 1, order: Math.max(order, record.order) };
    this.put(null, phase, { ...record, sequence: sequence + 1 });
  }

  /**
   * Ends a task whose record has an `outcome`. It becomes SUCCEEDED or FAILED, or UNCOMMITTED if the client has yet to send
   * its `withResult` writes.
   */
  end(before: StoredTask, record: TaskRecord): void {
    const ended = { ...record, ended_ms: this.nowMs, failed_on: [] };
    if (record.with_result) this.put(before, 'UNCOMMITTED', ended);
    else this.storeResult(before, ended);
  }

  storeResult(before: StoredTask, record: TaskRecord): void {
    this.counters = { ...this.counters, order: this.counters.order + 1 };
    const phase = record.outcome!.state === 'TASK_FINISHED' ? 'SUCCEEDED' : 'FAILED';
    this.put(before, phase, { ...record, order: this.counters.order });
  }

  put(before: StoredTask | null, phase: TaskPhase, record: TaskRecord): void {
    const id = before?.id ?? record.spec.id;
    const value = taskCodec.encode(record);
    if (before !== null && before.phase !== phase) this.deleteRecord(before);
    const expectedVersion = before?.phase === phase ? before.version : 0;
    this.write({ namespace: namespaceOf(this.head.id, phase), key: id, expectedVersion, value });
    if (before === null) {
      this.added.tasks++;
      this.added.bytes += recordBytes(id, value);
    }
    if (before?.phase === 'RUNNING' && phase !== 'RUNNING') this.endedAttempts++;
    this.refer(id, before?.record ?? null, record);
  }

  delete(task: StoredTask): void {
    this.deleteRecord(task);
    this.refer(task.id, task.record, null);
  }

  setNote(key: NoteKey, value: Uint8Array | null): void {
    this.write({ namespace: namespaceOf(this.head.id, 'NOTES'), key, expectedVersion: ANY_VERSION, value });
  }

  setPin(key: string, pin: api.ImagePinsPin): void {
    this.knownPins = { ...this.pins, [key]: pin };
    this.setNote('pins', pinsCodec.encode({ run: runNumber(this.head), pins: this.knownPins }));
  }

  setHead(head: SchedulerHead | null): void {
    this.changesHead = true;
    this.write(headWrite(this.state, this.head.id, head));
  }

  /** Calls `listener` with the outcome of the command that contains the writes planned last. */
  whenDecided(listener: Decided): void {
    this.listeners.push(listener);
  }

  /** Adds a command that atomically commits a znode transaction and the record writes that `plan` makes. */
  transact(transaction: () => TreeTransaction, plan: () => void): void {
    this.endCommand();
    plan();
    const planned = transaction();
    for (const op of planned.ops)
      this.size.bytes += OPERATION_BYTES + (('data' in op && op.data?.length) || 0);
    this.endCommand((records) => withZnodes(planned, records));
  }

  /** Adds a command that atomically commits a launch or kill and the record writes that `plan` makes. */
  withCommand(command: Accept | TaskKill, plan: () => void): void {
    this.endCommand();
    plan();
    this.endCommand((records) => ({ kind: 'with-records', records, command }));
  }

  propose(command: PlainCommand): void {
    this.endCommand();
    this.commands.push({ command, listeners: [] });
  }

  /** Returns the commands, in the order in which they must be proposed. */
  finish(): readonly PlannedCommand[] {
    this.endCommand();
    return this.commands;
  }

  private endCommand(wrap?: (records: RecordsWrite) => PlainCommand): void {
    if (this.counters !== this.writtenCounters) this.setNote('counters', countersCodec.encode(this.counters));
    this.writtenCounters = this.counters;
    if (wrap === undefined && this.writes.length === 0) return;
    // `QueueQuota` admits new tasks. All else must be stored even if the team has filled its share.
    const records = { ...essentialWrite(this.writes), term: this.term };
    this.commands.push({ command: wrap?.(records) ?? records, listeners: this.listeners });
    this.writes = [];
    this.listeners = [];
  }

  private deleteRecord({ id, phase, version }: StoredTask): void {
    this.write({
      namespace: namespaceOf(this.head.id, phase),
      key: id,
      expectedVersion: version,
      value: null,
    });
  }

  /** Marks the task as changed, adds references to the files that its new record names, and drops those to the others. */
  private refer(id: string, before: TaskRecord | null, after: TaskRecord | null): void {
    this.touched.add(id);
    const [had, has] = [filesOf(before), filesOf(after)];
    if (had.size + has.size === 0) return;
    const missingFrom = (files: typeof had, others: typeof had): api.FileReference[] =>
      [...files.values()].filter(({ sha256 }) => !others.has(sha256));
    const referrer = hexDigest(`${this.head.id} ${id}`, 24);
    for (const write of referenceWrites(referrer, missingFrom(has, had), missingFrom(had, has))) {
      this.write(write);
      this.added.bytes += recordBytes(write.key, write.value);
    }
  }

  private write(write: RecordWrite): void {
    this.writes.push(write);
    this.size.writes++;
    this.size.bytes += write.key.length + (write.value?.length ?? 0);
  }
}

export function producedFiles(produced: api.TaskProducts | undefined): api.FileReference[] {
  if (produced === undefined) return [];
  return [...Object.values(produced.outputs), produced.value_file ?? [], produced.stderr_file ?? []].flat();
}

function filesOf(record: Partial<TaskRecord> | null): Map<string, api.FileReference> {
  const files = [...Object.values(record?.spec?.inputs ?? {}), ...producedFiles(record?.produced)];
  return new Map(files.map((file) => [file.sha256, file]));
}
