// Updates what a volume's backup record says about its continuous archive, such as a database's log. The record changes with faults
// and base backups, and not with each file.
import { isDeepStrictEqual } from 'node:util';
import type { RecoveryGap, IdleMark } from '../../../../workloads/restic/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { ArchiveHistory, BackupHistory } from './records.js';

const LONGEST_MESSAGE = 1_000;
/**
 * The least time since the last backup attempt before a new base backup is made: when a task asks for one (`asked`), and while the
 * archive has a gap (`gap`). Each new backup displaces older ones.
 */
const BASE_AFTER_MS = { asked: 10_000, gap: 1_800_000 } as const;
const GAP_SHOWN_MS = 86_400_000;

export function afterReport(
  history: BackupHistory,
  { state, failure }: Pick<api.ArchiveReport, 'state' | 'failure'>,
  nowMs: number,
): BackupHistory {
  const wish = state && `${state.stream} ${state.base}`;
  const asks =
    wish !== undefined && wish !== history.archive?.base && mayRequest(history, nowMs - BASE_AFTER_MS.asked);
  const next = changed(history, nowMs, {
    failure: (failure || state?.problem)?.slice(0, LONGEST_MESSAGE) || undefined,
    ...(asks && { base: wish }),
  });
  return asks ? { ...next, requested: true } : next;
}

export function afterInspection(
  history: BackupHistory,
  gap: RecoveryGap | undefined,
  nowMs: number,
): BackupHistory {
  const next = changed(history, nowMs, {
    gap: nowMs - (gap?.untilMs ?? nowMs) < GAP_SHOWN_MS ? gap : undefined,
  });
  const isOpen = gap !== undefined && gap.untilMs === undefined;
  const isNew = !isDeepStrictEqual(gap, history.archive?.gap);
  return isOpen && (isNew || mayRequest(history, nowMs - BASE_AFTER_MS.gap))
    ? { ...next, requested: true }
    : next;
}

export function afterAgentLoss(history: BackupHistory, idle: IdleMark, nowMs: number): BackupHistory {
  return changed(history, nowMs, { idle });
}

/**
 * Returns the history after archiving has stopped. It forgets the last request for a base backup, since files are dropped while
 * backups are off and the archive then needs a new base.
 */
export function afterStop(history: BackupHistory, nowMs: number): BackupHistory {
  return history.archive === undefined
    ? history
    : changed(history, nowMs, { base: undefined, failure: undefined });
}

export function archiveStatus({ failure = '', gap }: Partial<ArchiveHistory> = {}): api.BackupSubjectArchive {
  return { failure, gap_from_ms: gap?.fromMs ?? 0, gap_until_ms: gap?.untilMs ?? 0 };
}

function mayRequest({ last, failure, running }: BackupHistory, quietSinceMs: number): boolean {
  return Math.max(last?.startedMs ?? 0, failure?.atMs ?? 0, running?.startedMs ?? 0) <= quietSinceMs;
}

/** Returns the history with its archive changed, or the same object if nothing changes, which saves a write. */
function changed(history: BackupHistory, nowMs: number, change: Partial<ArchiveHistory>): BackupHistory {
  const archive = { sinceMs: nowMs, ...history.archive, ...change };
  return JSON.stringify(archive) === JSON.stringify(history.archive) ? history : { ...history, archive };
}
