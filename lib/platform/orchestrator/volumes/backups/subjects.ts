// Lists the backup system's work items, and says when each is due and what state it is in. An item is a volume's backup, the backup
// of the cluster's state, or a repository's prune or check.
import { DAY_MS, HOUR_MS, MINUTE_MS, exactBackoffMs } from '../../../../base/primitives/index.js';
import { mapInSlices } from '../../../../base/offload/index.js';
import { CLUSTER_SUBJECT, LOCK_EXPIRY_MS } from '../../../../workloads/restic/index.js';
import { parseSchedule } from '../../../../workloads/spec/index.js';
import type { StateMachine } from '../../../../consensus/state/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { ApiParts } from '../../api/parts.js';
import { holderNames, volumesUnder } from '../../compat/stored-volumes.js';
import type { WorkloadVolume } from '../volume.js';
import { archiveStatus } from './archive-history.js';
import { drillKey, readDrill, type DrillRecord } from './drill-records.js';
import { drillStatus } from './drill-status.js';
import {
  CLUSTER_KEY,
  isRehearsal,
  readHistory,
  readSettings,
  volumeHistories,
  volumeKey,
  type BackupHistory,
  type BackupSettings,
} from './records.js';

const EVERY_MS = { cluster: HOUR_MS, prune: DAY_MS, check: 7 * DAY_MS } as const;
/** The delay before a new volume's first backup. Its application has usually set up its files by then. */
const FIRST_AFTER_MS = 5 * MINUTE_MS;
const OVERDUE_MS = { waiting: HOUR_MS, running: 12 * HOUR_MS } as const;
const FIRST_RETRY_MS = 30_000;
const LONGEST_WAIT_MS = 367 * DAY_MS;
const UNSCHEDULED =
  'its schedule has no further time within a year. Set one that repeats, such as "0 3 * * *"';

export interface BackupItem {
  readonly kind: 'volume' | 'cluster' | 'prune' | 'check';
  readonly key: string;
  readonly name: string;
  /** The role whose repository holds the item, or '' for the cluster's repository. */
  readonly role: string;
  readonly history: BackupHistory | undefined;
  /** The volume to back up. Absent for other kinds, and for a volume that was removed. */
  readonly volume?: WorkloadVolume | undefined;
  readonly drill?: DrillRecord | undefined;
}

type Records = Pick<StateMachine, 'store'>;

export function volumeSubject(stateMachine: Records, volume: WorkloadVolume): BackupItem {
  const key = volumeKey(volume);
  const history = readHistory(stateMachine, key);
  const backup = !volume.isDeclared && history?.optedOut === true ? false : volume.backup;
  return {
    kind: 'volume',
    key,
    name: volume.name,
    role: volume.role,
    history,
    volume: { ...volume, backup },
    drill: readDrill(stateMachine, drillKey(volume)),
  };
}

/** Lists the items to work on: the cluster's state, the volumes, and then the maintenance of each repository that has a backup. */
export async function listSubjects({
  replica,
  view,
}: Pick<ApiParts, 'replica' | 'view'>): Promise<BackupItem[]> {
  const volumes = (
    await mapInSlices(holderNames(view.world()), (name) => volumesUnder(view.world(), name))
  ).flat();
  const { stateMachine } = replica;
  const subject = (kind: BackupItem['kind'], key: string, name: string, role: string): BackupItem => ({
    kind,
    key,
    name,
    role,
    history: readHistory(stateMachine, key),
  });
  const keys = new Set(volumes.map(volumeKey));
  const saved = [
    subject('cluster', CLUSTER_KEY, CLUSTER_SUBJECT, ''),
    ...volumes.map((one) => volumeSubject(stateMachine, one)),
    ...volumeHistories(stateMachine)
      .filter((one) => !keys.has(volumeKey(one)))
      .map((one) => subject('volume', volumeKey(one), one.name, one.role)),
  ];
  const roles = new Set(saved.flatMap(({ role, history }) => (history?.last === undefined ? [] : role)));
  const maintained = [...roles].flatMap((role) =>
    (['check', 'prune'] as const).map((kind) => subject(kind, `${kind}/${role}`, kind, role)),
  );
  return [...saved, ...maintained];
}

export function isMaintenance({ kind }: BackupItem): boolean {
  return kind === 'prune' || kind === 'check';
}

export function spoolOf(volume: WorkloadVolume | undefined): string | undefined {
  return volume?.backup ? volume.backup.archive : undefined;
}

/** Whether the volume has an archive, or has had one. */
export function hasArchive({ volume, history }: BackupItem): boolean {
  return spoolOf(volume) !== undefined || history?.archive !== undefined;
}

export function isWanted({ kind, volume }: BackupItem): boolean {
  return kind !== 'volume' || (volume !== undefined && volume.place !== null && volume.backup !== false);
}

/** Returns the settings of backups, or undefined if backups are off, or the cluster was rebuilt and is not yet resumed. */
export function activeSettings(stateMachine: Records): BackupSettings | undefined {
  const settings = readSettings(stateMachine);
  return settings?.enabled === true && !isRehearsal(stateMachine) ? settings : undefined;
}

/** Returns when the item's next run should begin, or Infinity if never. Several missed times of the schedule cause only one run. */
export function dueMs(subject: BackupItem, settings: BackupSettings): number {
  const { kind, history } = subject;
  if (history === undefined || !isWanted(subject)) return Infinity;
  const { sinceMs, requested, running, last, failure } = history;
  if (running !== undefined || requested === true) return 0;
  if (failure?.cancelled === true) return nextSlotMs(subject, settings, failure.atMs);
  if (failure !== undefined) {
    // Back off for longer after a failed check, since the next check reads the whole repository.
    const [firstMs, maxMs] = kind === 'check' ? [HOUR_MS, EVERY_MS.check] : [FIRST_RETRY_MS, HOUR_MS / 2];
    return failure.atMs + exactBackoffMs({ firstMs, maxMs, factor: 2 }, failure.count - 1);
  }
  if (kind === 'cluster' && last === undefined) return sinceMs;
  const slotMs = nextSlotMs(subject, settings, last?.startedMs ?? sinceMs);
  if (kind !== 'volume') return slotMs;
  if (last === undefined) return Math.min(slotMs, sinceMs + FIRST_AFTER_MS);
  // Retry an empty volume hourly: looking at it costs nothing, and its first files should not wait for a day.
  return Math.max(
    last.empty === true ? Math.min(slotMs, last.startedMs + HOUR_MS) : slotMs,
    last.startedMs + FIRST_RETRY_MS,
  );
}

function nextSlotMs({ kind, volume }: BackupItem, settings: BackupSettings, afterMs: number): number {
  if (kind !== 'volume') return afterMs + EVERY_MS[kind];
  const own = volume!.backup || {};
  const [schedule, timeZone = 'UTC'] =
    own.schedule === undefined ? [settings.schedule, settings.timeZone] : [own.schedule, own.timeZone];
  return parseSchedule(schedule, timeZone, 0)(afterMs) ?? Infinity;
}

/** Whether the next run is more than a year away, as when a schedule has ended or begins in a far year. */
function isUnscheduled(nextMs: number, nowMs: number): boolean {
  return nextMs > nowMs + LONGEST_WAIT_MS;
}

export function subjectStatus(
  subject: BackupItem,
  settings: BackupSettings | undefined,
  nowMs: number,
): api.BackupSubject {
  const { name, role, history } = subject;
  const active = settings !== undefined && isWanted(subject) ? history : undefined;
  const nextMs = settings === undefined ? Infinity : dueMs(subject, settings);
  return {
    name,
    role,
    state: stateOf(subject, settings, nowMs),
    message:
      active?.failure?.message ??
      active?.last?.inconsistency ??
      (active && isUnscheduled(nextMs, nowMs) ? UNSCHEDULED : undefined) ??
      (active?.last?.withoutDump ? 'no dump was made, since no instance was running' : ''),
    last_at_ms: history?.last?.startedMs ?? 0,
    last_consistent_at_ms: history?.lastConsistentMs ?? 0,
    bytes: history?.last?.bytes ?? 0,
    ...(hasArchive(subject) && {
      archive: archiveStatus(spoolOf(subject.volume) === undefined ? {} : active?.archive),
    }),
    next_at_ms: Number.isFinite(nextMs) ? nextMs : 0,
    requested: active?.requested ?? active?.running?.requested ?? false,
    running: active?.running !== undefined,
    done_bytes: active?.running?.doneBytes ?? 0,
    total_bytes: active?.running?.totalBytes ?? 0,
    ...drillStatus(subject, settings !== undefined, nowMs),
    ...(isMaintenance(subject) && awaitsLock(active) && { postponed: true }),
  };
}

/** Whether the attempts fail on a repository lock that has yet to expire, such as one left by a backup whose host died. */
function awaitsLock(history: BackupHistory | undefined): boolean {
  const { atMs = 0, lockedSinceMs = -Infinity } = history?.failure ?? {};
  return atMs - lockedSinceMs < LOCK_EXPIRY_MS;
}

function stateOf(subject: BackupItem, settings: BackupSettings | undefined, nowMs: number): string {
  const { kind, volume, history } = subject;
  if (kind === 'volume' && volume === undefined) return 'removed';
  if (volume?.backup === false) return 'off';
  if (settings === undefined) return history?.last === undefined ? 'none' : 'stopped';
  if (history === undefined) return 'none';
  if (history.failure !== undefined) return 'failed';
  const plannedMs = dueMs(
    { ...subject, history: { ...history, requested: undefined, running: undefined } },
    settings,
  );
  if (
    nowMs >
    plannedMs + OVERDUE_MS[history.running === undefined && !isMaintenance(subject) ? 'waiting' : 'running']
  )
    return 'overdue';
  if (history.last === undefined) return 'none';
  if (history.last.inconsistency !== undefined) return 'inconsistent';
  if (isWanted(subject) && isUnscheduled(plannedMs, nowMs)) return 'overdue';
  return history.last.empty === true ? 'empty' : 'ok';
}

/** Returns a volume's backup status for lists of volumes. It is left out if backups were never configured. */
export function backupOf(
  { replica: { stateMachine }, clock }: Pick<ApiParts, 'replica' | 'clock'>,
  volume: WorkloadVolume | undefined,
): { backup?: api.BackupSubject } {
  if (volume === undefined || readSettings(stateMachine) === undefined) return {};
  return {
    backup: subjectStatus(volumeSubject(stateMachine, volume), activeSettings(stateMachine), clock.wallMs()),
  };
}
