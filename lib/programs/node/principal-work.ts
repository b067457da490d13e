// Finds what a principal has in the cluster, for the calls that revoke its tokens or change its policies.
import { leftover, resourcesOf, type PrincipalWork } from '../../cluster/master/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import { isHosted, type StateMachine } from '../../consensus/state/index.js';
import {
  apiIdentities,
  authoredSpecs,
  checkPolicyIsUnused,
  hasValidApiToken,
  type OrchestratorView,
} from '../../platform/orchestrator/index.js';
import { schedulersOf } from '../../platform/schedulers/index.js';
import type { api } from '../../protocol/wire/index.js';

type Leftover = api.RevokeTokenReplyLeftover;

export function principalWork(replica: Replica, view: OrchestratorView): PrincipalWork {
  const specsOf = (principal: string): Leftover[] =>
    authoredSpecs(view.world())
      .filter(({ spec, author }) => author === principal || spec.api?.principal === principal)
      .map(({ spec, kind }) => ({
        ...leftover(kind, spec.name, [spec.name]),
        ...(spec.api?.principal !== undefined && {
          has_valid_token: hasValidApiToken(replica.stateMachine, spec),
        }),
      }));
  return {
    checkUnused: (policy) => checkPolicyIsUnused(view.world(), policy),
    apiIdentities: () => apiIdentities(view.world(), replica.stateMachine),
    leftoversOf: (principal) => [
      ...specsOf(principal),
      ...frameworksOf(replica.stateMachine, principal),
      ...resourcesOf(replica.stateMachine, principal),
    ],
  };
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
