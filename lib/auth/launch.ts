import type { Access } from './access.js';
import { countsAsRoot } from './unix-users.js';

/** What a task, or the spec of a service or job, asks for. */
export interface LaunchRights {
  readonly role: string | readonly string[];
  /** Empty means that the agent or the image chooses, which counts as root. */
  readonly user: string;
  readonly privileged: boolean;
  /** The names of the secrets that it refers to. */
  readonly secrets: readonly string[];
}

/** What the caller of a launch could have asked for. Only the agent knows who a user is, so it enforces this. */
export interface LaunchGrant {
  readonly root: boolean;
  readonly privileged: boolean;
}

const FULL_GRANT: LaunchGrant = { root: true, privileged: true };

/** Throws unless the caller may run such code. */
export function checkLaunch(access: Access, { role, user, privileged, secrets }: LaunchRights): LaunchGrant {
  access.check('task.launch', { role, user, privileged });
  for (const secret of secrets) access.check('secret.use', { secret });
  return {
    root: countsAsRoot(user) || access.allows('task.launch', { role, user: 'root', privileged }),
    privileged: privileged || access.allows('task.launch', { role, user, privileged: true }),
  };
}

/** What both allow. An absent grant restricts nothing. */
export function commonGrant(a: LaunchGrant = FULL_GRANT, b: LaunchGrant = FULL_GRANT): LaunchGrant {
  return { root: a.root && b.root, privileged: a.privileged && b.privileged };
}

/** Whether a task must stay within the rights of its user. */
export function isLimited({ root, privileged }: LaunchGrant = FULL_GRANT): boolean {
  return !root && !privileged;
}
