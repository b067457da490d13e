// Reads archives from the repositories, and asks the agents how long their databases have been idle.
import {
  RecoveryArchive,
  archiveName,
  isBase,
  type IdleMark,
  type StoredBackup,
} from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  askEach,
  hasArchive,
  readHistory,
  reportOn,
  spoolingVolumes,
  volumeKey,
  type BackupItem,
} from '../../orchestrator/volumes/index.js';
import type { BackupParts } from '../parts.js';

/**
 * Reads the log archives of a role's named volumes. A volume has an archive if its spec says so, or if `backups` includes a
 * base backup of the volume.
 */
export async function readArchives(
  parts: BackupParts,
  role: string,
  volumeNames: readonly string[],
  backups: readonly StoredBackup[],
): Promise<RecoveryArchive[]> {
  const spooling = spoolingVolumes(parts, role, volumeNames);
  const known = new Set([...spooling, ...backups.filter(isBase)].map(({ name }) => archiveName(name)));
  const names = [...new Set(volumeNames.map(archiveName))].filter((name) => known.has(name));
  if (names.length === 0) return [];
  const [reports, batches] = await Promise.all([
    askEach(spooling, (volume) => reportOn(parts, volume)),
    parts.repositories.listBatches(role),
  ]);
  const marksOf = (name: string): IdleMark[] =>
    spooling.flatMap((volume, i) => {
      if (archiveName(volume.name) !== name) return [];
      const state = reports[i]?.state;
      const recorded = readHistory(parts.replica.stateMachine, volumeKey(volume))?.archive?.idle;
      return [recorded ?? [], state ? { ...state, untilMs: state.until_ms } : []].flat();
    });
  return Promise.all(names.map((name) => RecoveryArchive.read(name, backups, batches, marksOf(name))));
}

export async function describeArchives(
  parts: BackupParts,
  subjects: readonly BackupItem[],
): Promise<api.ArchiveSpans[]> {
  const archived = subjects.filter(hasArchive);
  const byRole = [...new Set(archived.map(({ role }) => role))].map(async (role) => {
    const names = archived.flatMap((one) => (one.role === role ? one.name : []));
    return (await readArchives(parts, role, names, await parts.repositories.list(role))).map((one) => ({
      name: one.name,
      role,
      spans: one.spans().map(({ fromMs, untilMs }) => ({ from_ms: fromMs, until_ms: untilMs })),
    }));
  });
  return (await Promise.all(byRole)).flat();
}
