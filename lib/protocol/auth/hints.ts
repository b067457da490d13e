import type { Action } from './actions.js';
import { SELF } from './patterns.js';
import type { Permissions } from './rules.js';
import type { Target } from './target.js';
import { NOBODY } from './uid-owners.js';

/**
 * Returns a hint to append to a permission error: either that a rule with `rootInImages` would allow the call, or why
 * the caller's existing `rootInImages` does not cover it. Returns null if neither applies.
 */
export function rootInImagesHint(permissions: Permissions, action: Action, target: Target): string | null {
  if (permissions.allows(action, target)) return null;
  if (target.imageOnly === true)
    return action === 'task.launch' || action === 'task.exec'
      ? 'a rule for that role with `rootInImages: true` allows any user inside an image'
      : null;
  const allowsRoot = (imageOnly: boolean): boolean =>
    permissions.allows(action, { ...target, user: 'root', privileged: false, imageOnly });
  if (!allowsRoot(true) || allowsRoot(false)) return null;
  return action === 'task.launch'
    ? '`rootInImages` covers only containers with an image, and no privileges, host paths or URIs of local files'
    : '`rootInImages` covers only tasks that were launched under it';
}

/** Returns a hint for a caller who was refused only because of the task's Unix user, and otherwise null. */
export function hostUserHint(permissions: Permissions, action: Action, target: Target): string | null {
  if (action !== 'task.launch' && action !== 'task.exec') return null;
  if (target.user === undefined || target.imageOnly === true || permissions.allows(action, target))
    return null;
  const own = { ...target, user: NOBODY, uidOwner: SELF };
  if (!permissions.allows(action, own)) return null;
  const remedy = 'a rule must list that user in `users`';
  return action === 'task.exec' || target.uidOwner !== undefined
    ? remedy
    : `${remedy}. Or name the user \`nobody\`, which stands for your team's own user`;
}

/** Returns a hint for a caller who was refused only because the role is another team's, and otherwise null. */
export function teamRoleHint(permissions: Permissions, action: Action, target: Target): string | null {
  const role = target.teamRoles?.find((one) => !permissions.allows(action, { ...target, role: one }));
  if (role === undefined || !permissions.allows(action, { ...target, teamRoles: [] })) return null;
  return `the policy framework leaves out the role ${JSON.stringify(role)}, which another policy gives to a team. Use another role, or ask for a rule that allows task.launch in it`;
}
