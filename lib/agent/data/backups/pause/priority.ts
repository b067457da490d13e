import os from 'node:os';

/**
 * Raises this process's priority, if permitted, for work that frozen tasks wait for. Returns a function that restores
 * it.
 */
export function raisePriority(): () => void {
  const before = os.getPriority();
  try {
    os.setPriority(Math.min(before, os.constants.priority.PRIORITY_HIGH));
    return () => os.setPriority(before);
  } catch {
    return () => {};
  }
}
