// When a volume's drill is due, and what state it is in.
import { HOUR_MS, exactBackoffMs } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { WorkloadVolume } from '../../volumes/volume.js';
import type { BackupHistory } from './records.js';
import type { DrillRecord } from './drill-records.js';

const DELAYS = { everyMs: 24 * HOUR_MS, overdueMs: 24 * HOUR_MS, obstacleMs: HOUR_MS / 4 } as const;

export interface Drilled {
  readonly volume?: Pick<WorkloadVolume, 'backup'> | undefined;
  readonly history: BackupHistory | undefined;
  readonly drill?: DrillRecord | undefined;
}

export function canBeDrilled({ volume }: Drilled): boolean {
  return volume !== undefined && volume.backup !== false;
}

/** Whether the volume's spec asks for drills, and the volume has a backup with data. */
export function wantsDrills({ volume, history }: Drilled): boolean {
  const { verify } = volume?.backup || {};
  return verify !== undefined && history?.last !== undefined && history.last.empty !== true;
}

export function drillDueMs(subject: Drilled): number {
  const { drill } = subject;
  if (drill === undefined || !canBeDrilled(subject)) return Infinity;
  if (drill.requested ?? drill.running) return 0;
  return Math.max(plannedMs(subject), (drill.obstacle?.atMs ?? -Infinity) + DELAYS.obstacleMs);
}

function plannedMs(subject: Drilled): number {
  if (subject.drill === undefined || !wantsDrills(subject)) return Infinity;
  const { sinceMs, proof, failure } = subject.drill;
  const { verifyEvery } = subject.volume!.backup || {};
  const everyMs = verifyEvery === undefined ? DELAYS.everyMs : Math.ceil(verifyEvery * 1000);
  if (failure !== undefined)
    return failure.atMs + exactBackoffMs({ firstMs: HOUR_MS, maxMs: everyMs, factor: 2 }, failure.count - 1);
  return proof === undefined ? sinceMs : proof.atMs + everyMs;
}

/** Returns the drill's status for the API, without the command's output. `isActive` says whether backups are on. */
export function drillStatus(subject: Drilled, isActive: boolean, nowMs: number): { drill?: api.DrillStatus } {
  const { verify } = subject.volume?.backup || {};
  if (!canBeDrilled(subject) || (subject.drill ?? verify) === undefined) return {};
  const { proof, failure, obstacle, requested, running } = subject.drill ?? {};
  const nextMs = isActive ? drillDueMs(subject) : Infinity;
  // Do not show a first attempt that is running as overdue. It can be a day late from the start, as when `backup.verify` is added
  // long after a requested drill.
  const isFirstAttempt = running !== undefined && obstacle === undefined;
  const isOverdue = isActive && !isFirstAttempt && nowMs > plannedMs(subject) + DELAYS.overdueMs;
  return {
    drill: {
      state: failure ? 'failed' : isOverdue ? 'overdue' : proof ? 'ok' : 'none',
      message: failure?.message ?? '',
      output: '',
      proved_at_ms: proof?.atMs ?? 0,
      backup_at_ms: proof?.backupMs ?? 0,
      restore_ms: proof?.restoreMs ?? 0,
      next_at_ms: Number.isFinite(nextMs) ? nextMs : 0,
      requested: isActive && (requested ?? running?.requested ?? false),
      running: isActive && running !== undefined,
      obstacle: !isActive && (requested ?? running) ? 'backups are off' : (obstacle?.message ?? ''),
    },
  };
}
