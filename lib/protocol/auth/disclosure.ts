// How much a refusal may say about its target.
import type { Access } from './access.js';
import { ACTIONS, type Action } from './actions.js';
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

/** Describes a target that the caller does not know, by no more than the id or name with which it was asked for. */
export function describeUnknownTarget({ id, name }: Target): string {
  if (id !== undefined) return describeTarget({ id });
  return name === undefined ? 'that object' : describeTarget({ name });
}
