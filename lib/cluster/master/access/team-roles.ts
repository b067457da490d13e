// Keeps the callers of the built-in policy `framework` out of the roles that policies give to teams. A task in such a
// role would reach the team's services in the cluster network, and use up its quota.
import { namesLaunchRole, type Access } from '../../../protocol/auth/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { customPolicies } from './records.js';

/**
 * Returns the value of `Target.teamRoles`. A role does not count if a framework of the caller has it already, so that
 * a new policy stops no running framework.
 */
export function otherTeamsRoles(state: StateMachine, access: Access, roles: readonly string[]): string[] {
  const rules = customPolicies(state).flatMap((policy) => policy.rules);
  const isEntered = (role: string): boolean =>
    state.frameworks
      .list()
      .some((one) => one.principal === access.principal.name && one.roles.includes(role));
  return roles.filter(
    (role) =>
      namesLaunchRole(rules, role) && !namesLaunchRole(access.launchRules() ?? [], role) && !isEntered(role),
  );
}
