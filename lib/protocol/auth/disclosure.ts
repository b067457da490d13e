// How much a refusal may say about its target.
import { TepuiError } from '../../base/primitives/index.js';
import type { Access } from './access.js';
import { ACTIONS, ACTION_NAMES, type Action } from './actions.js';
import { describeTarget, type Target } from './target.js';

/** Returns whether the caller already knows the target's role, user and owner, or could read them. */
export function knowsTarget(access: Pick<Access, 'allows'>, action: Action, target: Target): boolean {
  if (target.requested === true || describeTarget(target) === '') return true;
  switch (ACTIONS[action].on) {
    case 'task':
      return access.allows('task.read', target);
    case 'framework':
      return access.allows('framework.read', target);
    case 'workload':
      return access.allows(action.startsWith('job.') ? 'job.read' : 'service.read', target);
    case 'resource':
      return access.allows('role.read', target) || access.allows('service.read', target);
    default:
      return true;
  }
}

/** Returns whether the caller may do anything to the target. A service and a job can have the same name. */
function hasAnyRight(access: Access, action: Action, target: Target): boolean {
  const { on } = ACTIONS[action];
  const prefix = on === 'workload' ? action.slice(0, action.indexOf('.')) : '';
  return ACTION_NAMES.some(
    (one) => ACTIONS[one].on === on && one.startsWith(prefix) && access.allows(one, target),
  );
}

/**
 * Like `access.check`, for a stored object that the caller has named. Returns false in place of a refusal that would tell the
 * caller that the object exists. The handler must then answer as if there were none. The audit log still has the refusal.
 */
export function checkIfVisible(
  access: Access,
  action: Action,
  target: Target,
  isVisible: () => boolean = () => hasAnyRight(access, action, target),
): boolean {
  try {
    access.check(action, target);
    return true;
  } catch (error) {
    if (!(error instanceof TepuiError) || error.code !== 'PERMISSION_DENIED') throw error;
    // A framework whose policy was narrowed must not conclude that it was removed.
    if (isVisible() || (target.owner === access.principal.name && target.owner !== '')) throw error;
    return false;
  }
}

/** Describes a target that the caller does not know, by no more than the id or name with which it was asked for. */
export function describeUnknownTarget({ id, name }: Target): string {
  if (id !== undefined) return describeTarget({ id });
  return name === undefined ? 'that object' : describeTarget({ name });
}
