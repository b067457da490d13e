// Chooses the backup, if any, from which a rebuild restores each volume of the saved state.
import { archiveName, type StoredBackup } from '../../../workloads/restic/index.js';
import {
  allVolumes,
  companionHolders,
  instanceVolumeName,
  volumesOf,
  type BackupHistory,
  type WorkloadVolume,
} from '../../orchestrator/volumes/index.js';
import { chooseBackups } from '../restore/choose.js';
import type { World } from '../../orchestrator/engine/index.js';
import type { LostHolder, LostVolume } from './records.js';

export interface SavedBackups {
  /** When the state was saved. */
  readonly backupMs: number;
  /** Maps each role to its backups, newest first. They may be newer than the saved state. */
  readonly backups: ReadonlyMap<string, readonly StoredBackup[]>;
  /** Maps each role to the base backups of its log archives. Each backup's `replay` says which logs to replay on top. */
  readonly recoveries?: ReadonlyMap<string, readonly StoredBackup[]>;
  readonly historyOf: (volume: WorkloadVolume) => BackupHistory | undefined;
}

/** Chooses a backup for each volume of the saved state. Volumes that are mounted together get the backups of one run. */
export function chooseSources(world: World, saved: SavedBackups): { lost: LostHolder[]; notes: string[] } {
  const byName = new Map<string, LostHolder>();
  const notes: string[] = [];
  const left = new Map(allVolumes(world).flatMap((one) => (one.place === null ? [] : [[one.name, one]])));
  for (const first of left.values()) {
    const together = companionHolders(world, first.holder, first.role)
      .flatMap((holder) => volumesOf(world, holder))
      .filter(({ name }) => left.has(name));
    const candidates = together
      .flatMap((one) => usableBackups(one, saved))
      .sort((a, b) => b.timeMs - a.timeMs);
    const { backups, warnings } = chooseBackups(candidates, () => false);
    notes.push(
      ...warnings.map(
        (text) => `${text.replace(/^./, (letter) => letter.toUpperCase())}. See \`tepui backups restore\`.`,
      ),
    );
    for (const volume of together) {
      left.delete(volume.name);
      const backup = backups.find(({ name }) => name === volume.name);
      if (volume.isDeclared || backup !== undefined) add(byName, volume, backup, saved);
      else notes.push(`The volume ${volume.name}, which no spec uses, has no backup and is gone.`);
    }
  }
  return { lost: [...byName.values()], notes };
}

function add(
  byName: Map<string, LostHolder>,
  volume: WorkloadVolume,
  backup: StoredBackup | undefined,
  saved: SavedBackups,
): void {
  const { holder, role, isShared, path, place } = volume;
  const name = isShared ? volume.name : instanceVolumeName(holder);
  const before = byName.get(name);
  const source = backup === undefined ? sourceWithoutBackup(volume, saved) : 'backup';
  // Use the backup's size if it is larger, since the volume may have been enlarged after the state was saved.
  const sizeMb = Math.max(volume.sizeMb, backup?.sizeMb ?? 0);
  byName.set(name, {
    holder,
    name,
    role,
    isShared,
    isDeclared: volume.isDeclared || before?.isDeclared === true,
    oldAgentId: place!.agentId,
    volumes: [...(before?.volumes ?? []), { name: volume.name, path, sizeMb, source, backup }],
  });
}

/**
 * Returns the backups that may restore the volume: the base of its log archive, or else the backups since it was last
 * empty. An empty volume leaves no snapshot, and older ones have deleted files, or those of an earlier volume of its name.
 */
function usableBackups(volume: WorkloadVolume, saved: SavedBackups): StoredBackup[] {
  if (volume.backup === false || volume.backup?.files === false) return [];
  const sinceMs = lastEmptyMs(volume, saved) ?? 0;
  const recovery = saved.recoveries
    ?.get(volume.role)
    ?.find(({ name }) => archiveName(name) === archiveName(volume.name));
  if (recovery !== undefined && volume.backup?.archive !== undefined)
    return [{ ...recovery, name: volume.name }];
  return (saved.backups.get(volume.role) ?? []).filter(
    ({ name, kind, timeMs }) => name === volume.name && kind !== 'dump' && timeMs > sinceMs,
  );
}

function sourceWithoutBackup(volume: WorkloadVolume, saved: SavedBackups): LostVolume['source'] {
  if (volume.backup === false) return 'opted-out';
  if (lastEmptyMs(volume, saved) !== null) return 'was-empty';
  return volume.backup?.files === false ? 'dump-only' : 'missing';
}

/** Returns when the volume was last known to be empty, or null if it may have had files when the state was saved. */
function lastEmptyMs(volume: WorkloadVolume, { historyOf, backupMs }: SavedBackups): number | null {
  const last = historyOf(volume)?.last;
  if (last === undefined) return volume.wasUsed || volume.lastMove !== undefined ? null : backupMs;
  return last.empty === true ? last.startedMs : null;
}
