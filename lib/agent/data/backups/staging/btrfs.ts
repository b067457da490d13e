import fs from 'node:fs';
import path from 'node:path';
import { DISK_WORK, runTool } from '../../../../base/tools/index.js';

const BTRFS = 0x9123683e;
const SETTLED_MS = 5000;
/** The inode numbers of a subvolume's root, and of the empty directory that replaces a nested subvolume in a snapshot. */
const INODE = { subvolume: 256, placeholder: 2 } as const;

/** Returns the root of the btrfs subvolume that has the directory. Undefined outside btrfs, or if it is not mounted. */
export function subvolumeOf(directory: string): string | undefined {
  if (fs.statfsSync(directory).type !== BTRFS) return undefined;
  const { dev } = fs.statSync(directory);
  for (let at = fs.realpathSync(directory); fs.statSync(at).dev === dev; at = path.dirname(at)) {
    if (fs.statSync(at).ino === INODE.subvolume) return at;
    if (at === '/') break;
  }
  return undefined;
}

/** Takes a writable snapshot, so that `removeTree` can delete it where `deleteSnapshot` is not permitted. */
export async function takeSnapshot(subvolume: string, snapshot: string): Promise<void> {
  await run('btrfs', 'subvolume', 'snapshot', subvolume, snapshot);
}

/** Returns the path of `directory` inside a snapshot of its subvolume. Throws if the snapshot lacks any of its files. */
export async function findInSnapshot(
  subvolume: string,
  snapshot: string,
  directory: string,
): Promise<string> {
  const found = path.join(snapshot, path.relative(subvolume, fs.realpathSync(directory)));
  if (fs.statSync(found).ino !== fs.statSync(directory).ino)
    throw new Error('the volume is behind a bind mount');
  // A nested subvolume appears as an empty directory with inode 2. Find it with -size, since -inum may read another
  // number.
  const inodes = await run('find', found, '-type', 'd', '-size', '0', '-printf', '%i %s\\n');
  if (inodes.split('\n').includes(`${INODE.placeholder} 0`))
    throw new Error('the volume has a nested subvolume');
  return found;
}

/**
 * Touches the recently written files of a snapshot taken after `sinceMs`, so that restic reads them again in the next
 * backup. Their ctime could hide a change: a write sets it before it ends, and a second write in the same clock tick
 * keeps it.
 */
export async function touchRecentFiles(directory: string, sinceMs: number): Promise<void> {
  const since = `@${Math.floor((sinceMs - SETTLED_MS) / 1000)}`;
  await run('find', directory, '-type', 'f', '-newerct', since, '-exec', 'touch', '-a', '{}', '+');
}

export async function deleteSnapshot(snapshot: string): Promise<void> {
  await run('btrfs', 'subvolume', 'delete', snapshot);
}

async function run(program: string, ...args: string[]): Promise<string> {
  return String(await runTool(program, args, { ...DISK_WORK, cleanEnv: true, maxOutputBytes: 64 << 20 }));
}
