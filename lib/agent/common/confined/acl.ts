import fs from 'node:fs';
import { libcInThread } from '../platform/libc.js';
import { ACCESS_ACL, NO_ID, TAG, decodeAcl, encodeAcl, type PosixAclEntry } from '../platform/posix-acl.js';
import { hasCode } from './directory.js';
import { HAS_XATTRS, getXattr, setXattr } from './xattrs.js';

// The POSIX access control list of a tree's top directory.

const READ_AND_SEARCH = 5;

/** Lets these users list and enter `root`. Returns false if the platform or the file system has no access control lists. */
export function admit(root: string, uids: readonly number[]): boolean {
  const { uid: owner, mode } = fs.statSync(root);
  const guests = [...new Set(uids)].filter((uid) => uid !== owner && uid !== 0);
  if (guests.length === 0) return true;
  const entries = readAcl(root, mode);
  if (entries === undefined) return false;
  const mask = (mode >> 3) & 7;
  // Apply the current mask to the entries, so that the wider mask below does not restore permissions that it hid.
  const kept = entries
    .filter(({ tag }) => tag !== TAG.MASK)
    .map((one) =>
      one.tag === TAG.OWNER || one.tag === TAG.OTHER ? one : { ...one, permissions: one.permissions & mask },
    );
  const isGuest = ({ tag, id }: PosixAclEntry): boolean => tag === TAG.USER && guests.includes(id);
  const had = (uid: number): number => kept.find((one) => isGuest(one) && one.id === uid)?.permissions ?? 0;
  return writeAcl(root, [
    ...kept.filter((one) => !isGuest(one)),
    ...guests.map((id) => ({ tag: TAG.USER, permissions: had(id) | READ_AND_SEARCH, id })),
    { tag: TAG.MASK, permissions: mask | READ_AND_SEARCH, id: NO_ID },
  ]);
}

/** Lets only these users and the owner list and enter `root`. Returns false if that needs an ACL and `root` cannot have one. */
export function admitOnly(root: string, uids: readonly number[]): boolean {
  if (HAS_XATTRS && writeAcl(root, entriesForOnly(uids))) return true;
  if (uids.length === 0) fs.chmodSync(root, 0o700);
  return uids.length === 0;
}

/** Works like `admitOnly` without blocking the event loop. Returns false if that fails for any reason. */
export async function admitOnlyInThread(root: string, uids: readonly number[]): Promise<boolean> {
  const [wanted, present] = [encodeAcl(entriesForOnly(uids)), readAcl(root, fs.statSync(root).mode)];
  if (present === undefined) return false;
  if (wanted.equals(encodeAcl(present))) return true;
  return (await libcInThread('setxattr', root, ACCESS_ACL, wanted, wanted.length, 0)) === 0;
}

function entriesForOnly(uids: readonly number[]): PosixAclEntry[] {
  const guests = [...new Set(uids)].map((id) => ({ tag: TAG.USER, permissions: READ_AND_SEARCH, id }));
  return [
    { tag: TAG.OWNER, permissions: 7, id: NO_ID },
    ...[TAG.OWNING_GROUP, TAG.OTHER].map((tag) => ({ tag, permissions: 0, id: NO_ID })),
    ...(guests.length === 0 ? [] : [...guests, { tag: TAG.MASK, permissions: READ_AND_SEARCH, id: NO_ID }]),
  ];
}

/** Removes this user's entry from the access control list of `root`, which undoes `admit`. */
export function dismiss(root: string, uid: number): void {
  const entries = readAcl(root, fs.statSync(root).mode) ?? [];
  const kept = entries.filter(({ tag, id }) => tag !== TAG.USER || id !== uid);
  if (kept.length < entries.length) writeAcl(root, kept);
}

/** Whether a user other than root may pass through the directory. */
export function mayEnter(directory: string, uid: number, groups: readonly number[]): boolean {
  const { uid: owner, gid, mode } = fs.statSync(directory);
  if (owner === uid || (mode & 0o001) !== 0) return true;
  // With an access control list, the group's bits are its mask.
  if ((mode & 0o010) === 0) return false;
  const names = ({ tag, id }: PosixAclEntry): boolean =>
    tag === TAG.USER ? id === uid : tag === TAG.GROUP && groups.includes(id);
  return groups.includes(gid) || readAcl(directory, mode)?.some(names) === true;
}

/** Removes the access of others, and of the owning group unless it may write. Users named in the ACL keep theirs. */
export function closeToOthers(root: string): void {
  const { mode } = fs.statSync(root);
  const entries = readAcl(root, mode);
  if ((mode & 0o020) !== 0) return fs.chmodSync(root, mode & ~0o007);
  if (entries?.some(({ tag }) => tag === TAG.MASK) !== true) return fs.chmodSync(root, mode & ~0o077);
  const shut = ({ tag }: PosixAclEntry): boolean => tag === TAG.OWNING_GROUP || tag === TAG.OTHER;
  writeAcl(
    root,
    entries.map((one) => (shut(one) ? { ...one, permissions: 0 } : one)),
  );
}

/** Returns the entries for named users and groups that `admit` cannot have made. */
export function entriesBeyondAdmission(acl: Buffer): PosixAclEntry[] {
  return decodeAcl(acl).filter(
    // An entry with fewer permissions than `admit` grants may still be from `admit`, since a later chmod can narrow it.
    ({ tag, permissions }) =>
      tag === TAG.GROUP || (tag === TAG.USER && (permissions & ~READ_AND_SEARCH) !== 0),
  );
}

function readAcl(root: string, mode: number): PosixAclEntry[] | undefined {
  if (!HAS_XATTRS) return undefined;
  try {
    return decodeAcl(getXattr({ path: Buffer.from(root) }, ACCESS_ACL));
  } catch (error) {
    if (hasCode(error, 'ENOTSUP')) return undefined;
    if (!hasCode(error, 'ENODATA')) throw error;
    const classes = [TAG.OTHER, TAG.OWNING_GROUP, TAG.OWNER];
    return classes.map((tag, i) => ({ tag, permissions: (mode >> (3 * i)) & 7, id: NO_ID }));
  }
}

function writeAcl(root: string, entries: readonly PosixAclEntry[]): boolean {
  try {
    setXattr({ path: Buffer.from(root) }, ACCESS_ACL, encodeAcl(entries));
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOTSUP')) return false;
    throw error;
  }
}
