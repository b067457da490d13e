import { randomUUID } from 'node:crypto';
import fs from 'node:fs/promises';
import { Directory, hasCode, isRoot } from './directory.js';

/** The deepest recursion. A deeper directory is first moved to the top, so descriptors and paths stay bounded. */
const MAX_DEPTH = 32;
/** The most passes over a tree. A tree that still has entries after them is being written to. */
const MAX_PASSES = 5;
/** A directory up to this size is listed in one call. */
const SMALL_DIRECTORY_BYTES = 4096;
/** The errors that a task's concurrent rename or new file causes. The next pass deals with the result. */
const CHANGED = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENOTEMPTY', 'EEXIST'];

interface Pass {
  readonly top: Directory;
  readonly mountId: string;
  /** The new names of the deep directories that this pass has moved into `top`, and has yet to delete. */
  readonly lifted: string[];
  readonly keep: (name: string) => boolean;
  failure?: unknown;
}

/**
 * Deletes `root` and all below it, if it exists. It follows no link and enters no mount point. It deletes all that it
 * can before it rejects, and may be repeated.
 */
export async function removeTree(root: string): Promise<void> {
  for (let passes = 0; passes < MAX_PASSES; passes++) {
    try {
      if (!(await fs.lstat(root)).isDirectory()) return await fs.unlink(root);
      await removeEntries(root, () => false);
      return await fs.rmdir(root);
    } catch (error) {
      if (hasCode(error, 'ENOENT') && (error as NodeJS.ErrnoException).path === root) return;
      if (!hasCode(error, ...CHANGED)) throw error;
    }
  }
  throw new Error(`${root} cannot be emptied: a process keeps writing to it`);
}

/** Runs one pass of `removeTree`, but leaves `root` and those of its direct entries that `keep` selects. */
export async function removeEntries(root: string, keep: (name: string) => boolean): Promise<void> {
  const top = Directory.open(root);
  try {
    const pass: Pass = { top, mountId: top.mountId(), lifted: [], keep };
    await empty(pass, top, 0);
    while (pass.lifted.length > 0) await remove(pass, top, Buffer.from(pass.lifted.pop()!), 0);
    if (pass.failure !== undefined) throw pass.failure;
  } finally {
    top.close();
  }
}

async function empty(pass: Pass, directory: Directory, depth: number): Promise<void> {
  await makeWritable(directory);
  // latin1 keeps the bytes of a name that is not UTF-8. Small directories skip `opendir`, which takes four thread calls.
  const entries =
    directory.stat().size <= SMALL_DIRECTORY_BYTES
      ? await fs.readdir(directory.path, { encoding: 'latin1', withFileTypes: true })
      : await fs.opendir(directory.path, { encoding: 'latin1', bufferSize: 256 });
  for await (const { name } of entries)
    if (depth > 0 || !pass.keep(name)) await remove(pass, directory, Buffer.from(name, 'latin1'), depth);
}

async function remove(pass: Pass, parent: Directory, name: Buffer, depth: number): Promise<void> {
  try {
    await fs.unlink(parent.entry(name)).catch((error: unknown) => {
      // For a directory Linux says EISDIR, and POSIX EPERM.
      if (!hasCode(error, 'EISDIR', ...(process.platform === 'linux' ? [] : ['EPERM']))) throw error;
      return removeDirectory(pass, parent, name, depth + 1);
    });
  } catch (error) {
    if (!hasCode(error, ...CHANGED)) pass.failure ??= error;
  }
}

async function removeDirectory(pass: Pass, parent: Directory, name: Buffer, depth: number): Promise<void> {
  // Only Linux can open a directory that is not readable, so other platforms need the chmod first.
  if (process.platform !== 'linux' && !isRoot()) await fs.chmod(parent.entry(name), 0o700);
  const directory = parent.child(name);
  try {
    if (directory.mountId() !== pass.mountId)
      throw new Error(`a file system is mounted on ${JSON.stringify(name.toString())}; unmount it`);
    if (depth > MAX_DEPTH) {
      const lifted = randomUUID();
      await makeWritable(directory);
      await fs.rename(parent.entry(name), pass.top.entry(lifted));
      pass.lifted.push(lifted);
      return;
    }
    await empty(pass, directory, depth);
  } finally {
    directory.close();
  }
  await fs.rmdir(parent.entry(name));
}

/** Makes a directory writable. An agent without root could not otherwise empty a read-only one, as in package caches. */
async function makeWritable(directory: Directory): Promise<void> {
  const { mode, uid } = directory.stat();
  if (!isRoot() && uid === process.geteuid?.() && (mode & 0o700) !== 0o700)
    await fs.chmod(directory.path, 0o700);
}
