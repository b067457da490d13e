// Authorizes operations on reservations and persistent volumes. The same checks apply to frameworks and to operators.
import type { Access, Action, Target } from '../../../protocol/auth/index.js';
import type { AgentId } from '../../../base/primitives/index.js';
import {
  normalize,
  reservedRole,
  volumeId,
  withTraits,
  type ParsedResource,
  type ResourceConversion,
  type Resources,
} from '../../../base/resources/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { asTeamMember } from './caller-access.js';
import { requireReserver } from './owner-records.js';
import { ResourceOwners, namedPrincipal, reservesForRole } from './resource-owners.js';
import { otherTeamsRoles } from './team-roles.js';

export type ConversionKind =
  'RESERVE' | 'RESERVE_AGAIN' | 'UNRESERVE' | 'CREATE' | 'DESTROY' | 'GROW_VOLUME' | 'SHRINK_VOLUME';

/**
 * Throws unless the caller may make the conversion, and returns what it makes, with the owner's principal. It may throw
 * OwnerUnrecorded. `agentId` is null for an ACCEPT, whose agent only the leader knows.
 */
export function authorizeConversion(
  replica: Replica,
  access: Access,
  kind: ConversionKind,
  agentId: AgentId | null,
  { consumed, converted }: ResourceConversion,
): Resources {
  const state = replica.stateMachine;
  const taken = consumed.map((one) => findStored(state, access, agentId, one));
  const check = (action: Action, isChecked: (one: StoredResource) => boolean): void => {
    for (const { target } of taken.filter(isChecked)) access.check(action, target);
  };
  const isVolume = ({ resource }: StoredResource): boolean => volumeId(resource) !== null;
  const isOfOthers = ({ resource, target }: StoredResource): boolean =>
    target.heldByOtherTeam === true || new ResourceOwners(state).isOfOrchestrator(resource);
  switch (kind) {
    case 'RESERVE':
      check('reservation.delete', isOfOthers);
      return reserved(replica, access, converted, -1);
    case 'RESERVE_AGAIN':
      // RESERVE_AGAIN replaces the whole stack of reservations, so check every level and not only the last.
      for (const { role, principal } of consumed.flatMap(({ traits }) => traits?.reservations ?? []))
        access.check('reservation.delete', { role, owner: principal ?? '', requested: true });
      check('reservation.delete', isOfOthers);
      return reserved(replica, access, withKeptPrincipals(taken, converted), 0);
    case 'UNRESERVE':
      check('reservation.delete', () => true);
      return converted;
    case 'CREATE':
      check('reservation.delete', isOfOthers);
      return converted.map((one) => created(replica, access, one));
    case 'DESTROY':
      check('volume.delete', isVolume);
      return converted;
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME':
      check('volume.update', isVolume);
      check('reservation.delete', (one) => !isVolume(one) && one.target.heldByOtherTeam === true);
      return withKeptPrincipals(taken, converted);
  }
}

/**
 * Checks a principal that the caller names in a request. Naming any principal but its own requires
 * `principal.impersonate`.
 */
export function checkNamedPrincipal(access: Access, principal: string | null | undefined): void {
  if (principal && principal !== access.principal.name)
    access.check('principal.impersonate', { id: principal });
}

/**
 * Returns what policies check for a resource, with `agentId` null if no agent has it. For the resources of services, the
 * rules' roles decide.
 */
export function resourceTarget(
  state: StateMachine,
  access: Access,
  agentId: AgentId | null,
  resource: ParsedResource,
): Target {
  const owners = new ResourceOwners(state);
  const target = owners.targetOf(asTeamMember(access), agentId ?? ('' as AgentId), resource);
  return owners.isOfOrchestrator(resource) ? { ...target, heldByOtherTeam: false } : target;
}

interface StoredResource {
  readonly resource: ParsedResource;
  readonly target: Target;
}

/**
 * Looks a request's volume up, since its principal is no part of its identity. Of equal volumes on several agents it prefers
 * the caller's, because a framework is not offered the others.
 */
function findStored(
  state: StateMachine,
  access: Access,
  agentId: AgentId | null,
  given: ParsedResource,
): StoredResource {
  const on = (id: AgentId | null, resource: ParsedResource): StoredResource => {
    const target = resourceTarget(state, access, id, resource);
    return { resource, target: { ...target, requested: target.owner === namedPrincipal(given) } };
  };
  const found = (volumeId(given) === null ? [] : state.agents.list())
    .filter((agent) => agent.status.kind !== 'removed' && (agentId ?? agent.agentId) === agent.agentId)
    .flatMap((agent) =>
      agent.resources.filter(({ key }) => key === given.key).map((one) => on(agent.agentId, one)),
    );
  return found.find(({ target }) => target.heldByOtherTeam !== true) ?? found[0] ?? on(null, given);
}

/** Returns the caller's principal if what it makes in the role must have an owner. */
function requiredPrincipal(access: Access, role: string): string | null {
  const isLimited = access.uidOwnerIn(role) !== undefined && !reservesForRole(access, role);
  return (isLimited && access.principal.name) || null;
}

function reserved(replica: Replica, access: Access, resources: Resources, fromLevel: number): Resources {
  const owned = resources.map((resource) => {
    const stack = resource.traits?.reservations ?? [];
    const added = stack.slice(fromLevel).map((reservation) => {
      const { type, role, principal } = reservation;
      const teamRoles = otherTeamsRoles(replica.stateMachine, access, [role]);
      access.check('reservation.create', { role, teamRoles });
      checkNamedPrincipal(access, principal);
      if (type === 'STATIC') return reservation;
      requireReserver(replica, access, role);
      return { ...reservation, principal: principal || (requiredPrincipal(access, role) ?? principal) };
    });
    return withTraits(resource, { reservations: [...stack.slice(0, fromLevel), ...added] });
  });
  return normalize(owned);
}

function created(replica: Replica, access: Access, volume: ParsedResource): ParsedResource {
  const [role, owner] = [reservedRole(volume)!, namedPrincipal(volume)];
  checkNamedPrincipal(access, owner);
  const teamRoles = otherTeamsRoles(replica.stateMachine, access, [role]);
  access.check('volume.create', { id: volumeId(volume)!, role, teamRoles, owner, requested: true });
  requireReserver(replica, access, role);
  return withPrincipal(volume, owner || requiredPrincipal(access, role));
}

function withKeptPrincipals(taken: readonly StoredResource[], converted: Resources): Resources {
  return converted.map((one) => {
    const before = taken.find(
      ({ resource }) => volumeId(one) !== null && volumeId(resource) === volumeId(one),
    );
    return before === undefined ? one : withPrincipal(one, namedPrincipal(before.resource) || null);
  });
}

function withPrincipal(volume: ParsedResource, principal: string | null): ParsedResource {
  const disk = volume.traits!.disk!;
  return withTraits(volume, { disk: { ...disk, persistence: { ...disk.persistence!, principal } } });
}
