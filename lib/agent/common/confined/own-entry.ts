// Reads what a task has left in its tree on that task's behalf, with no more rights than the tree's owner has.
import fs from 'node:fs';
import { Directory, hasCode, isRoot, partsOf } from './directory.js';
import type { FileOwner } from './roots.js';

/** An open file or directory. The caller must `close` it. */
export type OwnEntry = { close(): void } & (
  | { readonly type: 'file'; readonly fd: number; readonly stats: fs.Stats }
  /** `path` leads to the directory even after renames, so it can be the root of a `TreeReader`. */
  | { readonly type: 'directory'; readonly path: string }
);

type Permissions = FileOwner & { readonly mode: number };

const FOREIGN = "belongs to another user, and the task's user may not read it";

/**
 * Opens a regular file or a directory, and follows no link at all. Otherwise returns what is wrong with the entry, as
 * the rest of a sentence such as "is missing".
 */
export function openOwnEntry(root: string, relative: string): OwnEntry | string {
  const parts = partsOf(relative);
  if (parts.length === 0) return 'is the sandbox itself';
  let directory = Directory.open(root);
  let isHandedOver = false;
  try {
    const owner = directory.stat();
    for (const [i, name] of parts.entries()) {
      const found = fs.lstatSync(directory.entry(name));
      const isLast = i === parts.length - 1;
      if (isLast && found.isFile()) return openFile(directory, name, owner);
      if (!found.isDirectory()) return wrongType(found, isLast ? null : name);
      const child = directory.child(name);
      directory.close();
      directory = child;
      if (!mayRead(directory.stat(), true, owner)) return FOREIGN;
    }
    isHandedOver = true;
    return { type: 'directory', path: directory.path.toString(), close: () => directory.close() };
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return 'is missing';
    if (hasCode(error, 'ENOTDIR', 'ELOOP', 'EINVAL', 'EAGAIN')) return 'is still changed by a process';
    if (hasCode(error, 'EACCES')) return "may not be read by the task's user";
    throw error;
  } finally {
    if (!isHandedOver) directory.close();
  }
}

/** Whether `user` could read an entry itself. A hard link or a rename may have brought in another user's entry. */
export function mayRead({ uid, gid, mode }: Permissions, isDirectory: boolean, user: FileOwner): boolean {
  if (!isRoot() || user.uid === 0 || uid === user.uid) return true;
  const needed = isDirectory ? 0o5 : 0o4;
  return ((gid === user.gid ? mode >> 3 : mode) & needed) === needed;
}

function openFile(directory: Directory, name: string, owner: FileOwner): OwnEntry | string {
  const fd = directory.openFile(Buffer.from(name));
  const stats = fs.fstatSync(fd);
  if (mayRead(stats, false, owner)) return { type: 'file', fd, stats, close: () => fs.closeSync(fd) };
  fs.closeSync(fd);
  return FOREIGN;
}

function wrongType(found: fs.Stats, parent: string | null): string {
  const what = found.isSymbolicLink()
    ? 'a symbolic link'
    : found.isFile()
      ? 'a file'
      : 'a pipe, socket or device';
  return parent === null
    ? `is ${what}; write the content itself there`
    : `needs the directory ${JSON.stringify(parent)}, which is ${what}`;
}
