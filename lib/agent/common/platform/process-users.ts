import fs from 'node:fs';
import type { Kinship } from './types.js';

/** Returns the file system uids of a process and its descendants. The list is empty on a platform without /proc. */
export function usersBelow(leader: number, processes: readonly Kinship[]): number[] {
  const family = new Set([leader]);
  for (const pid of family) for (const one of processes) if (one.parent === pid) family.add(one.pid);
  return [...new Set([...family].flatMap(fileUser))];
}

function fileUser(pid: number): number[] {
  try {
    const [, uid] = /^Uid:(?:\t\d+){3}\t(\d+)$/m.exec(fs.readFileSync(`/proc/${pid}/status`, 'latin1')) ?? [];
    return uid === undefined ? [] : [Number(uid)];
  } catch {
    return [];
  }
}
