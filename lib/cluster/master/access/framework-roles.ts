// The part of a framework that one caller may see. A framework can serve the roles of several teams.
import { checkIfVisible, type Access, type Action, type Target } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Resources } from '../../../base/resources/index.js';
import type { FrameworkView, StateMachine } from '../../../consensus/state/index.js';

export interface FrameworkShare {
  readonly roles: readonly string[];
  readonly suppressed: readonly string[];
  /** The allocated quantities, with one item for each visible role. */
  readonly allocated: readonly Resources[];
  /** The number of tasks in the visible roles, not counting the history of completed tasks. */
  readonly tasks: number;
}

/** Returns whether the caller may read the role itself, or may read the framework in that role. */
export function seesFrameworkRole(access: Access, framework: FrameworkView, role: string): boolean {
  const { frameworkId, name, principal } = framework;
  return (
    access.allows('role.read', { role }) ||
    access.allows('framework.read', { id: frameworkId, frameworkId, framework: name, owner: principal, role })
  );
}

/**
 * Returns the framework's roles that the caller may see, with their resources and task count. It uses stored totals,
 * and does not iterate over tasks.
 */
export function visibleShare(
  access: Access,
  stateMachine: StateMachine,
  framework: FrameworkView,
): FrameworkShare {
  const { frameworkId, roles, suppressed } = framework;
  const seesAll = access.allowsAll('framework.read');
  const sees = (role: string): boolean => seesAll || seesFrameworkRole(access, framework, role);
  const counts = [...stateMachine.tasks.countsByRole(frameworkId)];
  return {
    roles: roles.filter(sees),
    suppressed: suppressed.filter(sees),
    allocated: stateMachine.frameworks
      .allocated(frameworkId)
      .filter(({ role }) => sees(role))
      .map(({ allocated }) => allocated),
    tasks: counts.reduce((sum, [role, count]) => (sees(role) ? sum + count : sum), 0),
  };
}

/**
 * Like `checkIfVisible`, for a target that has the roles of a stored framework. The error names no role that the caller
 * may not see, but the audit log records all of them.
 */
export function checkInRoles(
  access: Access,
  action: Action,
  framework: FrameworkView,
  target: Target & { readonly role: readonly string[] },
  isVisible: () => boolean,
): boolean {
  try {
    return checkIfVisible(access, action, target, isVisible);
  } catch (error) {
    const isRefusal = error instanceof TepuiError && error.code === 'PERMISSION_DENIED';
    if (!isRefusal || target.role.every((role) => seesFrameworkRole(access, framework, role))) throw error;
    throw new TepuiError(
      'PERMISSION_DENIED',
      `${access.principal.name} has no policy that allows ${action} in every role of framework ${framework.frameworkId}`,
    );
  }
}
