// Lists the reservations and volumes that a principal leaves behind, with the commands that remove them.
import { shellLine } from '../../../base/primitives/index.js';
import {
  formatResources,
  makeResource,
  reservedRole,
  volumeId,
  type ParsedResource,
} from '../../../base/resources/index.js';
import { agentName, type AgentView, type StateMachine } from '../../../consensus/state/index.js';
import { isBoundTo, type ApiIdentity } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { tokenEndMs } from './changes.js';
import { allPolicies, storedTokens } from './records.js';
import { ResourceOwners, namedPrincipal, type ResourceOwner } from './resource-owners.js';

type Leftover = api.RevokeTokenReplyLeftover;

/** Returns a test of whether no valid token or binding is left for a principal or its team. `apis` are the tokens of tasks. */
export function abandonmentTest(
  state: StateMachine,
  apis: readonly ApiIdentity[],
  nowMs: number,
): (owner: ResourceOwner) => boolean {
  const tokens = [
    ...apis,
    ...storedTokens(state).flatMap(({ info }) => (tokenEndMs(info) > nowMs ? info : [])),
  ];
  const policies = allPolicies(state);
  return ({ team, principal }) => {
    const ofTeam = policies.filter((one) => `team:${one.team}` === team);
    return !(
      // These principals can have policies by their groups, which only their logins show.
      /^(oidc|cert):/.test(principal) ||
      policies.some((one) => isBoundTo(one, { name: principal, kind: 'token', groups: [] })) ||
      ofTeam.some(({ principals = [], groups = [] }) => principals.length + groups.length > 0) ||
      tokens.some(
        (one) => one.principal === principal || ofTeam.some(({ name }) => one.policies.includes(name)),
      )
    );
  };
}

export function leftover(kind: string, name: string, words: readonly string[]): Leftover {
  return { kind, name, remedy: shellLine(['tepui', `${kind}s`, 'remove', ...words]) };
}

/** Covers all roles unless `role` is given. Lists the volumes first, since a volume keeps its disk from being unreserved. */
export function resourcesOf(state: StateMachine, principal: string, role?: string): Leftover[] {
  const owners = new ResourceOwners(state);
  const reserved = state.agents
    .list()
    .flatMap((agent) =>
      agent.status.kind === 'removed' ? [] : agent.resources.map((one) => ({ agent, one })),
    )
    .filter(({ one }) => role === undefined || reservedRole(one) === role);
  const volumes = reserved.filter(
    ({ agent, one }) =>
      volumeId(one) !== null &&
      (owners.ownerOf(agent.agentId, one)?.principal ?? namedPrincipal(one)) === principal,
  );
  const reservations = reserved.filter(({ one }) => one.traits?.reservations.at(-1)?.principal === principal);
  return [
    ...volumes.map(({ agent, one }) => onAgent('volume', agent, one, volumeId(one)!)),
    ...reservations.map(({ agent, one }) =>
      onAgent('reservation', agent, one, formatResources([makeResource(one.name, one.amount)])),
    ),
  ];
}

function onAgent(kind: string, agent: AgentView, resource: ParsedResource, what: string): Leftover {
  const root = kind === 'reservation' && resource.traits?.disk?.source?.root;
  const words = [agent.agentId, what, '--role', reservedRole(resource)!, ...(root ? ['--disk', root] : [])];
  return leftover(kind, `${what} on ${agentName(agent)}`, words);
}
