import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';
import { hasCode, isRoot, pathOfDescriptor, pin } from './directory.js';

/** A sandbox, and the volumes outside it that its links may lead to. These paths themselves contain no links. */
export interface Sandbox {
  readonly directory: string;
  readonly volumes: readonly string[];
}

/** An open regular file or directory. The caller closes `fd`. */
export interface OpenFile {
  readonly fd: number;
  readonly stats: fs.Stats;
  /** A path to the open file. On Linux it stays valid after renames. */
  readonly handle: string;
}

const { O_RDONLY, O_NONBLOCK } = fs.constants;
const MACOS_O_NOFOLLOW_ANY = 0x20000000;
/** The errors that all count as a missing file, so that a link reveals nothing about the host. */
const ABSENT = new Set([
  'ENOENT',
  'ENOTDIR',
  'ELOOP',
  'EACCES',
  'EPERM',
  'ENAMETOOLONG',
  'ERR_INVALID_ARG_VALUE',
]);

/**
 * Opens a file of a sandbox for reading; null if there is none. The agent may be root, and the task may swap any part of
 * the path for a link at any time. So links are resolved first, and the result is opened without following any.
 */
export function openConfined({ directory, volumes }: Sandbox, relative: string): OpenFile | null {
  try {
    const real = fs.realpathSync.native(path.join(directory, relative));
    if (![directory, ...volumes].some((root) => real === root || real.startsWith(root + path.sep)))
      return null;
    const { uid, gid } = fs.statSync(directory);
    const file = process.platform === 'linux' ? openOnLinux(real) : openOnMacos(real);
    if (file === null || !mayBeForeignHardLink(file.stats, uid, gid)) return file;
    fs.closeSync(file.fd);
    return null;
  } catch (error) {
    if (ABSENT.has((error as NodeJS.ErrnoException).code ?? '')) return null;
    throw error;
  }
}

export function readAt({ fd, stats }: OpenFile, offset: number, maxBytes: number): Buffer {
  if (offset >= stats.size) return Buffer.alloc(0);
  const buffer = Buffer.allocUnsafe(Math.min(maxBytes, stats.size - offset));
  return buffer.subarray(0, fs.readSync(fd, buffer, 0, buffer.length, offset));
}

/** Yields the entries of an open directory, without following links. */
export async function* entriesOf({ handle }: OpenFile): AsyncGenerator<{ name: string; stats: fs.Stats }> {
  for await (const { name } of await fs.promises.opendir(handle)) {
    const stats = await fs.promises.lstat(`${handle}/${name}`).catch(() => null);
    if (stats !== null) yield { name, stats };
  }
}

/** Whether the file could be a hard link to one that the sandbox's user may not read. */
export function mayBeForeignHardLink(stats: fs.Stats, uid: number, gid: number): boolean {
  if (!isRoot() || !stats.isFile() || uid === 0 || stats.uid === uid) return false;
  if ((stats.mode & (stats.gid === gid ? 0o040 : 0o004)) !== 0) return false;
  // Without `protected_hardlinks` the link count proves nothing: the task may have removed its link since the open.
  return stats.nlink > 1 || !protectsHardLinks();
}

export function protectsHardLinks(): boolean {
  return orElse(false, () => fs.readFileSync('/proc/sys/fs/protected_hardlinks', 'latin1').trim() === '1');
}

/** Opens a regular file or directory. It never opens a device or named pipe, which could block or have side effects. */
function openOnLinux(real: string): OpenFile | null {
  const at = pin(real);
  try {
    const stats = fs.fstatSync(at);
    if (!stats.isFile() && !stats.isDirectory()) return null;
    const fd = fs.openSync(pathOfDescriptor(at), O_RDONLY | O_NONBLOCK);
    return { fd, stats, handle: pathOfDescriptor(fd) };
  } catch (error) {
    // The task holds a lease on the file.
    if (hasCode(error, 'EAGAIN')) return null;
    throw error;
  } finally {
    fs.closeSync(at);
  }
}

function openOnMacos(real: string): OpenFile | null {
  const fd = fs.openSync(real, O_RDONLY | O_NONBLOCK | MACOS_O_NOFOLLOW_ANY);
  const stats = fs.fstatSync(fd);
  // /.vol addresses a file by its device and inode.
  if (stats.isFile() || stats.isDirectory()) return { fd, stats, handle: `/.vol/${stats.dev}/${stats.ino}` };
  fs.closeSync(fd);
  return null;
}
