// Chooses a command's Unix user on this host, and checks that the masters have authorized it.
import { UNRESTRICTED, isLimited, toLaunchGrant, userFault, parseUid } from '../../../protocol/auth/index.js';
import type { AuthorizedLaunch } from '../../../protocol/wire/index.js';
import type { Platform } from '../../common/platform/index.js';
import { isOwnerName, ownerUser } from '../../common/platform/owner-users.js';
import type { UnixUser } from '../../common/platform/types.js';
import type { TaskToRun, Unrunnable } from '../../common/types.js';

type Users = Pick<Platform, 'userIds' | 'switchesUsers'>;

/** The fields of a task or an executor that decide its Unix user. */
export type IdentitySubject = Pick<TaskToRun, 'frameworkUser' | 'authorized' | 'isBalancer'>;

const NO_ROOT = 'and whoever launched it may not run tasks as root';

/** The authorization assumed for tasks of release 0.1.0, which recorded none. They keep the rights that they had. */
const RELEASED_LAUNCH: AuthorizedLaunch = { user: '', privileged: false, grant: toLaunchGrant(UNRESTRICTED) };

export function authorizationOf({ authorized }: IdentitySubject): AuthorizedLaunch {
  return authorized ?? RELEASED_LAUNCH;
}

/** Whether the subject has the uid of a team or installation, or else a launcher with limited rights. */
export function runsForTeam(subject: IdentitySubject): boolean {
  const { uid, grant } = authorizationOf(subject);
  return uid !== undefined || isLimited(grant);
}

/** Returns the user that a command runs as, or why it may not run. Undefined means the agent's own user. */
export function identityFor(
  platform: Users,
  commandUser: string | undefined,
  subject: IdentitySubject,
): UnixUser | Unrunnable | undefined {
  const authorized = authorizationOf(subject);
  if (authorized.uid !== undefined) {
    const own = platform.switchesUsers ? ownerUser(authorized.uid, authorized.uidOwner ?? '') : undefined;
    return typeof own === 'string' ? { problem: own } : own;
  }
  const withoutRoot = !authorized.grant.root && authorized.imageOnly !== true;
  // As in Mesos, default to the framework's user, so that a task does not run as root just because its agent does.
  const name = commandUser ?? (platform.switchesUsers ? subject.frameworkUser : undefined);
  if (name === undefined)
    return withoutRoot && platform.switchesUsers ? { problem: `it names no user, ${NO_ROOT}` } : undefined;
  // The load balancer asks for root only to bind low ports, so on an agent that is not root it runs as the agent's user.
  if (subject.isBalancer === true && name === 'root' && !platform.switchesUsers) return undefined;
  const fault = userFault(name);
  if (fault !== null) return { problem: fault };
  const user = platform.userIds(name);
  if (user === undefined)
    return {
      problem: `no user ${name} on this host; create it there, or name another user (in a spec, imageUser names a user of the image)`,
    };
  const uid = parseUid(name);
  if (uid !== null && uid !== user.uid) return { problem: `user ${name} has uid ${user.uid} on this host` };
  if (!withoutRoot) return user;
  if (name !== authorized.user)
    return { problem: `it was authorized for user ${authorized.user}, not ${name}; launch it again` };
  if (isRoot(user))
    return { problem: `user ${name} has ${user.uid === 0 ? 'uid' : 'group'} 0 on this host, ${NO_ROOT}` };
  if (isOwnerName(user.name))
    return {
      problem: `user ${name} belongs to a team or package; name \`nobody\` to run as your own team's user`,
    };
  // Policies compare names, and a directory service may know an account under several spellings.
  if (uid === null && name !== user.name)
    return { problem: `user ${name} is called ${user.name} on this host; use that name` };
  return user;
}

/** Whether the user has uid 0 or group 0. Group 0 can read and write much of what root can. */
export function isRoot({ uid, gid, groups }: Pick<UnixUser, 'uid' | 'gid' | 'groups'>): boolean {
  return uid === 0 || gid === 0 || groups.includes(0);
}
