import type { Access } from '../../protocol/auth/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import { currentState, updateRecords } from '../../consensus/replica/index.js';
import type { BackupsMethods, api } from '../../protocol/wire/index.js';
import {
  REHEARSAL_KEY,
  SETTINGS_KEY,
  accessDeletion,
  backupsWrite,
  hasArchive,
  isMaintenance,
  isRehearsal,
  isWanted,
  listSubjects,
  nameSome,
  notConfigured,
  readSettings,
  type BackupItem,
} from '../orchestrator/volumes/index.js';
import { removeArchives } from './archive/maintenance.js';
import { describeArchives } from './archive/read.js';
import { cancelBackups } from './cancel.js';
import { BackupConfigurer } from './configure.js';
import { requestDrills } from './drills/request.js';
import { newHistory, updateHistories, withoutResults } from './history.js';
import type { BackupParts } from './parts.js';
import { backupStatus, findSubjects } from './status.js';
import type { StorageCheckParts } from './storage-check.js';

export function backupsHandlers(parts: StorageCheckParts): Handlers<BackupsMethods> {
  const { replica } = parts;
  const configurer = new BackupConfigurer(parts);
  return {
    configureBackups: (wanted, { access }) => configurer.configure(wanted, access.principal.name),
    findRepository: (wanted) => configurer.find(wanted),
    async resumeCluster() {
      let changed = false;
      const index = await updateRecords(replica, (stateMachine) => {
        changed = isRehearsal(stateMachine);
        return changed ? [backupsWrite(stateMachine, REHEARSAL_KEY, null)] : [];
      });
      return { index, changed };
    },
    async disableBackups() {
      const index = await updateRecords(replica, (stateMachine) => {
        const settings = readSettings(stateMachine);
        return settings === undefined
          ? []
          : [
              backupsWrite(stateMachine, SETTINGS_KEY, { ...settings, enabled: false }),
              ...accessDeletion(stateMachine),
            ];
      });
      return { index, names: [] };
    },
    async getBackupStatus({ name }, { access }) {
      await currentState(replica);
      return backupStatus(parts, access, name);
    },
    async listBackups({ name }, { access }) {
      await currentState(replica);
      return { backups: await storedBackups(parts, await findSubjects(parts, access, name)) };
    },
    async listArchives({ name }, { access }) {
      await currentState(replica);
      return { archives: await describeArchives(parts, await findSubjects(parts, access, name)) };
    },
    runBackups: ({ name }, { access }) => runBackups(parts, access, name),
    cancelBackups: ({ name }, { access }) => cancelBackups(parts, access, name),
    async verifyBackups({ name }, { access }) {
      await checkActive(parts);
      return requestDrills(parts, access, name);
    },
    async maintainBackups({ check }) {
      await checkActive(parts);
      return request(
        parts,
        (await listSubjects(parts)).filter(({ kind }) => kind === (check ? 'check' : 'prune')),
      );
    },
    removeBackups: ({ name }, { access }) => removeBackups(parts, access, name),
  };
}

async function checkActive({ replica }: BackupParts): Promise<void> {
  const stateMachine = await currentState(replica);
  if (readSettings(stateMachine)?.enabled !== true) throw notConfigured();
  if (isRehearsal(stateMachine))
    throw new TepuiError(
      'BACKUP_FAILED',
      'this cluster is a rehearsal, which only reads the backups; `tepui backups resume` makes it take over',
    );
}

async function request(
  { replica, clock }: BackupParts,
  subjects: readonly BackupItem[],
): Promise<api.BackupsChange> {
  const nowMs = clock.wallMs();
  const index = await updateHistories(replica, subjects, (history, subject) => ({
    ...(history ?? newHistory(subject, nowMs)),
    requested: true,
  }));
  return { index, names: subjects.map(({ name }) => name) };
}

async function runBackups(parts: BackupParts, access: Access, name: string): Promise<api.BackupsChange> {
  await checkActive(parts);
  const wanted = (await findSubjects(parts, access, name)).filter(
    (one) => !isMaintenance(one) && isWanted(one),
  );
  if (wanted.length === 0 && name !== '')
    throw new TepuiError(
      'BACKUP_FAILED',
      `${name} has nothing to save: its volumes have \`backup: false\`, were removed, or are on no agent yet`,
    );
  // A team may not request a backup of the cluster's state, since retention drops an older backup for each new one.
  const maySaveState = access.allows('volume.export', {}) || access.allows('backup.configure');
  const allowed = wanted.filter(
    ({ kind, role }) =>
      name !== '' || (kind === 'cluster' ? maySaveState : access.allows('volume.export', { role })),
  );
  for (const { kind, role, name: id } of allowed)
    if (kind === 'volume') access.check('volume.export', { role, id });
    else if (!maySaveState) access.check('backup.configure');
  return request(parts, allowed);
}

async function storedBackups(
  { repositories }: BackupParts,
  subjects: readonly BackupItem[],
): Promise<api.Backup[]> {
  const saved = subjects.filter((one) => !isMaintenance(one));
  const byRole = [...new Set(saved.map(({ role }) => role))].map(async (role) => {
    const names = new Set(saved.flatMap((one) => (one.role === role ? one.name : [])));
    return (await repositories.list(role))
      .filter(({ name }) => names.has(name))
      .map(({ id, name, timeMs, kind }) => ({ id, name, role, time_ms: timeMs, kind }));
  });
  return (await Promise.all(byRole)).flat().sort((a, b) => b.time_ms - a.time_ms);
}

async function removeBackups(parts: BackupParts, access: Access, name: string): Promise<api.BackupsChange> {
  if (name === '')
    throw new TepuiError('INVALID_ARGUMENT', 'name the volume whose backups are to be deleted');
  await checkActive(parts);
  const subjects = await findSubjects(parts, access, name);
  const live = subjects.filter(
    ({ kind, volume }) => kind === 'cluster' || (volume !== undefined && volume.backup !== false),
  );
  if (live.length > 0)
    throw new TepuiError(
      'BACKUP_FAILED',
      `Tepui still backs up ${nameSome(live.map((one) => one.name))}; it deletes only the backups of volumes that were removed or have \`backup: false\``,
    );
  const backups = await storedBackups(parts, subjects);
  for (const role of new Set(backups.map((one) => one.role)))
    await (
      await parts.repositories.open(role)
    ).forget(backups.flatMap((one) => (one.role === role ? one.id : [])));
  await removeArchives(parts, subjects.filter(hasArchive));
  return {
    index: await updateHistories(parts.replica, subjects, withoutResults),
    names: subjects.map((one) => one.name),
  };
}
