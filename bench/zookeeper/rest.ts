import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { pause } from '../failover/support/time.js';
import type { Side } from './side.js';

const LOOK_MS = 200;
/** Of all servers together between two looks: a quarter of one processor. Idle ones take a few percent. */
const IDLE_MS = 50;
const MOST_LOOKS = 50;
/** USER_HZ is 100 on every Linux that Node runs on. */
const TICK_MS = 10;

/**
 * Resolves when the servers have done what the last turn left them to do, and the disk has all they wrote. Else a turn would be
 * measured beside the other side's snapshot or compaction; or beside the kernel, which writes what was not synced half a minute later.
 */
export function untilAtRest(sides: readonly Side[]): Promise<void> {
  return untilProcessesRest(sides.flatMap((side) => side.servers().map(({ id }) => side.group.pid(id))));
}

export async function untilProcessesRest(pids: readonly number[]): Promise<void> {
  const usedMs = () =>
    pids.reduce((sum, pid) => sum + processorMs(readFileSync(`/proc/${pid}/stat`, 'utf8')), 0);
  for (let look = 0; look < MOST_LOOKS; look++) {
    const before = usedMs();
    await pause(LOOK_MS);
    if (usedMs() - before <= IDLE_MS) break;
  }
  await promisify(execFile)('sync');
}

/** Of all threads of a process, out of its line in proc_pid_stat(5). Its name, the second field, may hold anything. */
export function processorMs(stat: string): number {
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 13);
  return (Number(user) + Number(system)) * TICK_MS;
}
