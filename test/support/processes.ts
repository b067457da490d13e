import { execFileSync } from 'node:child_process';

/** Returns whether a process with this pid exists and has not ended. */
export function isAlive(pid: number): boolean {
  try {
    const state = execFileSync('ps', ['-o', 'stat=', '-p', String(pid)], { encoding: 'utf8' }).trim();
    return state !== '' && !state.startsWith('Z');
  } catch {
    return false;
  }
}

/** Returns the processes whose command line contains `text`, except this process. */
export function processesMentioning(text: string): { pid: number; command: string }[] {
  const lines = execFileSync('ps', ['-eo', 'pid=,args='], { encoding: 'utf8' }).split('\n');
  return lines.flatMap((line) => {
    const match = /^\s*(\d+)\s+(.*)$/.exec(line);
    if (match === null || !match[2]!.includes(text) || match[2]!.startsWith('ps ')) return [];
    const pid = Number(match[1]);
    return pid === process.pid ? [] : [{ pid, command: match[2]! }];
  });
}
