import fs from 'node:fs';
import { libc } from '../platform/libc.js';
import { hasCode } from './directory.js';

// The POSIX access control list of a tree's top directory, in the layout of linux/posix_acl_xattr.h.

const ATTRIBUTE = 'system.posix_acl_access';
const VERSION = 2;
const TAG = { OWNER: 1, USER: 2, OWNING_GROUP: 4, MASK: 0x10, OTHER: 0x20 };
const NO_ID = 0xffffffff;
const READ_AND_SEARCH = 5;
const [HEADER_BYTES, ENTRY_BYTES, MAX_BYTES] = [4, 8, 65_536];

interface AclEntry {
  readonly tag: number;
  readonly permissions: number;
  readonly id: number;
}

/** Lets these users list and enter `root`. Returns false if the platform or the file system has no access control lists. */
export function admit(root: string, uids: readonly number[]): boolean {
  const { uid: owner, mode } = fs.statSync(root);
  const guests = [...new Set(uids)].filter((uid) => uid !== owner && uid !== 0);
  if (guests.length === 0) return true;
  const entries = readAcl(root, mode);
  if (entries === undefined) return false;
  const mask = (mode >> 3) & 7;
  // A wider mask must not bring back what the present one hides.
  const kept = entries
    .filter(({ tag }) => tag !== TAG.MASK)
    .map((one) =>
      one.tag === TAG.OWNER || one.tag === TAG.OTHER ? one : { ...one, permissions: one.permissions & mask },
    );
  const isGuest = ({ tag, id }: AclEntry): boolean => tag === TAG.USER && guests.includes(id);
  const had = (uid: number): number => kept.find((one) => isGuest(one) && one.id === uid)?.permissions ?? 0;
  return writeAcl(root, [
    ...kept.filter((one) => !isGuest(one)),
    ...guests.map((id) => ({ tag: TAG.USER, permissions: had(id) | READ_AND_SEARCH, id })),
    { tag: TAG.MASK, permissions: mask | READ_AND_SEARCH, id: NO_ID },
  ]);
}

/** Shuts out others, and the owning group unless it may write. Users that the list names keep their access. */
export function closeToOthers(root: string): void {
  const { mode } = fs.statSync(root);
  const entries = readAcl(root, mode);
  if ((mode & 0o020) !== 0) return fs.chmodSync(root, mode & ~0o007);
  if (entries?.some(({ tag }) => tag === TAG.MASK) !== true) return fs.chmodSync(root, mode & ~0o077);
  const shut = ({ tag }: AclEntry): boolean => tag === TAG.OWNING_GROUP || tag === TAG.OTHER;
  writeAcl(
    root,
    entries.map((one) => (shut(one) ? { ...one, permissions: 0 } : one)),
  );
}

function readAcl(root: string, mode: number): AclEntry[] | undefined {
  if (process.platform !== 'linux') return undefined;
  const bytes = Buffer.allocUnsafe(MAX_BYTES);
  try {
    const length = libc('getxattr', root, ATTRIBUTE, bytes, bytes.length);
    return Array.from({ length: (length - HEADER_BYTES) / ENTRY_BYTES }, (_, i) => {
      const at = HEADER_BYTES + i * ENTRY_BYTES;
      return {
        tag: bytes.readUInt16LE(at),
        permissions: bytes.readUInt16LE(at + 2),
        id: bytes.readUInt32LE(at + 4),
      };
    });
  } catch (error) {
    if (hasCode(error, 'ENOTSUP')) return undefined;
    if (!hasCode(error, 'ENODATA')) throw error;
    const classes = [TAG.OTHER, TAG.OWNING_GROUP, TAG.OWNER];
    return classes.map((tag, i) => ({ tag, permissions: (mode >> (3 * i)) & 7, id: NO_ID }));
  }
}

function writeAcl(root: string, entries: readonly AclEntry[]): boolean {
  const bytes = Buffer.alloc(HEADER_BYTES + entries.length * ENTRY_BYTES);
  let at = bytes.writeUInt32LE(VERSION);
  for (const { tag, permissions, id } of entries.toSorted((a, b) => a.tag - b.tag || a.id - b.id))
    at = bytes.writeUInt32LE(id, bytes.writeUInt16LE(permissions, bytes.writeUInt16LE(tag, at)));
  try {
    libc('setxattr', root, ATTRIBUTE, bytes, bytes.length, 0);
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOTSUP')) return false;
    throw error;
  }
}
