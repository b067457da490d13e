import { spawnSync } from 'node:child_process';
import { openSync } from 'node:fs';

/**
 * Locks a directory in /tmp, so that systemd does not delete its old files; see tmpfiles.d(5). The BSD lock lasts while
 * any process has the returned descriptor. A host without `flock` has no systemd either.
 */
export function lockAgainstAgeing(directory: string): number {
  const fd = openSync(directory, 'r');
  spawnSync('flock', ['--shared', '--wait', '10', '3'], { stdio: ['ignore', 'ignore', 'ignore', fd] });
  return fd;
}
