// Limits a process to a part of one core. A cgroup would do that too, but a master may not create one.
import type { ChildProcess } from 'node:child_process';

/** A short command, such as a listing that a user waits for, ends before the first pause. */
const UNPACED_MS = 2_000;
const PERIOD_MS = 100;

/**
 * Stops and continues `child`, so that it runs for only `share` of each period. Returns a function that ends the pacing
 * and leaves the process running.
 */
export function paceProcess(child: ChildProcess, share: number): () => void {
  let timer = setTimeout(pause, UNPACED_MS);
  function pause(): void {
    child.kill('SIGSTOP');
    timer = setTimeout(resume, (1 - share) * PERIOD_MS);
  }
  function resume(): void {
    child.kill('SIGCONT');
    timer = setTimeout(pause, share * PERIOD_MS);
  }
  return () => {
    clearTimeout(timer);
    child.kill('SIGCONT');
  };
}
