// Says which team a reservation or persistent volume belongs to.
import { Permissions, isBoundTo, type Access, type Target } from '../../../protocol/auth/index.js';
import { ORCHESTRATOR_ID, type AgentId } from '../../../base/primitives/index.js';
import { reservedRole, volumeId, type ParsedResource } from '../../../base/resources/index.js';
import { isVolume, reservingTeams, type StateMachine } from '../../../consensus/state/index.js';
import { allPolicies, storedTokens } from './records.js';

/** Holds the `ResourceOwner` of each volume that a task has used, as JSON, by `volumeKey`. */
export const VOLUME_OWNERS_NAMESPACE = 'volume-owners';

export interface ResourceOwner {
  /** A team or a principal without one, such as `team:shop` or `principal:ann`. */
  readonly team: string;
  readonly principal: string;
}

/** A principal with its teams. */
export interface TeamMember {
  readonly name: string;
  readonly teams: readonly string[];
}

export function isMemberOf({ name, teams }: TeamMember, team: string): boolean {
  return team === `principal:${name}` || teams.includes(team);
}

/** Returns whether the caller's reservations are for the whole role, and so have neither an owner nor a share. */
export function reservesForRole(rights: Pick<Access, 'allows'>, role: string): boolean {
  return rights.allows('role.reserve', { role }) || rights.allows('role.update', { role });
}

/** Returns the rights of a principal that is not calling: those of its tokens and of the policies that name it. */
export function presumedRights(state: StateMachine, name: string): Permissions {
  const tokens = storedTokens(state).filter(({ info }) => info.principal === name);
  const unrevoked = tokens.filter(({ info }) => info.revoked_ms === 0);
  const named = new Set((unrevoked.length > 0 ? unrevoked : tokens).flatMap(({ info }) => info.policies));
  const policies = allPolicies(state).filter(
    (policy) => named.has(policy.name) || isBoundTo(policy, { name, kind: 'token', groups: [] }),
  );
  return new Permissions(
    policies.flatMap(({ rules }) => rules),
    name,
    policies,
  );
}

/** Returns the principal that the volume or, for any other resource, its reservation names. */
export function namedPrincipal({ traits }: ParsedResource): string {
  return (traits?.disk?.persistence ?? traits?.reservations.at(-1))?.principal ?? '';
}

/** Finds owners in one state. Pass it resources as their agent has them, since a request can name any principal in a volume. */
export class ResourceOwners {
  private readonly state: StateMachine;
  private readonly rightsOf: (principal: string) => Permissions;

  constructor(state: StateMachine, rightsOf = (name: string): Permissions => presumedRights(state, name)) {
    this.state = state;
    this.rightsOf = rightsOf;
  }

  /** Returns the owner, or null if every team of the role may use the resource. */
  ownerOf(agentId: AgentId, resource: ParsedResource): ResourceOwner | null {
    const role = reservedRole(resource);
    if (role === null) return null;
    const reserver = resource.traits!.reservations.at(-1)!.principal ?? '';
    if (volumeId(resource) === null) return this.ownerOfReservation(reserver, role);
    const record = this.state.store.get(VOLUME_OWNERS_NAMESPACE, this.volumeKey(agentId, resource));
    if (record !== null) return JSON.parse(Buffer.from(record.value).toString()) as ResourceOwner;
    return this.ownerOfVolume(namedPrincipal(resource), role) ?? this.ownerOfReservation(reserver, role);
  }

  /** Returns what policies check for the resource. Each member of its team counts as its owner. */
  targetOf(caller: TeamMember, agentId: AgentId, resource: ParsedResource): Target {
    const [id, named] = [volumeId(resource), namedPrincipal(resource)];
    const target = { ...(id !== null && { id }), role: reservedRole(resource) ?? '*', owner: named };
    const owner = this.ownerOf(agentId, resource);
    if (owner === null) return target;
    if (!isMemberOf(caller, owner.team)) return { ...target, owner: owner.principal, heldByOtherTeam: true };
    return owner.principal === named ? { ...target, owner: caller.name } : target;
  }

  /** Returns whether a framework of this principal is offered the resource. */
  isOfferedTo(name: string, agentId: AgentId, resource: ParsedResource): boolean {
    const owner = this.ownerOf(agentId, resource);
    if (owner === null) return true;
    const rights = this.rightsOf(name);
    const teams = rights.teamNames();
    // A team that the principal has by a group or by a task's token is unknown here.
    if (owner.principal === name && teams.length === 0) return true;
    const target = this.targetOf({ name, teams }, agentId, resource);
    const action = volumeId(resource) === null ? 'reservation.delete' : 'volume.update';
    return target.heldByOtherTeam !== true || rights.allows(action, target);
  }

  /** Returns the key of the volume's record. A volume that is created again under its id gets another. */
  volumeKey(agentId: AgentId, resource: ParsedResource): string {
    return `${agentId}/${this.instanceOf(agentId, resource)}`;
  }

  /** Returns the owner by the tasks that have used a volume without a record, as they did under an earlier release. */
  formerUserOf(agentId: AgentId, volume: ParsedResource): ResourceOwner | null {
    const { frameworks, tasks } = this.state;
    const role = reservedRole(volume)!;
    const ended = frameworks
      .list()
      .flatMap(({ frameworkId, roles }) => (roles.includes(role) ? tasks.completedOf(frameworkId) : []));
    const createdRevision = this.instanceOf(agentId, volume);
    const task = [...tasks.ofAgent(agentId), ...ended].find(
      (one) =>
        one.agentId === agentId &&
        one.launchedRevision >= createdRevision &&
        one.resources.some(({ key }) => key === volume.key),
    );
    const principal = task && frameworks.get(task.frameworkId)?.principal;
    return principal ? this.asOwner(principal, role) : null;
  }

  isOfOrchestrator(resource: ParsedResource): boolean {
    return this.isOrchestrator(resource.traits?.reservations.at(-1)?.principal ?? '');
  }

  private isOrchestrator(principal: string): boolean {
    return principal === this.state.frameworks.get(ORCHESTRATOR_ID)?.principal;
  }

  private instanceOf(agentId: AgentId, resource: ParsedResource): number {
    return this.state.agents.get(agentId)?.volumes.find((one) => isVolume(resource, one))?.instance ?? 0;
  }

  private ownerOfReservation(principal: string, role: string): ResourceOwner | null {
    if (principal === '') return null;
    if (this.isOrchestrator(principal)) return { team: `principal:${principal}`, principal };
    const team = this.recordedTeam(principal, role);
    if (team !== undefined) return team === '' ? null : { team, principal };
    const rights = this.rightsOf(principal);
    const isOwn = rights.allows('reservation.create', { role }) && !reservesForRole(rights, role);
    return isOwn ? this.asOwner(principal, role) : null;
  }

  /** An operator creates a volume for the role's frameworks, so it has no owner unless that principal runs a framework. */
  private ownerOfVolume(principal: string, role: string): ResourceOwner | null {
    if (principal === '' || this.isOrchestrator(principal)) return null;
    const rights = this.rightsOf(principal);
    const isOwn =
      this.recordedTeam(principal, role) ||
      (rights.allows('volume.create', { role }) && !rights.allows('volume.export', {})) ||
      this.state.frameworks.list().some((one) => one.principal === principal);
    return isOwn ? this.asOwner(principal, role) : null;
  }

  private asOwner(principal: string, role: string): ResourceOwner {
    return {
      team: this.recordedTeam(principal, role) || this.rightsOf(principal).uidOwnerIn(role),
      principal,
    };
  }

  private recordedTeam(principal: string, role: string): string | undefined {
    return reservingTeams(this.state.store, principal).find(([one]) => one === role)?.[1];
  }
}
