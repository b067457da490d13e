// Finds what a principal has in the cluster, for the calls that revoke its tokens or change its policies.
import { shellLine } from '../../base/primitives/index.js';
import {
  formatResources,
  makeResource,
  reservedRole,
  volumeId,
  type ParsedResource,
} from '../../base/resources/index.js';
import {
  ResourceOwners,
  apiGenerationOf,
  namedPrincipal,
  type PrincipalWork,
} from '../../cluster/master/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import { agentName, isHosted, type AgentView, type StateMachine } from '../../consensus/state/index.js';
import {
  authoredSpecs,
  checkPolicyIsUnused,
  type AuthoredSpec,
  type OrchestratorView,
} from '../../platform/orchestrator/index.js';
import { schedulersOf } from '../../platform/schedulers/index.js';
import type { api } from '../../protocol/wire/index.js';

type Leftover = api.RevokeTokenReplyLeftover;

export function principalWork(replica: Replica, view: OrchestratorView): PrincipalWork {
  const hasValidToken = ({ api }: AuthoredSpec['spec']): boolean =>
    api?.principal !== undefined &&
    (api.generation ?? 0) === apiGenerationOf(replica.stateMachine, api.principal);
  const specsOf = (principal: string): Leftover[] =>
    authoredSpecs(view.world())
      .filter(({ spec, author }) => author === principal || spec.api?.principal === principal)
      .map(({ spec, kind }) => ({
        ...leftover(kind, spec.name, [spec.name]),
        ...(spec.api?.principal !== undefined && { has_valid_token: hasValidToken(spec) }),
      }));
  return {
    checkUnused: (policy) => checkPolicyIsUnused(view.world(), policy),
    apiIdentities: () =>
      authoredSpecs(view.world()).flatMap(({ spec }) =>
        hasValidToken(spec) ? { principal: spec.api!.principal!, policies: spec.api!.policies ?? [] } : [],
      ),
    leftoversOf: (principal) => [
      ...specsOf(principal),
      ...frameworksOf(replica.stateMachine, principal),
      ...resourcesOf(replica.stateMachine, principal),
    ],
  };
}

function leftover(kind: string, name: string, words: readonly string[]): Leftover {
  return { kind, name, remedy: shellLine(['tepui', `${kind}s`, 'remove', ...words]) };
}

function frameworksOf(state: StateMachine, principal: string): Leftover[] {
  const frameworks = state.frameworks
    .list()
    .filter((one) => one.principal === principal && one.status.kind !== 'completed' && !isHosted(one));
  return [
    ...schedulersOf(state, principal).map((name) =>
      leftover('scheduler', name, [name, '--principal', principal]),
    ),
    ...frameworks.map(({ name, frameworkId }) => leftover('framework', name, [frameworkId])),
  ];
}

/** Lists the volumes first, since a volume keeps its disk from being unreserved. */
function resourcesOf(state: StateMachine, principal: string): Leftover[] {
  const owners = new ResourceOwners(state);
  const reserved = state.agents
    .list()
    .flatMap((agent) =>
      agent.status.kind === 'removed' ? [] : agent.resources.map((one) => ({ agent, one })),
    );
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
