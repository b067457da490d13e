import { assert } from '../../../base/primitives/index.js';

/** Sends a signal; a process that is gone is no error. */
export function killProcess(pid: number, signal: NodeJS.Signals | number): void {
  send(pid, pid, signal);
}

/** Signals every process of the group that `leader` leads. */
export function killGroup(leader: number, signal: NodeJS.Signals | number): void {
  send(leader, -leader, signal);
}

/** Whether the group that `leader` led has members, even if they are only zombies. */
export function groupExists(leader: number): boolean {
  try {
    process.kill(-leader, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function send(pid: number, target: number, signal: NodeJS.Signals | number): void {
  // kill(2) takes 0 for this very group, -1 for every process there is, and 1 is init.
  assert(Number.isInteger(pid) && pid > 1, () => `signal ${signal} to pid ${pid}: its record is damaged`);
  try {
    process.kill(target, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // EPERM means that the process became another user through a set-uid program. macOS also gives it for a zombie.
    if (code !== 'ESRCH' && code !== 'EPERM') throw error;
  }
}
