// Updates the backup record of a subject (a volume, the cluster's state, or a repository's maintenance) as runs begin
// and end.
import { updateRecords, type Replica } from '../../consensus/replica/index.js';
import type { StateMachine, RecordWrite } from '../../consensus/state/index.js';
import {
  backupsWrite,
  readHistory,
  type Completed,
  type BackupHistory,
  type Running,
  type BackupItem,
} from '../orchestrator/volumes/index.js';

export const WRITES_PER_COMMIT = 500;
const LONGEST_MESSAGE = 1_000;

/** The result of one run. It has both `saved` and `failure` if the files were saved and the dump was not. */
export interface BackupOutcome {
  readonly saved?: Omit<Completed, 'startedMs'> | undefined;
  readonly failure?: string | undefined;
  /** Whether the run failed because a master's restic found the repository locked. */
  readonly isLocked?: boolean;
}

export function newHistory({ name, role }: BackupItem, nowMs: number): BackupHistory {
  return { name, role, sinceMs: nowMs };
}

/** Returns what remains of a record once its backups are gone: nothing, or only the mark of a volume with `backup: false`. */
export function withoutResults(history: BackupHistory | undefined): BackupHistory | undefined {
  return (
    history?.optedOut && { name: history.name, role: history.role, sinceMs: history.sinceMs, optedOut: true }
  );
}

/**
 * Returns the record with this run marked as running, which consumes a pending request for a backup. A record that already
 * has this run is unchanged, so a newer request waits for the next run.
 */
export function withRunBegun(history: BackupHistory, { id, startedMs }: Running): BackupHistory {
  if (history.running?.id === id) return history;
  const requested = history.requested ?? history.running?.requested;
  return { ...history, requested: undefined, running: { id, startedMs, requested } };
}

export function withRunEnded(
  { running, ...history }: BackupHistory,
  { saved, failure, isLocked }: BackupOutcome,
  nowMs: number,
): BackupHistory {
  const { startedMs } = running!;
  return {
    ...history,
    ...(saved && { last: { ...saved, startedMs } }),
    ...(saved &&
      saved.inconsistency === undefined &&
      saved.empty !== true && { lastConsistentMs: startedMs }),
    failure:
      failure === undefined
        ? undefined
        : {
            atMs: nowMs,
            count: (history.failure?.count ?? 0) + 1,
            message: failure.slice(0, LONGEST_MESSAGE),
            ...(isLocked === true && { lockedSinceMs: history.failure?.lockedSinceMs ?? nowMs }),
          },
  };
}

export function withRunCancelled(history: BackupHistory, nowMs: number): BackupHistory {
  const message = `it was cancelled. Wait for its schedule, or run \`tepui backups run ${history.name}\``;
  const count = (history.failure?.count ?? 0) + 1;
  return {
    ...history,
    requested: undefined,
    running: undefined,
    failure: { atMs: nowMs, count, message, cancelled: true },
  };
}

/** Computes the new backup record of one item. It returns undefined to delete the record, or `history` to leave it unchanged. */
export type HistoryChange = (
  history: BackupHistory | undefined,
  subject: BackupItem,
) => BackupHistory | undefined;

export function historyWrites(
  stateMachine: StateMachine,
  subjects: readonly BackupItem[],
  change: HistoryChange,
): RecordWrite[] {
  return subjects.flatMap((subject) => {
    const before = readHistory(stateMachine, subject.key);
    const after = change(before, subject);
    return after === before ? [] : backupsWrite(stateMachine, subject.key, after ?? null);
  });
}

/** Applies `change` to each backup record, and resolves with the revision. With a `term`, only its leader can commit. */
export async function updateHistories(
  replica: Replica,
  subjects: readonly BackupItem[],
  change: HistoryChange,
  term = 0,
): Promise<number> {
  for (let at = 0; at < subjects.length; at += WRITES_PER_COMMIT)
    await updateRecords(replica, (stateMachine) => ({
      kind: 'records-write',
      term,
      writes: historyWrites(stateMachine, subjects.slice(at, at + WRITES_PER_COMMIT), change),
    }));
  return replica.stateMachine.revision;
}
