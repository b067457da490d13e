// The records of schedulers. Each scheduler has a main record (its head), and one namespace for each phase of its tasks, so
// that one phase can be counted and read without touching the others.
import { createHash } from 'node:crypto';
import type { FrameworkId } from '../../base/primitives/index.js';
import {
  historyStart,
  type FrameworkView,
  type RecordView,
  type RecordWrite,
  type StateMachine,
} from '../../consensus/state/index.js';
import { ownCodec, type MessageCodec, type api } from '../../protocol/wire/index.js';

export const HEAD_NAMESPACE = 'schedulers';

export type SchedulerHead = api.StoredScheduler & { readonly settings: api.SchedulerSettings };
export type TaskRecord = api.QueuedTask & {
  readonly spec: api.ScheduledTask;
  readonly origin: api.TaskOrigin;
};
export type TaskPhase = Exclude<api.ScheduledTaskInfoPhase, 'UNKNOWN'>;

export interface StoredTask {
  readonly id: string;
  readonly phase: TaskPhase;
  readonly version: number;
  readonly bytes: number;
  /** In the phase EXPIRED, the record has no `spec` and no `origin`. */
  readonly record: TaskRecord;
}

/**
 * The keys of a scheduler's bookkeeping records. The version of `forgotten` is the revision at which a client last deleted
 * a task, and that of `missed` the one at which a client last tried to cancel an unknown id. `held` counts the tasks that
 * are held back, and `pins` has the digests of the run's images.
 */
export type NoteKey = 'counters' | 'waits' | 'forgotten' | 'missed' | 'held' | 'pins';

const LETTERS = {
  WAITING: 'w',
  RUNNING: 'r',
  UNCOMMITTED: 'u',
  SUCCEEDED: 's',
  FAILED: 'f',
  EXPIRED: 'x',
  NOTES: 'n',
};
export type RecordGroup = keyof typeof LETTERS;
export const RECORD_GROUPS = Object.keys(LETTERS) as readonly RecordGroup[];
export const PHASES = RECORD_GROUPS.filter((group) => group !== 'NOTES') as readonly TaskPhase[];
export const OPEN_PHASES: readonly TaskPhase[] = ['WAITING', 'RUNNING', 'UNCOMMITTED'];
const GROUP_OF_LETTER = new Map(RECORD_GROUPS.map((group) => [LETTERS[group], group]));

const NAME_DIGITS = 8;
const KEY_DIGITS = 28;
/** A scheduler's id is the key of its record, followed by this many random bytes in hex. */
export const ID_RANDOM_BYTES = 4;
const NAMESPACE = /^q([\da-f]{36})-([a-z])$/;

function codec<T>(name: string): MessageCodec<T> {
  return ownCodec(`tepui.v1.${name}`, 16 << 20, 'tepui/v1/scheduler_records.proto');
}

const headCodec = codec<SchedulerHead>('StoredScheduler');
export const taskCodec: MessageCodec<TaskRecord> = codec('QueuedTask');
export const countersCodec: MessageCodec<api.SchedulerCounters> = codec('SchedulerCounters');
export const progressCodec: MessageCodec<api.SchedulerProgress> = codec('SchedulerProgress');
export const callCodec: MessageCodec<api.SchedulerCall> = codec('SchedulerCall');
export const answersCodec: MessageCodec<api.SchedulerCallReply> = codec('SchedulerCallReply');
export const pinsCodec: MessageCodec<api.ImagePins> = codec('ImagePins');

/** Returns a message with the given fields, and the defaults of all others. */
export function withDefaults<T>(messageCodec: MessageCodec<T>, fields: Partial<T>): T {
  return { ...messageCodec.decode(new Uint8Array(0)), ...fields };
}

export function newHead(fields: Partial<SchedulerHead>): SchedulerHead {
  return withDefaults(headCodec, fields);
}

export function hexDigest(text: string, digits: number): string {
  return createHash('sha256').update(text).digest('hex').slice(0, digits);
}

/**
 * Returns the key of a scheduler's record. It begins with a hash of the name, so that the schedulers of one name are found
 * without decoding others.
 */
export function headKey(name: string, path: string): string {
  return hexDigest(name, NAME_DIGITS) + hexDigest(path, KEY_DIGITS - NAME_DIGITS);
}

export function keyOfId(schedulerId: string): string {
  return schedulerId.slice(0, KEY_DIGITS);
}

const heads = new WeakMap<RecordView, SchedulerHead>();

/** Returns the scheduler's main record with this key, or null. While it is unchanged, it is always the same object. */
export function readHead({ store }: StateMachine, key: string): SchedulerHead | null {
  const record = store.get(HEAD_NAMESPACE, key);
  if (record === null) return null;
  const head = heads.get(record) ?? headCodec.decode(record.value);
  heads.set(record, head);
  return head;
}

export function headById(state: StateMachine, id: string): SchedulerHead | null {
  const head = readHead(state, keyOfId(id));
  return head?.id === id ? head : null;
}

export function headsNamed(state: StateMachine, name: string): SchedulerHead[] {
  const prefix = hexDigest(name, NAME_DIGITS);
  const found: SchedulerHead[] = [];
  for (const key of state.store.keysOf(HEAD_NAMESPACE))
    if (key.startsWith(prefix)) found.push(readHead(state, key)!);
  return found.filter((head) => head.name === name);
}

/** Returns the write that replaces a scheduler's main record, or deletes it for null. It fails if the record changes meanwhile. */
export function headWrite({ store }: StateMachine, id: string, head: SchedulerHead | null): RecordWrite {
  const key = keyOfId(id);
  const expectedVersion = store.get(HEAD_NAMESPACE, key)?.version ?? 0;
  return { namespace: HEAD_NAMESPACE, key, expectedVersion, value: head && headCodec.encode(head) };
}

export function namespaceOf(schedulerId: string, group: RecordGroup): string {
  return `q${schedulerId}-${LETTERS[group]}`;
}

/** Returns the scheduler and the group of records that a namespace holds, or null if the namespace is not a scheduler's. */
export function parseNamespace(
  namespace: string,
): { readonly schedulerId: string; readonly group: RecordGroup } | null {
  const [, schedulerId, letter = ''] = NAMESPACE.exec(namespace) ?? [];
  const group = GROUP_OF_LETTER.get(letter);
  return schedulerId === undefined || group === undefined ? null : { schedulerId, group };
}

export function readTask(
  { store }: StateMachine,
  schedulerId: string,
  id: string,
  phases: readonly TaskPhase[] = PHASES,
): StoredTask | null {
  for (const phase of phases) {
    const found = store.get(namespaceOf(schedulerId, phase), id);
    if (found === null) continue;
    return {
      id,
      phase,
      version: found.version,
      bytes: found.value.length,
      record: taskCodec.decode(found.value),
    };
  }
  return null;
}

export function idsIn({ store }: StateMachine, schedulerId: string, group: RecordGroup): ReadonlySet<string> {
  return store.keysOf(namespaceOf(schedulerId, group));
}

export function countIn(state: StateMachine, schedulerId: string, phases: readonly TaskPhase[]): number {
  return phases.reduce((sum, phase) => sum + idsIn(state, schedulerId, phase).size, 0);
}

export function readNote({ store }: StateMachine, schedulerId: string, key: NoteKey): RecordView | null {
  return store.get(namespaceOf(schedulerId, 'NOTES'), key);
}

export function frameworkOf({ frameworks }: StateMachine, head: SchedulerHead): FrameworkView | null {
  return frameworks.get(head.framework_id as FrameworkId);
}

export function wasTornDown(framework: FrameworkView | null): boolean {
  return framework?.status.kind === 'tearing-down' || framework?.status.kind === 'completed';
}

/** Returns whether an operator has torn down the framework of an unfinished scheduler. */
export function hasLostFramework(state: StateMachine, head: SchedulerHead): boolean {
  return head.finished_ms === 0 && (head.paused || wasTornDown(frameworkOf(state, head)));
}

/**
 * Returns whether the waiting tasks are held back until a client starts or submits. That is so after the framework's
 * teardown, and after a restore of the state, since the tasks may have run since the snapshot.
 */
export function isPaused(state: StateMachine, head: SchedulerHead): boolean {
  return (
    hasLostFramework(state, head) || (head.finished_ms === 0 && head.history_start < historyStart(state))
  );
}

/** Returns when the scheduler's retention ends, in ms since the Unix epoch, or 0 if it has none. */
export function expiryOf({ finished_ms: finishedMs, retention_ms: retentionMs }: SchedulerHead): number {
  return finishedMs > 0 && retentionMs > 0 ? Math.min(finishedMs + retentionMs, Number.MAX_SAFE_INTEGER) : 0;
}
