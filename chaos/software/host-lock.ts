import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';

/** Runs `work` while no other process does so with the same file. Where there is no `flock`, as on macOS, it just runs. */
export function exclusively<T>(lockFile: string, work: () => T): T {
  const fd = openSync(lockFile, 'a');
  try {
    // The lock belongs to the open file, so it outlasts the command.
    spawnSync('flock', ['3'], { stdio: ['ignore', 'ignore', 'inherit', fd] });
    return work();
  } finally {
    closeSync(fd);
  }
}
