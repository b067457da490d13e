// Resolves a name that a user gave to the volumes that the caller may see, and to the backups of their roles.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  holderNames,
  parseVolumeName,
  volumeHistories,
  volumesUnder,
  type WorkloadVolume,
} from '../../orchestrator/volumes/index.js';
import { nameMatcher, plainName } from '../names.js';
import type { BackupParts } from '../parts.js';

/** The volumes and backups that a user's `BackupChoice` selects in one role. */
export interface BackupSelection {
  /** Whether the user has given a backup's id, so that `backups` has only those that were made together with it. */
  readonly isOneRun?: boolean;
  readonly role: string;
  /** The names of the selected volumes, which exist or have backups. */
  readonly names: readonly string[];
  /** The backups of all the role's volumes, newest first, without those that the user's time or backup id rules out. */
  readonly backups: readonly StoredBackup[];
}

export function throwInvalidArgument(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

export function seesVolume(access: Access, { role, name }: Pick<WorkloadVolume, 'role' | 'name'>): boolean {
  const target = { role, name: parseVolumeName(name).name };
  return access.allows('service.read', target) || access.allows('service.write', target);
}

/**
 * Resolves a user's choice to volumes and backups, by role. Throws UNKNOWN_VOLUME if the name matches nothing that the
 * caller may see.
 */
export async function selectBackups(
  parts: BackupParts,
  access: Access,
  action: 'volume.import' | 'volume.export',
  choice: api.BackupChoice,
): Promise<BackupSelection[]> {
  const { name, at_ms: atMs = Infinity, backup_id: id } = choice;
  if (plainName(name) === '') throwInvalidArgument('name a volume, a service or a group');
  if (name.startsWith('@'))
    throwInvalidArgument("the cluster's state is restored with `tepui init --from-backup`");
  if (!/^(?:[\da-f]{8,64})?$/.test(id))
    throwInvalidArgument("a backup's id has 8 to 64 hexadecimal digits; see `tepui backups list NAME`");
  const histories = volumeHistories(await currentState(parts.replica));
  const world = parts.view.world();
  const matches = nameMatcher(world, name);
  const isMeant = (one: Pick<WorkloadVolume, 'role' | 'name'>): boolean =>
    matches(one.name) && seesVolume(access, one);
  const present = holderNames(world)
    .filter((one) => matches(one) || one === parseVolumeName(name).name)
    .flatMap((one) => volumesUnder(world, one))
    .filter(isMeant);
  const known = present.length > 0 ? present : histories.filter(isMeant);
  const selections: BackupSelection[] = [];
  for (const role of new Set(choice.role === '' ? known.map((one) => one.role) : [choice.role])) {
    access.check(action, { role });
    const all = (await parts.repositories.list(role)).filter(({ timeMs }) => timeMs <= atMs);
    const found = [
      ...present.filter((one) => one.role === role),
      ...all.filter((one) => isMeant({ role, name: one.name })),
    ];
    const distinct = [...new Set(found.map((one) => one.name))].sort();
    const names = distinct.includes(plainName(name)) ? [plainName(name)] : distinct;
    const run = all.find((one) => one.id.startsWith(id) && names.includes(one.name))?.run;
    selections.push({
      role,
      names,
      isOneRun: id !== '',
      backups: id === '' ? all : all.filter((one) => one.run === run),
    });
  }
  if (selections.length === 0)
    throw new TepuiError(
      'UNKNOWN_VOLUME',
      `${JSON.stringify(name.slice(0, 200))} has no volumes and no backups; \`tepui backups\` lists the names. If only the repository knows it, use \`tepui backups restore --role\``,
    );
  return selections;
}

/** Returns the error for a choice that matches no backup. `what` is the missing kind, such as "dump". */
export function noBackupError(
  { name, at_ms: atMs, backup_id: id }: api.BackupChoice,
  what: string,
): TepuiError {
  const when = atMs === undefined ? '' : ' from that time or earlier';
  return new TepuiError(
    'BACKUP_FAILED',
    `${name} has no ${what}${id === '' ? when : ` with the id ${id}`}; see \`tepui backups list ${name}\`${what === 'dump' ? '' : ', and for a dump `tepui backups dump`'}`,
  );
}
