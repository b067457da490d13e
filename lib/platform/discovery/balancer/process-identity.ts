import { readProcessFile } from '../../../base/tools/index.js';

/** Identifies a process. A pid can be reused, but a pid together with its start time cannot. */
export interface BalancerProcessId {
  readonly pid: number;
  readonly startTime: string;
}

/** Returns a process's identity, or null if the process has exited or there is no /proc. */
export function processIdentity(pid: number): BalancerProcessId | null {
  const stat = readProcessFile(pid, 'stat');
  // The fields after the program's name, which may have spaces: the state is the first, the start time the 20th.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const startTime = fields[19];
  return startTime === undefined || fields[0] === 'Z' ? null : { pid, startTime };
}

export function isProcessAlive({ pid, startTime }: BalancerProcessId): boolean {
  return processIdentity(pid)?.startTime === startTime;
}

export function argumentsOf(pid: number): string[] {
  return readProcessFile(pid, 'cmdline').split('\0');
}
