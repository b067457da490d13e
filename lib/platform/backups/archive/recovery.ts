// Plans a point-in-time recovery: a restore in which every instance gets the same base backup, and the archived files
// that follow it.
import { TepuiError } from '../../../base/primitives/index.js';
import {
  archiveName,
  type RecoveryArchive,
  type DamageCheck,
  type StoredBackup,
} from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  drainSpools,
  drillDoubts,
  instanceVolumeName,
  parseVolumeName,
  spoolingVolumes,
  volumesUnder,
} from '../../orchestrator/volumes/index.js';
import type { BackupParts } from '../parts.js';
import { throwInvalidArgument, type BackupSelection } from '../restore/named.js';
import { readArchives } from './read.js';

const SPANS_SHOWN = 5;

/**
 * Narrows a restore's selections to the services that have a log archive, and chooses their base backups. A restore under a
 * new name recovers only the first instance.
 */
export async function selectRecovery(
  parts: BackupParts,
  selections: readonly BackupSelection[],
  { choice, new_name: newName, copy_resources: resources }: api.RestoreBackupsRequest,
): Promise<BackupSelection[]> {
  const { name: given, at_ms: atMs, backup_id: id } = choice!;
  if (id !== '') throwInvalidArgument('a recovery chooses its backup by the time; leave out the id');
  if (given.includes(':'))
    throwInvalidArgument(`all instances are recovered together; name the service ${given.split(':', 1)[0]}`);
  const chosen: BackupSelection[] = [];
  for (const { role, names: all, backups } of selections) {
    if (atMs === undefined) await drainSpools(parts, spoolingVolumes(parts, role, all));
    const archives = await readArchives(parts, role, all, backups);
    if (archives.length === 0) continue;
    const doubts = drillDoubts(parts.replica.stateMachine, role);
    const bases = new Map(archives.map((one) => [one.name, chooseBase(one, given, atMs, doubts)]));
    const holders = new Set(
      all.flatMap((one) => (bases.has(archiveName(one)) ? parseVolumeName(one).name : [])),
    );
    const own = all.filter((one) => holders.has(parseVolumeName(one).name));
    const names = newName === '' ? own : [...new Set(own.map(inFirstInstance))];
    const recovered = names.flatMap((name) => {
      const base = bases.get(archiveName(name));
      const present = volumesUnder(parts.view.world(), parseVolumeName(name).name).find(
        (one) => one.name === name,
      );
      return base === undefined
        ? []
        : {
            ...base,
            name,
            sizeMb:
              Math.max(
                base.sizeMb ?? 0,
                present?.sizeMb ?? 0,
                newName === '' ? 0 : (resources?.size_mb ?? 0),
              ) || undefined,
          };
    });
    const others = backups.filter(
      (one) => !bases.has(archiveName(one.name)) && one.timeMs <= (atMs ?? Infinity),
    );
    chosen.push({ role, names, backups: [...recovered, ...others].sort((a, b) => b.timeMs - a.timeMs) });
  }
  if (chosen.length > 0) return chosen;
  throw new TepuiError(
    'BACKUP_FAILED',
    `${given} has no archive, so use \`tepui backups restore\`. A volume gets an archive with \`backup.archive\`, and an older installation of postgres with \`tepui upgrade\``,
  );
}

function inFirstInstance(volumeName: string): string {
  const { name, ordinal, path } = parseVolumeName(volumeName);
  return ordinal === undefined ? name : instanceVolumeName({ name, ordinal: 0 }, path);
}

function chooseBase(
  archive: RecoveryArchive,
  given: string,
  atMs: number | undefined,
  doubts: DamageCheck,
): StoredBackup {
  const base =
    atMs === undefined ? archive.latestRecovery(Infinity, doubts) : archive.recoveryAt(atMs, doubts);
  if (base !== undefined) return base;
  if (atMs === undefined || archive.latestRecovery() === undefined)
    throw new TepuiError(
      'BACKUP_FAILED',
      `the archive of ${given} has no consistent backup to start from yet; see \`tepui backups show ${given}\``,
    );
  const iso = (ms: number): string => new Date(Math.min(ms, 8.64e15)).toISOString();
  const spans = archive
    .spans()
    .slice(-SPANS_SHOWN)
    .map(({ fromMs, untilMs }) => `from ${iso(fromMs)} to ${iso(untilMs)}`);
  return throwInvalidArgument(
    `the archive of ${given} does not cover ${iso(atMs)}; ${spans.length === 0 ? '' : `give a time ${spans.join(' or ')}, or `}leave out --at for its latest state`,
  );
}
