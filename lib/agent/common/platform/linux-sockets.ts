import fs from 'node:fs';
import type { LocalSocket } from '../../../base/tools/index.js';

/**
 * Whether the process has the socket open. Root without CAP_SYS_PTRACE, as in most containers, may not read another
 * user's descriptors. Any socket of that user then counts, since the user can read the executor's token anyway.
 */
export function holdsSocket(pid: number, { inode, uid }: LocalSocket): boolean {
  const directory = `/proc/${pid}/fd`;
  try {
    return fs.readdirSync(directory).some((fd) => linkTarget(`${directory}/${fd}`) === `socket:[${inode}]`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') return false;
    return fs.statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid === uid;
  }
}

function linkTarget(link: string): string | undefined {
  try {
    return fs.readlinkSync(link);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
