import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { Directory, hasCode, isFileName, isRoot, partsOf, within } from './directory.js';
import type { FileOwner } from './roots.js';

/** A link, or an empty directory or file to mount something on. */
export type ConfinedEntry = 'directory' | 'file' | { readonly linkTo: string };

const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR, O_WRONLY } = fs.constants;

/** Creates an entry. Missing parents are created too, and belong to the owner of `root`. Returns false if the name is taken. */
export function addEntry(root: string, relative: string, entry: ConfinedEntry): boolean {
  return atEntry(root, relative, fs.statSync(root), (file) =>
    succeeds(() => {
      if (entry === 'directory') fs.mkdirSync(file);
      else if (entry === 'file') fs.writeFileSync(file, '', { flag: 'wx' });
      else fs.symlinkSync(entry.linkTo, file);
    }, 'EEXIST'),
  );
}

/** Returns the entry's `lstat`, or undefined if the entry is missing, or a parent is inaccessible or a link. */
export function statEntry(root: string, relative: string): fs.Stats | undefined {
  return ifPresent(root, relative, (file) => fs.lstatSync(file));
}

/** Removes the entry if it is a symbolic link. */
export function removeLink(root: string, relative: string): void {
  ifPresent(root, relative, (file) => fs.lstatSync(file).isSymbolicLink() && fs.unlinkSync(file));
}

/** Removes a file or a link, if there is one. Throws for a directory. */
export function removeFile(root: string, relative: string): void {
  ifPresent(root, relative, unlinkIfPresent);
}

/** Unlinks a file. It checks first, since the file is usually missing and an exception costs more than the check. */
function unlinkIfPresent(file: fs.PathLike): void {
  if (fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined)
    succeeds(() => fs.unlinkSync(file), 'ENOENT');
}

/** Creates the missing parts of a path as directories of `owner`. The last part may be an existing file. */
export function makeDirectories(root: string, relative: string, owner: FileOwner): void {
  atEntry(root, relative, owner, (file, parent, name) => {
    if (fs.lstatSync(file, { throwIfNoEntry: false }) === undefined) enter(parent, name, owner).close();
  });
}

/** Creates a file and opens it for appending. An existing file is replaced, since it could be a hard link to a file of root. */
export function createFile(root: string, name: string, owner?: FileOwner): number {
  const fd = atPath(root, name, (file) => {
    unlinkIfPresent(file);
    return fs.openSync(file, O_WRONLY | O_APPEND | O_CREAT | O_EXCL, 0o644);
  });
  try {
    if (owner !== undefined) fs.fchownSync(fd, owner.uid, owner.gid);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** Opens the file for appending if it is regular, has one link and belongs to `owner` (default: this user). Else replaces it. */
export function continueFile(root: string, name: string, owner?: FileOwner): number {
  const isOwn = (stats: fs.Stats | undefined): boolean =>
    stats?.isFile() === true && stats.nlink === 1 && stats.uid === (owner?.uid ?? process.getuid?.());
  if (isOwn(statEntry(root, name))) {
    // The file is checked again after the open, since a task may have swapped it meanwhile.
    const fd = ifPresent(root, name, (file) => {
      try {
        return fs.openSync(file, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK);
      } catch (error) {
        // The file has become a link, or a pipe without a reader.
        if (['ELOOP', 'ENXIO'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
        throw error;
      }
    });
    if (fd !== undefined && isOwn(fs.fstatSync(fd))) return fd;
    if (fd !== undefined) fs.closeSync(fd);
  }
  return createFile(root, name, owner);
}

export interface RewriteOptions {
  readonly owner: FileOwner;
  readonly mode: number;
  /** Whether to keep the inode of the owner's regular file, if it has one link. A reader may then see a partial change. */
  readonly inPlace: boolean;
}

/** Gives a file this content, and returns false if it already had it. Anything else at the path is replaced, not followed. */
export function rewriteFile(
  root: string,
  relative: string,
  content: Uint8Array,
  { owner, mode, inPlace }: RewriteOptions,
): boolean {
  const fill = (fd: number): void => {
    // Set the mode first, so that no set-uid bit applies to the new content.
    fs.fchmodSync(fd, mode);
    for (let at = 0; at < content.length;) at += fs.writeSync(fd, content, at, content.length - at, at);
    fs.ftruncateSync(fd, content.length);
  };
  return atEntry(root, relative, fs.statSync(root), (file, parent) => {
    const old = openOwnFile(file, owner, inPlace ? O_RDWR : O_RDONLY);
    if (old !== undefined) {
      try {
        const found = Buffer.alloc(content.length + 1);
        if (found.subarray(0, fs.readSync(old, found, 0, found.length, 0)).equals(content)) return false;
        if (inPlace) fill(old);
        if (inPlace) return true;
      } finally {
        fs.closeSync(old);
      }
    }
    const draft = parent.entry(`.tepui-${randomUUID()}`);
    const fd = fs.openSync(draft, O_WRONLY | O_CREAT | O_EXCL, 0o600);
    try {
      if (isRoot()) fs.fchownSync(fd, owner.uid, owner.gid);
      fill(fd);
      fs.renameSync(draft, file);
      return true;
    } catch (error) {
      succeeds(() => fs.unlinkSync(draft), 'ENOENT');
      throw error;
    } finally {
      fs.closeSync(fd);
    }
  });
}

/** Opens a regular file that belongs to `owner` and has one link. Returns undefined for anything else. */
function openOwnFile(file: Buffer, owner: FileOwner, access: number): number | undefined {
  const isOwn = (stats: fs.Stats | undefined): boolean =>
    stats?.isFile() === true && stats.nlink === 1 && stats.uid === owner.uid;
  if (!isOwn(fs.lstatSync(file, { throwIfNoEntry: false }))) return undefined;
  let fd: number;
  try {
    fd = fs.openSync(file, access | O_NOFOLLOW | O_NONBLOCK);
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ELOOP', 'ENXIO', 'EACCES', 'ETXTBSY')) return undefined;
    throw error;
  }
  // Check again, since a task may have swapped the file between the `lstat` and the open.
  if (isOwn(fs.fstatSync(fd))) return fd;
  fs.closeSync(fd);
  return undefined;
}

/** Renames an entry. Both names are directly in `root`. */
export function renameEntry(root: string, from: string, to: string): void {
  within(Directory.open(root), (directory) => fs.renameSync(directory.entry(from), directory.entry(to)));
}

/** Calls `use` with the entry, reached without following links. Creates missing parents only if `owner` is given. */
function atEntry<T>(
  root: string,
  relative: string,
  owner: FileOwner | undefined,
  use: (file: Buffer, parent: Directory, name: string) => T,
): T {
  const parts = partsOf(relative);
  const name = parts.pop() ?? '';
  let parent = Directory.open(root);
  try {
    for (const part of parts) {
      const child = enter(parent, part, owner);
      parent.close();
      parent = child;
    }
    return use(parent.entry(name), parent, name);
  } finally {
    parent.close();
  }
}

/** Calls `use` with a path that leads to the entry without a link. No task can change `root`, so a plain name is simply appended. */
function atPath<T>(root: string, relative: string, use: (file: fs.PathLike) => T): T {
  return isFileName(relative) ? use(`${root}/${relative}`) : atEntry(root, relative, undefined, use);
}

function ifPresent<T>(root: string, relative: string, use: (file: fs.PathLike) => T): T | undefined {
  try {
    return atPath(root, relative, use);
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'EACCES', 'ENAMETOOLONG')) return undefined;
    throw error;
  }
}

function enter(parent: Directory, name: string, owner: FileOwner | undefined): Directory {
  const made = owner !== undefined && succeeds(() => fs.mkdirSync(parent.entry(name)), 'EEXIST');
  let child: Directory | undefined;
  try {
    child = parent.child(name);
    if (made && isRoot()) fs.chownSync(child.path, owner.uid, owner.gid);
    return child;
  } catch (cause) {
    child?.close();
    if (!hasCode(cause, 'ENOTDIR', 'ELOOP')) throw cause;
    const message = `${name} is not a directory: the path leads through a link or a file; name the real path`;
    throw Object.assign(new Error(message, { cause }), { code: 'ENOTDIR' });
  }
}

function succeeds(action: () => void, failure: string): boolean {
  try {
    action();
    return true;
  } catch (error) {
    if (hasCode(error, failure)) return false;
    throw error;
  }
}
