import fs from 'node:fs/promises';
import { libc } from './libc.js';

const BTRFS = 0x9123683e;
/** The ioctl BTRFS_IOC_FS_INFO: its number, the size of its result, and the offset of the file system's UUID in it. */
const INFO = { request: 0x8400941f, bytes: 1024, idAt: 16 } as const;

/** The bytes in use on a directory's file system, with writes that are still in the page cache. NaN if that is not known. */
export async function usedSpace(directory: string): Promise<number> {
  const stats = await fs.statfs(directory).catch(() => null);
  if (stats === null || stats.blocks === 0) return NaN;
  const unflushed = stats.type === BTRFS ? await unflushedOnBtrfs(directory).catch(() => 0) : 0;
  return (stats.blocks - stats.bfree) * stats.bsize + unflushed;
}

/** Returns the bytes of unflushed writes. Unlike ext4 and XFS, btrfs omits them from `statfs` until its next commit. */
async function unflushedOnBtrfs(directory: string): Promise<number> {
  const info = Buffer.alloc(INFO.bytes);
  const handle = await fs.open(directory, fs.constants.O_DIRECTORY);
  try {
    libc('ioctl', handle.fd, INFO.request, 'void *', info);
  } finally {
    await handle.close();
  }
  const id = info
    .toString('hex', INFO.idAt, INFO.idAt + 16)
    .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  const read = async (name: string): Promise<number> =>
    Number(await fs.readFile(`/sys/fs/btrfs/${id}/allocation/data/${name}`, 'utf8'));
  return (await read('bytes_may_use')) + (await read('bytes_reserved'));
}
