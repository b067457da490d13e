// Says when a scheduler's run begins, and which waiting tasks a new replica holds back.
import { formatAge } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { SchedulerHead, StoredTask } from './records.js';

/** A replica that has won the election. `token` is the revision at which it began to wait. */
interface Newcomer extends Pick<api.SchedulerCall, 'replica_id' | 'run'> {
  readonly token: number;
}

/** Returns whether a replica has begun a run that has not ended. */
export function isInRun({ run }: SchedulerHead): boolean {
  return run?.ended_index === 0;
}

export function runNumber({ run }: SchedulerHead): number {
  return run?.number ?? 0;
}

/** Returns the scheduler's record with its run ended at this revision. */
export function withRunEnded(head: SchedulerHead, revision: number): SchedulerHead {
  return isInRun(head) ? { ...head, run: { ...head.run!, ended_index: revision } } : head;
}

function beginsRun(head: SchedulerHead, replica: Newcomer): boolean {
  const endedIndex = head.run?.ended_index ?? 0;
  if (replica.replica_id === head.replica_id) return false;
  if (replica.run !== '') return replica.run !== head.run?.name;
  // A standby that was waiting when the run ended belongs to that run, and must only replay it.
  return head.replica_id === '' || ((head.finished_ms > 0 || endedIndex > 0) && replica.token > endedIndex);
}

/** Returns the fields of the scheduler's record that change when this replica becomes the active one. */
export function runFields(
  head: SchedulerHead,
  replica: Newcomer,
  nowMs: number,
): Pick<SchedulerHead, 'run' | 'replica_number'> {
  const next = { number: runNumber(head) + 1, name: replica.run, started_ms: nowMs, ended_index: 0 };
  const isNew = replica.replica_id !== head.replica_id || head.run === undefined;
  return {
    run: beginsRun(head, replica) ? next : (head.run ?? { ...next, number: 0, started_ms: 0 }),
    replica_number: head.replica_number + Number(isNew),
  };
}

/** Returns the notice for a replica that goes on with an earlier replica's run, or null. */
export function describeContinuation(head: SchedulerHead, replica: Newcomer, nowMs: number): string | null {
  const { name = '', started_ms: startedMs = 0, ended_index: endedIndex = 0 } = head.run ?? {};
  const wasStandbyAtEnd = replica.token <= endedIndex;
  if (wasStandbyAtEnd || replica.replica_id === head.replica_id || beginsRun(head, replica)) return null;
  const state = head.finished_ms > 0 || endedIndex > 0 ? 'finished' : 'unfinished';
  const which = name === '' ? `an ${state} run` : `the ${state} run ${JSON.stringify(name)}`;
  const age = startedMs === 0 ? 'before the upgrade' : `${formatAge(nowMs - startedMs)} ago`;
  return `continues ${which} that began ${age}, and keeps its results even if an image or a secret has changed; to begin a new run, give the option run a new name`;
}

/** Returns whether the task waits, and only an earlier replica has asked for it. Such a task is not launched. */
export function isHeldBack(head: SchedulerHead, { phase, record }: StoredTask): boolean {
  return phase === 'WAITING' && record.asked_by !== 0 && record.asked_by !== head.replica_number;
}

/**
 * Returns a task's `asked_by` once a client has asked for its result. No later replica holds back a task that a program
 * other than a replica waits for.
 */
export function askedByAfterWatch(head: SchedulerHead, { record }: StoredTask, replicaId: string): number {
  return record.asked_by === 0 || replicaId === '' ? 0 : head.replica_number;
}
