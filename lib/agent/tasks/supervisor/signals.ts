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
  // To kill(2), 0 means this process's own group and -1 every process, and 1 is init. None of them is a task.
  assert(Number.isInteger(pid) && pid > 1, () => `signal ${signal} to pid ${pid}: its record is damaged`);
  try {
    process.kill(target, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // EPERM means that the process became another user through a set-uid program. macOS also gives it for a zombie.
    if (code !== 'ESRCH' && code !== 'EPERM') throw error;
  }
}
