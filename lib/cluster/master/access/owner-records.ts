// Records the team of a reservation or volume before the operation or launch that needs it.
import type { Access } from '../../../protocol/auth/index.js';
import { LEVEL_OF, TepuiError, type AgentId } from '../../../base/primitives/index.js';
import {
  reservedRole,
  roleAndAncestors,
  volumeId,
  type ParsedResource,
} from '../../../base/resources/index.js';
import { requireLevel, updateRecords, type Replica } from '../../../consensus/replica/index.js';
import {
  ANY_VERSION,
  RESERVERS_NAMESPACE,
  reservingTeams,
  type AcceptTask,
  type RecordWrite,
  type StateMachine,
} from '../../../consensus/state/index.js';
import { asTeamMember } from './caller-access.js';
import {
  ResourceOwners,
  VOLUME_OWNERS_NAMESPACE,
  isMemberOf,
  namedPrincipal,
  reservesForRole,
} from './resource-owners.js';

const ROLES_PER_PRINCIPAL = 100;

/** The call can be repeated once `writes` are committed. */
export class OwnerUnrecorded extends Error {
  readonly writes: (state: StateMachine) => RecordWrite[];

  constructor(writes: OwnerUnrecorded['writes']) {
    super('an owner is not recorded yet');
    this.writes = writes;
  }
}

/** Commits the missing record. `recorded` counts the earlier ones of the same call, which could displace each other. */
export async function recordOwner(
  replica: Replica,
  { writes }: OwnerUnrecorded,
  recorded: number,
): Promise<void> {
  if (recorded >= ROLES_PER_PRINCIPAL)
    throw new TepuiError(
      'TOO_LARGE',
      `the call names over ${ROLES_PER_PRINCIPAL} new roles or volumes; split it`,
    );
  await updateRecords(replica, writes);
}

/** Calls `authorize` again after each OwnerUnrecorded, once its writes are committed. */
export async function withRecordedOwners<T>(replica: Replica, authorize: () => T): Promise<T> {
  for (let recorded = 0; ; recorded++) {
    try {
      return authorize();
    } catch (error) {
      if (!(error instanceof OwnerUnrecorded)) throw error;
      await recordOwner(replica, error, recorded);
    }
  }
}

function requireRecorded(state: StateMachine, writes: OwnerUnrecorded['writes']): void {
  if (writes(state).length > 0) throw new OwnerUnrecorded(writes);
}

/** Throws OwnerUnrecorded unless the state has the team for which the caller reserves, or creates volumes, in the role. */
export function requireReserver(replica: Replica, access: Access, role: string): void {
  // An older master would apply a reservation beyond the share.
  if (access.principal.name === '' || replica.mastersBelow(LEVEL_OF.reservationShares)?.length) return;
  requireRecorded(replica.stateMachine, (state) => {
    const writes = reserverWrites(state, access, role);
    if (writes.length > 0) requireLevel(replica, LEVEL_OF.reservationShares, 'upgrade all masters');
    return writes;
  });
}

function reserverWrites(state: StateMachine, access: Access, role: string): RecordWrite[] {
  const { name } = access.principal;
  const team = reservesForRole(access, role) ? '' : access.uidOwnerIn(role);
  const stored = reservingTeams(state.store, name);
  const former = stored.find(([one]) => one === role)?.[1];
  if (team === undefined || team === former || (team === '' && stored.length === 0)) return [];
  const held = rolesHeldBy(state, name);
  if (former && team !== '' && held.has(role) && !isMemberOf(asTeamMember(access), former))
    throw new TepuiError(
      'PERMISSION_DENIED',
      `the reservations and volumes of ${name} in role ${role} belong to ${former}; use another role, or have them removed`,
    );
  const isFull = stored.length >= ROLES_PER_PRINCIPAL;
  const kept = stored.filter(([one]) => one !== role && (!isFull || held.has(one)));
  if (kept.length >= ROLES_PER_PRINCIPAL)
    throw new TepuiError(
      'TOO_LARGE',
      `${name} has reservations or volumes in ${ROLES_PER_PRINCIPAL} roles, the limit; remove some`,
    );
  const expectedVersion = state.store.get(RESERVERS_NAMESPACE, name)?.version ?? 0;
  // Name the roles without a share too, or apply would count their reservations for this team.
  const exempt = [...held].filter(
    (one) => one !== role && reservesForRole(access, one) && !kept.some(([known]) => known === one),
  );
  const value = Buffer.from(JSON.stringify([...kept, ...exempt.map((one) => [one, '']), [role, team]]));
  return [{ namespace: RESERVERS_NAMESPACE, key: name, expectedVersion, value }];
}

function rolesHeldBy({ agents }: StateMachine, name: string): Set<string> {
  const resources = agents
    .list()
    .flatMap(({ status, resources }) => (status.kind === 'removed' ? [] : resources));
  return new Set(resources.filter((one) => namedPrincipal(one) === name).map((one) => reservedRole(one)!));
}

/**
 * Throws unless the caller may give the task its volumes. A volume without an owner goes to the first team
 * that launches on it, for which this throws OwnerUnrecorded.
 */
export function checkVolumeUse(
  state: StateMachine,
  access: Access,
  roles: readonly string[],
  { agentId, resources, executor }: AcceptTask,
): void {
  // A launch on a volume of another role fails anyway, and must not claim it.
  const isOffered = (one: ParsedResource): boolean =>
    volumeId(one) !== null && roles.some((role) => roleAndAncestors(role).includes(reservedRole(one) ?? ''));
  for (const { key } of [...resources, ...(executor?.resources ?? [])].filter(isOffered)) {
    const volume = state.agents.get(agentId)?.resources.find((one) => one.key === key);
    const team = volume && access.uidOwnerIn(reservedRole(volume)!);
    if (volume === undefined || team === undefined) continue;
    const target = new ResourceOwners(state).targetOf(asTeamMember(access), agentId, volume);
    if (target.heldByOtherTeam === true) access.check('volume.update', target);
    requireRecorded(state, (latest) => {
      const owners = new ResourceOwners(latest);
      const recordKey = owners.volumeKey(agentId, volume);
      if (latest.store.get(VOLUME_OWNERS_NAMESPACE, recordKey) !== null) return [];
      const owner = owners.ownerOf(agentId, volume) ??
        owners.formerUserOf(agentId, volume) ?? { team, principal: access.principal.name };
      const value = Buffer.from(JSON.stringify(owner));
      const write = { namespace: VOLUME_OWNERS_NAMESPACE, key: recordKey, expectedVersion: 0, value };
      return [write, ...staleOwners(latest, agentId).filter((one) => one.key !== recordKey)];
    });
  }
}

/** Returns the writes that delete the records of the agent's destroyed volumes. */
function staleOwners({ store, agents }: StateMachine, agentId: AgentId): RecordWrite[] {
  const live = new Set(agents.get(agentId)?.volumes.map(({ instance }) => `${agentId}/${instance}`));
  return store
    .list(VOLUME_OWNERS_NAMESPACE, `${agentId}/`)
    .filter(({ key }) => !live.has(key))
    .slice(0, 100)
    .map(({ namespace, key }) => ({ namespace, key, expectedVersion: ANY_VERSION, value: null }));
}
