import fs from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../base/index.js';

/** A sandbox, and the directories outside it that its links may lead to. No path has a link in it. */
export interface Sandbox {
  readonly directory: string;
  readonly volumes: readonly string[];
}

/** An open regular file or directory. Its owner closes `fd`. */
export interface OpenFile {
  readonly fd: number;
  readonly stats: fs.Stats;
  /** A path that leads to it. On Linux it does so whatever has been renamed since. */
  readonly handle: string;
}

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
const LINUX_O_PATH = 0o10000000;
const MACOS_O_NOFOLLOW_ANY = 0x20000000;
/** All get one answer, so that a link reveals nothing about the host. */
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
    return process.platform === 'linux' ? openOnLinux(real) : openOnMacos(real);
  } catch (error) {
    if (ABSENT.has((error as NodeJS.ErrnoException).code ?? '')) return null;
    throw error;
  }
}

/** As `openConfined`. Throws NO_FILE. */
export function mustOpen(sandbox: Sandbox, relative: string): OpenFile {
  const file = openConfined(sandbox, relative);
  if (file !== null) return file;
  throw new TepuiError(
    'NO_FILE',
    `the sandbox has no file or directory ${JSON.stringify(relative.slice(0, 200))}`,
  );
}

export function readAt({ fd, stats }: OpenFile, offset: number, maxBytes: number): Buffer {
  if (offset >= stats.size) return Buffer.alloc(0);
  const buffer = Buffer.allocUnsafe(Math.min(maxBytes, stats.size - offset));
  return buffer.subarray(0, fs.readSync(fd, buffer, 0, buffer.length, offset));
}

/** O_PATH does not open a device or a named pipe, which could have effects. */
function openOnLinux(real: string): OpenFile | null {
  let at = fs.openSync('/', LINUX_O_PATH);
  try {
    for (const name of real.split('/').slice(1)) {
      const next = fs.openSync(`/proc/self/fd/${at}/${name}`, LINUX_O_PATH | O_NOFOLLOW);
      fs.closeSync(at);
      at = next;
    }
    const stats = fs.fstatSync(at);
    if (!stats.isFile() && !stats.isDirectory()) return null;
    const fd = fs.openSync(`/proc/self/fd/${at}`, O_RDONLY | O_NONBLOCK);
    return { fd, stats, handle: `/proc/self/fd/${fd}` };
  } catch (error) {
    // The task holds a lease on the file.
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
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
