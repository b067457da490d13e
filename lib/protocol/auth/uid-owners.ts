// A uid owner is a team, a principal without a team, an installation of a package, or the admins. Each has a Unix user of its own.
// Its name is `team:NAME`, `principal:NAME`, `package:NAME` or `ADMINS`. No account of a host has a colon in its name.

/** The user that a task names in order to run under the uid of its owner. */
export const NOBODY = 'nobody';

/** The owner of the tasks that name `nobody`, and whose launcher may be root. Many daemons of a host run as its own `nobody`. */
export const ADMINS = 'cluster:admins';

/** The uids that the masters give to owners. */
export interface UidRange {
  readonly first: number;
  readonly count: number;
}

/** It lies above the ranges of systemd, SSSD and /etc/subuid, and below 2^31, which some programs read as negative. */
export const DEFAULT_UIDS: UidRange = { first: 2_100_000_000, count: 40_000_000 };

/** Returns whether a process runs under its owner's uid, if it has an owner. `user` is empty if it names none. */
export function takesOwnerUid(user: string, hasImage: boolean): boolean {
  return !hasImage && (user === '' || user === NOBODY);
}

/**
 * Returns the owner that stands for an installation. Any team can give its specs a package's name, so the installation
 * of a team is a different owner than an admin's installation of that name.
 */
export function installationOwner(installation: string, installer: string | undefined): string {
  const owner = `package:${encodeURIComponent(installation)}`;
  return installer === undefined ? owner : `${owner}:${installer}`;
}

/** Returns the team or principal behind an owner, which for an installation is the one that installed it. */
export function teamBehind(owner: string): string {
  return owner.replace(/^package:[^:]*:/, '');
}
