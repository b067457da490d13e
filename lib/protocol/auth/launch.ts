import type { Access } from './access.js';
import { SELF } from './patterns.js';
import type { AuthorizationRule } from './rules.js';
import type { ApiIdentity, Target } from './target.js';
import { NOBODY } from './uid-owners.js';
import { countsAsRoot } from './unix-users.js';

/** The rights that a task, or the spec of a service or job, needs in order to be launched. */
export interface LaunchRights {
  readonly role: string | readonly string[];
  /** The Unix user. An empty string lets the agent or the image choose the user, and counts as root. */
  readonly user: string;
  /**
   * Present if the launch runs under an owner's uid in place of `user`. `$self` stands for the caller's own uid, which
   * applies unless the caller may run tasks as root and as `user`.
   */
  readonly uidOwner?: string | undefined;
  readonly privileged: boolean;
  /** Whether the launch stays inside a container image, so that `rootInImages` can allow it. See `Target.imageOnly`. */
  readonly imageOnly: boolean;
  /** The names of the secrets that the launch uses. */
  readonly secrets: readonly string[];
  /** Present if the launch gets a token. */
  readonly api?: ApiIdentity;
}

/**
 * Records whether the caller of a launch would also have been allowed root and privileges. The agent enforces the
 * grant, because only the agent can resolve a user name to a uid.
 */
export interface LaunchGrant {
  readonly root: boolean;
  readonly privileged: boolean;
  /**
   * The users of the launch that only `rootInImages` allows. Nothing may run as these users on the host. Absent if
   * there are none.
   */
  readonly imageUsers?: readonly string[];
  /**
   * The owner under whose uid the processes run that have no image, and name `nobody` or no user. Absent for a caller
   * who may be root, and in grants that release 0.5.0 or an earlier one stored.
   */
  readonly uidOwner?: string | undefined;
}

/** The grant of a spec whose author may launch tasks as root and with privileges. */
export const UNRESTRICTED = 'unrestricted';

export type AuthorGrant = LaunchGrant | typeof UNRESTRICTED;

const FULL_GRANT: LaunchGrant = { root: true, privileged: true };

export function toLaunchGrant(grant: AuthorGrant): LaunchGrant {
  return grant === UNRESTRICTED ? FULL_GRANT : grant;
}

type Launcher = Pick<Access, 'allows' | 'uidOwnerIn'>;

/** Returns whether the launch runs under an owner's uid when this caller makes it. */
function runsAsOwner(
  access: Pick<Access, 'allows'>,
  { role, user, privileged, uidOwner }: LaunchRights,
): boolean {
  if (uidOwner !== SELF) return uidOwner !== undefined;
  const allows = (name: string): boolean => access.allows('task.launch', { role, user: name, privileged });
  return !(allows('root') && allows(user));
}

function launchTarget(
  { role, user, privileged, imageOnly, uidOwner, api }: LaunchRights,
  asOwner: boolean,
): Target {
  const target = asOwner
    ? { role, user: NOBODY, uidOwner, privileged, imageOnly }
    : { role, user, privileged, imageOnly, inImage: imageOnly };
  return api === undefined ? target : { ...target, api };
}

/**
 * Checks that the caller may launch the task and use its secrets, and returns the caller's grant. Throws as
 * `Access.check` does.
 */
export function checkLaunch(access: Access, rights: LaunchRights): LaunchGrant {
  // The mode `log` must not report a launch that would get the caller's own uid once policies are enforced.
  const isLogged = rights.uidOwner === SELF && access.uidOwnerIn(rights.role) === undefined;
  access.check('task.launch', launchTarget(rights, isLogged || runsAsOwner(access, rights)));
  for (const secret of rights.secrets) access.check('secret.use', { secret });
  return launchGrant(access, rights);
}

/** Computes the grant for a launch. The launch must already be known to be allowed for `access`. */
export function launchGrant(access: Launcher, rights: LaunchRights): LaunchGrant {
  const { role, user, privileged, imageOnly } = rights;
  const asOwner = runsAsOwner(access, rights);
  const target = { ...launchTarget(rights, asOwner), imageOnly: false };
  if (imageOnly && !access.allows('task.launch', target))
    return { root: false, privileged: false, imageUsers: [user] };
  const root =
    (!asOwner && countsAsRoot(user)) || access.allows('task.launch', { role, user: 'root', privileged });
  const grant = {
    root,
    privileged: privileged || access.allows('task.launch', { ...target, privileged: true }),
  };
  const uidOwner = asOwner || !root ? access.uidOwnerIn(role) : undefined;
  return uidOwner === undefined ? grant : { ...grant, uidOwner };
}

/**
 * Returns whether `author` may make all of the launches. Unlike `checkLaunch`, it neither throws nor writes to the
 * audit log.
 */
export function mayLaunch(author: Pick<Access, 'allows'>, launches: readonly LaunchRights[]): boolean {
  return launches.every(
    (rights) =>
      author.allows('task.launch', launchTarget(rights, runsAsOwner(author, rights))) &&
      rights.secrets.every((secret) => author.allows('secret.use', { secret })),
  );
}

/** Returns policy rules that allow the users, privileges and secrets that these launches need. */
export function rulesAllowing(launches: readonly LaunchRights[]): AuthorizationRule[] {
  const rules = launches.flatMap(
    ({ user, uidOwner, privileged, imageOnly, secrets }): AuthorizationRule[] => [
      {
        actions: ['task.launch'],
        users: uidOwner === SELF ? [] : [imageOnly ? '-*' : (uidOwner ?? (user || 'root'))],
        privileged,
        rootInImages: imageOnly,
      },
      ...secrets.map((secret) => ({ actions: ['secret.use'], secrets: [secret] })),
    ],
  );
  return [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()];
}

export function grantAllows(
  grant: LaunchGrant,
  { user, uidOwner, privileged, imageOnly }: Omit<LaunchRights, 'role' | 'secrets'>,
): boolean {
  if (uidOwner !== undefined) return grant.privileged || !privileged;
  if (grant.imageUsers?.includes(user) === true) return imageOnly;
  return (grant.root || !countsAsRoot(user)) && (grant.privileged || !privileged);
}

/**
 * Returns the intersection of two grants: root and privileges only if both allow them, and the `imageUsers`
 * restrictions of both. `b` is the grant of the later author, whose uid applies if both have one.
 */
export function intersectGrants(a: LaunchGrant, b: LaunchGrant): LaunchGrant {
  return {
    root: a.root && b.root,
    privileged: a.privileged && b.privileged,
    ...allImageUsers([a, b]),
    ...firstUidOwner([b, a]),
  };
}

/** Combines the grants of all containers of a spec. The result allows root or privileges if any of the grants does. */
export function combinedGrant(grants: readonly LaunchGrant[]): LaunchGrant {
  return {
    root: grants.some((grant) => grant.root),
    privileged: grants.some((grant) => grant.privileged),
    ...allImageUsers(grants),
    ...firstUidOwner(grants),
  };
}

function firstUidOwner(grants: readonly LaunchGrant[]): Pick<LaunchGrant, 'uidOwner'> {
  const uidOwner = grants.find((grant) => grant.uidOwner !== undefined)?.uidOwner;
  return uidOwner === undefined ? {} : { uidOwner };
}

function allImageUsers(grants: readonly LaunchGrant[]): Pick<LaunchGrant, 'imageUsers'> {
  const imageUsers = [...new Set(grants.flatMap((grant) => grant.imageUsers ?? []))];
  return imageUsers.length === 0 ? {} : { imageUsers };
}

/**
 * Returns whether the grant allows neither root nor privileges, so that the task must stay within the rights of its
 * Unix user.
 */
export function isLimited({ root, privileged }: LaunchGrant): boolean {
  return !root && !privileged;
}

/** Returns whether the caller's containers may share the host's network, and with it the loopback of other teams. */
export function mayUseHostNetwork(access: Pick<Access, 'allows'>, role: string | readonly string[]): boolean {
  return (
    access.allows('network.host', { role }) ||
    access.allows('task.launch', { role, user: 'root' }) ||
    access.allows('task.launch', { role, user: NOBODY, uidOwner: SELF, privileged: true })
  );
}
