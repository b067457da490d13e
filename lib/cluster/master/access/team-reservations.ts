// Finds the dynamic reservations that belong to a team, and the members of that team.
import { isBoundTo } from '../../../protocol/auth/index.js';
import { reservedRole, volumeId } from '../../../base/resources/index.js';
import type { AgentView, StateMachine } from '../../../consensus/state/index.js';
import { allPolicies, storedTokens } from './records.js';
import { ResourceOwners, namedPrincipal, presumedRights, type ResourceOwner } from './resource-owners.js';

/** Stands for all that one principal has reserved for its team in one role. */
export interface TeamReservation extends ResourceOwner {
  readonly role: string;
  /** The principals that the state shows to be in the team. It cannot show those that are members by a group. */
  readonly members: readonly string[];
}

/** Returns the agent's reservations that belong to a team. It leaves out volumes, and the orchestrator's reservations. */
export function teamReservationsOn(
  state: StateMachine,
  { agentId, resources }: AgentView,
): TeamReservation[] {
  const owners = new ResourceOwners(state);
  const reserved = resources.filter(
    (one) => namedPrincipal(one) !== '' && volumeId(one) === null && !owners.isOfOrchestrator(one),
  );
  const distinct = new Map(reserved.map((one) => [`${reservedRole(one)} ${namedPrincipal(one)}`, one]));
  return [...distinct.values()].flatMap((one) => {
    const owner = owners.ownerOf(agentId, one);
    return owner === null ? [] : { ...owner, role: reservedRole(one)!, members: membersOf(state, owner) };
  });
}

/** As in `presumedRights`, revoked tokens count only for a principal that has no others. */
function membersOf(state: StateMachine, { team, principal }: ResourceOwner): string[] {
  const policies = allPolicies(state).filter((one) => `team:${one.team}` === team);
  const tokens = storedTokens(state).map(({ info }) => info);
  const active = new Set(tokens.flatMap((one) => (one.revoked_ms === 0 ? one.principal : [])));
  const byToken = tokens
    .filter((one) => one.revoked_ms === 0 || !active.has(one.principal))
    .flatMap((one) => (policies.some(({ name }) => one.policies.includes(name)) ? one.principal : []));
  const byName = [...active, ...policies.flatMap((one) => one.principals ?? [])].filter((name) =>
    policies.some((one) => isBoundTo(one, { name, kind: 'token', groups: [] })),
  );
  // The creator counts too, unless the state shows which teams it is in now.
  const isOwn =
    team === `principal:${principal}` || presumedRights(state, principal).teamNames().length === 0;
  return [...new Set([...byToken, ...byName, ...(isOwn ? [principal] : [])])];
}
