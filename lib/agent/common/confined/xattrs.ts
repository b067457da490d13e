// The system calls for extended attributes, which include POSIX ACLs. Names are latin1, as paths are.
import { libc } from '../platform/libc.js';
import { isAcl } from '../platform/posix-acl.js';
import { hasCode } from './directory.js';

export const HAS_XATTRS: boolean = process.platform === 'linux';
/** Linux's limit for one value, and for the list of a file's names. */
const MAX_XATTR_BYTES = 65_536;
export const NOT_PORTABLE_NOTE =
  'left out an attribute that belongs to a host or file system, such as an SELinux label';

/** Matches the names under which XFS shows each ACL to root a second time. */
const ACL_ALIAS = /^trusted\.SGI_ACL_(?:FILE|DEFAULT)$/;
const HOST_LABEL = /^security\.(?:selinux$|ima$|evm$|SMACK64)/;

const scratch = Buffer.allocUnsafe(MAX_XATTR_BYTES);

/** The path of an open descriptor, or of a symbolic link in an open directory. The link is never followed. */
export interface Inode {
  readonly path: string | Buffer;
  readonly isSymlink?: boolean;
}

/** Whether an attribute means the same on another host. */
export function isPortable(name: string): boolean {
  if (name.includes('\0') || HOST_LABEL.test(name) || ACL_ALIAS.test(name)) return false;
  return isAcl(name) || /^(?:user|trusted|security)\./.test(name);
}

/** Returns the names of an inode's attributes, sorted. Linux lists `trusted.*` only to root. */
export function listXattrs({ path, isSymlink }: Inode): string[] {
  if (!HAS_XATTRS) return [];
  try {
    const length = libc(isSymlink ? 'llistxattr' : 'listxattr', cString(path), scratch, scratch.length);
    const names = scratch.toString('latin1', 0, length).split('\0');
    return names.filter((name) => name !== '' && !ACL_ALIAS.test(name)).sort();
  } catch (error) {
    if (hasCode(error, 'ENOTSUP')) return [];
    throw error;
  }
}

export function getXattr({ path, isSymlink }: Inode, name: string): Buffer {
  const length = libc(
    isSymlink ? 'lgetxattr' : 'getxattr',
    cString(path),
    cString(name),
    scratch,
    scratch.length,
  );
  return Buffer.from(scratch.subarray(0, length));
}

export function setXattr({ path, isSymlink }: Inode, name: string, value: Buffer): void {
  if (!HAS_XATTRS) throw Object.assign(new Error('setxattr ENOTSUP'), { code: 'ENOTSUP' });
  libc(isSymlink ? 'lsetxattr' : 'setxattr', cString(path), cString(name), value, value.length, 0);
}

export function removeAcls(inode: Inode): void {
  removeXattrs(inode, isAcl);
}

export function removePortableXattrs(inode: Inode): void {
  removeXattrs(inode, isPortable);
}

function removeXattrs(inode: Inode, isChosen: (name: string) => boolean): void {
  if (inode.isSymlink) return;
  for (const name of listXattrs(inode).filter(isChosen))
    libc('removexattr', cString(inode.path), cString(name));
}

function cString(text: string | Buffer): Buffer {
  return Buffer.concat([typeof text === 'string' ? Buffer.from(text, 'latin1') : text, Buffer.alloc(1)]);
}
