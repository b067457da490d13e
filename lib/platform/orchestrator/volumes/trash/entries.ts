// Reads the agents' trash, which holds removed volumes. The masters keep no record of it.
import type { Access, Target } from '../../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../../base/primitives/index.js';
import { fromMesos, reservedRole, volumeId, type ParsedResource } from '../../../../base/resources/index.js';
import { namedPrincipal, resourceTarget } from '../../../../cluster/master/index.js';
import { agentName, type AgentView } from '../../../../consensus/state/index.js';
import { TRASH_PAGE_ENTRIES, isSharedVolumeId, type api } from '../../../../protocol/wire/index.js';
import { reservationLabel, volumePath } from '../core/reservations.js';
import { callVolumes, type VolumeParts } from '../agent-calls.js';
import { instanceVolumeName } from '../volume.js';

/** The service and ordinal, or the shared volume, that a persistent volume of the orchestrator belongs to. */
export interface Home {
  readonly service: string;
  readonly ordinal: number;
  readonly path: string;
  readonly isShared: boolean;
}

export interface TrashedFiles {
  readonly agent: AgentView;
  readonly id: string;
  readonly name: string;
  /** The volume's resource. It is absent, and `role` is empty, if only masters of release 0.2.0 have known the volume. */
  readonly resource: ParsedResource | undefined;
  readonly role: string;
  readonly home: Home | undefined;
  readonly trashedMs: number;
  readonly expiresMs: number;
  readonly bytes: number | undefined;
  readonly cause: string | undefined;
  readonly isRestored: boolean;
}

type EntryAction = 'volume.export' | 'volume.import' | 'volume.delete';

/**
 * Returns where a volume belongs, or undefined for a framework's volume. It reads only the
 * resource, since the service's records may be gone.
 */
export function homeOf(resource: ParsedResource): Home | undefined {
  const [, flat, ordinal] = /^(.+)-(\d+)\.\w+$/.exec(reservationLabel(resource) ?? '') ?? [];
  if (flat === undefined) return undefined;
  return {
    service: flat.replaceAll('_', '/'),
    ordinal: Number(ordinal),
    path: volumePath(resource) ?? '',
    isShared: isSharedVolumeId(volumeId(resource) ?? ''),
  };
}

export function volumeNameOf(resource: ParsedResource): string {
  const home = homeOf(resource);
  if (home === undefined) return volumeId(resource) ?? '';
  return home.isShared
    ? home.service
    : instanceVolumeName({ name: home.service, ordinal: home.ordinal }, home.path);
}

/** Returns an agent's entries in the trash: all of them, or the one with the id `only`. */
export async function readTrash(
  parts: VolumeParts,
  agent: AgentView,
  only = '',
): Promise<{ readonly entries: TrashedFiles[]; readonly keepMs: number }> {
  const answer = await allPages((offset) =>
    callVolumes(parts, agent, { verb: 'LIST_TRASH', trash_entry: only, offset }),
  );
  const entries = answer.trash.map((one): TrashedFiles => {
    const resource = one.resource && fromMesos([one.resource])[0];
    return {
      agent,
      id: one.id,
      name: resource ? volumeNameOf(resource) : one.volume_id,
      resource,
      role: (resource && reservedRole(resource)) ?? '',
      home: resource && homeOf(resource),
      trashedMs: one.trashed_ms,
      expiresMs: one.cause === 'failover' ? 0 : one.trashed_ms + answer.trash_ms,
      bytes: one.bytes,
      cause: one.cause,
      isRestored: one.restored,
    };
  });
  return { entries, keepMs: answer.trash_ms };
}

/** Reads all pages, and drops repeated entries, since new entries shift the pages. */
async function allPages(ask: (offset: number) => Promise<api.VolumeAnswer>): Promise<api.VolumeAnswer> {
  let trash: readonly api.VolumeAnswerTrashed[] = [];
  for (let offset = 0; ; offset += TRASH_PAGE_ENTRIES) {
    const page = await ask(offset);
    const known = new Set(trash.map(({ id }) => id));
    const older = page.trash.filter(({ id }) => !known.has(id));
    trash = [...older, ...trash];
    if (older.length === 0 || page.trash.length < TRASH_PAGE_ENTRIES) return { ...page, trash };
  }
}

/** Returns an entry of the trash, or undefined if it does not exist or the caller may not see it. */
export async function findEntry(
  parts: VolumeParts,
  access: Access,
  { agent_id: agentId, id }: api.TrashEntryId,
): Promise<TrashedFiles | undefined> {
  if (!/^[0-9a-f]{1,64}$/.test(id))
    throw new TepuiError('INVALID_ARGUMENT', 'id must be that of an entry in the trash');
  const agent = parts.replica.stateMachine.agents.get(agentId as AgentId);
  if (agent === null || agent.status.kind === 'removed') return undefined;
  return (await readTrash(parts, agent, id)).entries.find((one) => seesEntry(access, one));
}

export function seesEntry(access: Access, entry: TrashedFiles): boolean {
  const { role, home, resource } = entry;
  if (resource === undefined) return access.allowsAll('volume.export');
  const actions: EntryAction[] = ['volume.export', 'volume.import', 'volume.delete'];
  return (
    access.allows('role.read', { role }) ||
    actions.some((one) => access.allows(one, { role, owner: namedPrincipal(resource) })) ||
    (home !== undefined && access.allows('service.read', { role, name: home.service }))
  );
}

export function entryTarget(
  { replica }: VolumeParts,
  access: Access,
  { name, role, resource }: TrashedFiles,
): Target {
  if (resource === undefined) return { id: name, role, owner: '' };
  return { ...resourceTarget(replica.stateMachine, access, null, resource), id: name };
}

export function entryStatus(entry: TrashedFiles): api.TrashEntry {
  const { agent, id, name, role, home, bytes, cause } = entry;
  return {
    agent_id: agent.agentId,
    agent_name: agentName(agent),
    id,
    name,
    role,
    service: home?.service ?? '',
    trashed_ms: entry.trashedMs,
    expires_ms: entry.expiresMs,
    ...(bytes !== undefined && { bytes }),
    ...(cause !== undefined && { cause }),
  };
}
