// Decides whether `restic unlock` may run. That command is unsafe on a live lock: it probes the lock's process with
// SIGHUP, which ends an unrelated process that has reused the pid, and it takes another user's process for dead.
import { hostname } from 'node:os';
import { processExists } from '../../base/tools/index.js';

/** The age at which restic treats a lock as stale without probing its process. It renews its locks every five minutes. */
export const LOCK_EXPIRY_MS: number = 30 * 60_000;

const HOLDER =
  /already locked (?:exclusively )?by PID (\d+) on (\S*) by [^]*?\((?:(\d+)h)?(?:(\d+)m)?[\d.]+\S*s ago\)/;

/** Returns whether restic's output names a lock that has expired, or whose process on this host is gone. */
export function namesDeadLock(stderr: string): boolean {
  const [, pid, host, hours = 0, minutes = 0] = HOLDER.exec(stderr) ?? [];
  if (pid === undefined) return false;
  if ((60 * Number(hours) + Number(minutes)) * 60_000 >= LOCK_EXPIRY_MS) return true;
  return host === hostname() && !processExists(Number(pid));
}
