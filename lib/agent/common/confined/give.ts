// Changes the owner of a tree. `chown -hR` is no substitute: that of uutils follows links, and begins with the top directory.
import fs from 'node:fs/promises';
import path from 'node:path';
import { Directory, hasCode } from './directory.js';
import type { FileOwner } from './roots.js';

/** Each level of a walk holds two descriptors. */
const MAX_DEPTH = 1000;

interface Change {
  readonly former: number | 'anyone';
  readonly owner: FileOwner;
  readonly signal: AbortSignal | undefined;
}

/**
 * Gives all files of the user `former` in the tree to `owner`. It follows no link, and changes a directory after its content,
 * so the top directory shows whether an interrupted call has finished.
 */
export async function giveFiles(
  root: string,
  former: Change['former'],
  owner: FileOwner,
  signal?: AbortSignal,
): Promise<void> {
  const parent = Directory.open(path.dirname(root));
  await give({ former, owner, signal }, parent, Buffer.from(path.basename(root)), 0).finally(() =>
    parent.close(),
  );
}

async function give(change: Change, parent: Directory, name: Buffer, depth: number): Promise<void> {
  const { former, owner, signal } = change;
  signal?.throwIfAborted();
  try {
    const stats = await fs.lstat(parent.entry(name));
    if (stats.isDirectory()) await giveContent(change, parent.child(name), depth + 1);
    if (former === 'anyone' || stats.uid === former)
      await fs.lchown(parent.entry(name), owner.uid, owner.gid);
  } catch (error) {
    // A task has renamed or deleted the entry meanwhile.
    if (!hasCode(error, 'ENOENT', 'ENOTDIR', 'ELOOP')) throw error;
  }
}

/** Changes the entries of the directory, and closes it. */
async function giveContent(change: Change, directory: Directory, depth: number): Promise<void> {
  try {
    if (depth > MAX_DEPTH)
      throw new Error(`cannot change the owner of directories that are nested over ${MAX_DEPTH} deep`);
    // latin1 keeps the bytes of a name that is not UTF-8.
    for await (const { name } of await fs.opendir(directory.path, { encoding: 'latin1', bufferSize: 256 }))
      await give(change, directory, Buffer.from(name, 'latin1'), depth);
  } finally {
    directory.close();
  }
}
