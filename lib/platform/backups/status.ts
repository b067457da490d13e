import type { Access } from '../../protocol/auth/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { mapInSlices } from '../../base/offload/index.js';
import { agentName } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { ApiParts } from '../orchestrator/api/index.js';
import {
  CLUSTER_KEY,
  activeSettings,
  isMaintenance,
  listSubjects,
  parseVolumeName,
  readHistory,
  readSettings,
  subjectStatus,
  volumesOn,
  type BackupItem,
} from '../orchestrator/volumes/index.js';
import { nameMatcher } from './names.js';

type Parts = Pick<ApiParts, 'replica' | 'view' | 'clock'>;

/**
 * Returns the backup items that the name refers to and the caller may see, or all visible ones for an empty name. Throws
 * UNKNOWN_VOLUME if a name matches none.
 */
export async function findSubjects(parts: Parts, access: Access, name: string): Promise<BackupItem[]> {
  const visible = (await listSubjects(parts)).filter((one) => sees(access, one));
  if (name === '') return visible;
  const matches = nameMatcher(parts.view.world(), name);
  const named = visible.filter((one) => !isMaintenance(one) && matches(one.name));
  if (named.length > 0) return named;
  throw new TepuiError(
    'UNKNOWN_VOLUME',
    `${JSON.stringify(name.slice(0, 200))} names no volume, and no service or group that has one; \`tepui backups\` lists the names`,
  );
}

/** Returns the status of backups from this master's own state, so `tepui doctor` needs no leader for it. */
export async function backupStatus(parts: Parts, access: Access, name = ''): Promise<api.BackupStatus> {
  const subjects = await findSubjects(parts, access, name);
  const settings = readSettings(parts.replica.stateMachine);
  const active = activeSettings(parts.replica.stateMachine);
  const statusOf = (some: BackupItem[]): Promise<api.BackupSubject[]> =>
    mapInSlices(some, (one) =>
      withDrillOutput(subjectStatus(one, active, parts.clock.wallMs()), one, access),
    );
  return {
    enabled: settings?.enabled ?? false,
    location: (access.allows('config.read') && settings?.location) || '',
    schedule: settings?.schedule ?? '',
    time_zone: settings?.timeZone ?? '',
    keep: settings?.keep ?? {},
    subjects: await statusOf(subjects.filter((one) => !isMaintenance(one))),
    repositories: await statusOf(subjects.filter(isMaintenance)),
    unsaved_volumes: name === '' ? await unsavedVolumes(parts, access) : [],
  };
}

async function unsavedVolumes({ replica }: Parts, access: Access): Promise<string[]> {
  const agents = replica.stateMachine.agents.list().filter(({ status }) => status.kind !== 'removed');
  const names = await mapInSlices(agents, (agent) =>
    volumesOn(agent)
      .filter(({ reservation, role }) => reservation === undefined && seesRole(access, role))
      .map(({ name }) => `${name.id} on ${agentName(agent)}`),
  );
  return names.flat();
}

/** Returns when the last successful backup of the cluster's state began, or undefined if there is none. */
export function stateSavedMs({ stateMachine }: Parts['replica']): number | undefined {
  return readHistory(stateMachine, CLUSTER_KEY)?.last?.startedMs;
}

/** Adds a failed drill's output to the status, if the caller may export the volume: the output may quote its data. */
function withDrillOutput(
  status: api.BackupSubject,
  { role, name, drill }: BackupItem,
  access: Access,
): api.BackupSubject {
  const output = drill?.failure?.output;
  if (!output || !status.drill || !access.allows('volume.export', { role, id: name })) return status;
  return { ...status, drill: { ...status.drill, output } };
}

function sees(access: Access, { kind, role, name }: BackupItem): boolean {
  if (kind !== 'volume')
    return (
      access.allows('backup.configure') ||
      (access.allows('doctor.read') && (role === '' || access.allows('role.read', { role })))
    );
  return access.allows('service.read', { role, name: parseVolumeName(name).name }) || seesRole(access, role);
}

function seesRole(access: Access, role: string): boolean {
  return (['role.read', 'volume.export', 'volume.import'] as const).some((one) =>
    access.allows(one, { role }),
  );
}
