import fs from 'node:fs';
import type { LocalSocket } from '../../../base/tools/index.js';

/**
 * Whether the process has the socket open. A root without CAP_SYS_PTRACE, as in most containers, may not look at the
 * descriptors of another user's process. It then accepts any socket of that user, who can read the token anyway.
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
