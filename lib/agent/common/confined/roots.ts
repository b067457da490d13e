import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Directory, hasCode, isRoot, within } from './directory.js';

// Operations on a tree's top directory. Its parent belongs to the agent, so its own path can be trusted.

const OPEN_TO_ALL = 0o055;

export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

// The functions on a task's start path check before they write, since even a needless write waits for a hanging disk.

/** Creates `root` if it is missing, with access for its owner only. */
export function makeRoot(root: string, owner?: Partial<FileOwner>): void {
  if (fs.statSync(root, { throwIfNoEntry: false })?.isDirectory() !== true) {
    makeParent(path.dirname(root));
    fs.mkdirSync(root, { recursive: true, mode: 0o700 });
  }
  if (owner !== undefined) giveRoot(root, owner);
}

/** Works like `makeRoot` without blocking the event loop. */
export async function makeRootInThread(root: string, owner: Partial<FileOwner> = {}): Promise<void> {
  if (!fs.existsSync(root)) {
    await makeParentInThread(path.dirname(root));
    await fs.promises.mkdir(root, { recursive: true, mode: 0o700 });
  }
  if (needsOwner(root, owner)) await fs.promises.chown(root, owner.uid, owner.gid);
}

/** Creates a missing parent, open to all whatever the umask, since tasks of other users must pass through it. */
function makeParent(directory: string): void {
  if (fs.existsSync(directory)) return;
  makeParent(path.dirname(directory));
  fs.mkdirSync(directory, { recursive: true });
  openToAll(directory);
}

async function makeParentInThread(directory: string): Promise<void> {
  if (fs.existsSync(directory)) return;
  await makeParentInThread(path.dirname(directory));
  await fs.promises.mkdir(directory, { recursive: true });
  await openToAllInThread(directory);
}

/**
 * Makes a directory of this user in `parent`, and returns its path. Others may write to `parent` if it is sticky, since they
 * cannot replace the directory afterwards. Another user's entry of that name is renamed.
 */
export function claimDirectory(parent: string, name: string, mode: number): string {
  const directory = path.join(parent, name);
  const found = fs.lstatSync(directory, { throwIfNoEntry: false });
  if (found?.isDirectory() !== true || found.uid !== process.geteuid!()) {
    if (found !== undefined) fs.renameSync(directory, path.join(parent, randomUUID()));
    try {
      fs.mkdirSync(directory, 0o700);
    } catch (error) {
      if (hasCode(error, 'EEXIST')) return claimDirectory(parent, name, mode);
      throw error;
    }
  }
  fs.chmodSync(directory, mode);
  return directory;
}

/** Changes the owner of the directory, but not of its content. Does nothing if the agent is not root. */
export function giveRoot(root: string, owner: Partial<FileOwner>): void {
  if (needsOwner(root, owner)) fs.chownSync(root, owner.uid, owner.gid);
}

function needsOwner(root: string, owner: Partial<FileOwner>): owner is FileOwner {
  if (owner.uid === undefined || owner.gid === undefined || !isRoot()) return false;
  const { uid, gid } = fs.statSync(root);
  return uid !== owner.uid || gid !== owner.gid;
}

/** Lets every user of the host list and enter `root`. */
export function openToAll(root: string): void {
  const { mode } = fs.statSync(root);
  if ((mode | OPEN_TO_ALL) !== mode) fs.chmodSync(root, mode | OPEN_TO_ALL);
}

/** Works like `openToAll` without blocking the event loop. */
export async function openToAllInThread(root: string): Promise<void> {
  const { mode } = fs.statSync(root);
  if ((mode | OPEN_TO_ALL) !== mode) await fs.promises.chmod(root, mode | OPEN_TO_ALL);
}

/** Renames the directory. An agent without root first makes it writable, or it could not move to another parent. */
export function moveRoot(root: string, to: string): void {
  const { mode } = fs.statSync(root);
  if (!isRoot() && (mode & 0o200) === 0) fs.chmodSync(root, mode | 0o200);
  fs.renameSync(root, to);
}

/** Moves the entries of `from`, which no task can enter, into `root`, and copies its mode. Existing entries are kept. */
export function moveEntries(from: string, root: string): void {
  within(Directory.open(from), (source) =>
    within(Directory.open(root), (target) => {
      for (const name of fs.readdirSync(source.path, 'buffer')) {
        try {
          if (fs.lstatSync(target.entry(name), { throwIfNoEntry: false }) === undefined)
            fs.renameSync(source.entry(name), target.entry(name));
        } catch (error) {
          // A task has just taken the name.
          if (!hasCode(error, 'EISDIR', 'ENOTDIR', 'ENOTEMPTY', 'EEXIST')) throw error;
        }
      }
      fs.chmodSync(target.path, source.stat().mode & 0o7777);
    }),
  );
}
