import fs from 'node:fs';
import { DISK_WORK, runTool } from '../../../../base/tools/index.js';
import { removeTree } from '../../../common/confined/index.js';
import { libc } from '../../../common/platform/libc.js';
import { flushIdleFileSystem } from './flush.js';

const MAGIC = 0x9123683e;
const SUBVOLUME_INODE = 256;
/** BTRFS_IOC_GET_SUBVOL_INFO, and the positions of some 64-bit fields in its result. */
const INFO = {
  request: 0x81f8943c,
  fields: 63,
  generation: 35,
  flags: 36,
  ctransid: 43,
  otransid: 44,
  rtransid: 46,
} as const;
/** BTRFS_IOC_GET_SUBVOL_ROOTREF, which lists nested subvolumes: its result's size, and the offset of their count. */
const CHILDREN = { request: 0xd000943d, bytes: 4096, countAt: 4088 } as const;
const READ_ONLY = 1n;

export function isOnBtrfs(directory: string): boolean {
  return fs.statfsSync(directory).type === MAGIC;
}

export async function btrfs(...args: string[]): Promise<void> {
  await runTool('btrfs', args, DISK_WORK);
}

/** Returns whether the subvolume has changed since this snapshot of it. The check writes nothing to an idle disk. */
export async function hasChanged(subvolume: string, snapshot: string): Promise<boolean> {
  const taken = readInfo(snapshot)[INFO.otransid]!;
  const isNewer = (): boolean => {
    const info = readInfo(subvolume);
    return info[INFO.ctransid]! > taken || info[INFO.generation]! > taken;
  };
  if (isNewer()) return true;
  // Flush and check again, since btrfs counts a write only once it has left the page cache.
  await flushIdleFileSystem(subvolume);
  return isNewer();
}

/** Returns whether the subvolume contains another subvolume, which a snapshot would leave out. */
export function hasNestedSubvolume(subvolume: string): boolean {
  const children = Buffer.alloc(CHILDREN.bytes);
  try {
    ioctl(subvolume, CHILDREN.request, children);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EOVERFLOW') throw error;
  }
  return children[CHILDREN.countAt]! > 0;
}

export function isReceivedSnapshot(directory: string): boolean {
  if (!isSubvolume(directory)) return false;
  const info = readInfo(directory);
  return (info[INFO.flags]! & READ_ONLY) !== 0n && info[INFO.rtransid] !== 0n;
}

/** Deletes a subvolume or any other tree, if it exists. */
export async function removeSubvolume(directory: string): Promise<void> {
  // The deletion fails if a task has made a subvolume inside. `removeTree` then does the work.
  if (isSubvolume(directory)) await btrfs('subvolume', 'delete', directory).catch(() => {});
  await removeTree(directory);
}

function isSubvolume(directory: string): boolean {
  const stats = fs.lstatSync(directory, { throwIfNoEntry: false });
  return stats?.isDirectory() === true && stats.ino === SUBVOLUME_INODE;
}

function readInfo(subvolume: string): BigUint64Array {
  const info = new BigUint64Array(INFO.fields);
  ioctl(subvolume, INFO.request, Buffer.from(info.buffer));
  return info;
}

function ioctl(subvolume: string, request: number, result: Buffer): void {
  const fd = fs.openSync(subvolume, 'r');
  try {
    libc('ioctl', fd, request, 'void *', result);
  } finally {
    fs.closeSync(fd);
  }
}
