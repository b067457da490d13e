import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { BackupParts } from '../parts.js';
import { findSubjects } from '../status.js';
import { canBeDrilled } from '../../orchestrator/volumes/index.js';
import { updateDrills } from './updates.js';

/** Requests drills (test restores) of the named volumes, or of all that the caller may export. Backups must be on. */
export async function requestDrills(
  parts: BackupParts,
  access: Access,
  name: string,
): Promise<api.BackupsChange> {
  const volumes = (await findSubjects(parts, access, name)).filter(
    (one) => canBeDrilled(one) && (name !== '' || access.allows('volume.export', { role: one.role })),
  );
  for (const { role, name: id } of volumes) access.check('volume.export', { role, id });
  if (volumes.length === 0)
    throw new TepuiError(
      'BACKUP_FAILED',
      `${name || 'the cluster'} has no volume that is backed up; \`tepui backups check\` reads the backups of the state and of removed volumes`,
    );
  const unsaved = volumes.find(({ history }) => history?.last === undefined);
  if (unsaved !== undefined)
    throw new TepuiError(
      'BACKUP_FAILED',
      `${unsaved.name} has no backup yet; run \`tepui backups run ${unsaved.name}\``,
    );
  const filled = volumes.filter(({ history }) => history!.last!.empty !== true);
  if (filled.length === 0)
    throw new TepuiError(
      'BACKUP_FAILED',
      `${volumes[0]!.name} was empty at its last backup; run \`tepui backups run\` once it has files`,
    );
  await updateDrills(parts, filled, (record) => ({ ...record, requested: true, obstacle: undefined }));
  return { index: parts.replica.stateMachine.revision, names: filled.map((one) => one.name) };
}
