import fs from 'node:fs';
import type { DaemonHost } from '../../chaos/hosts/server.js';

/** USER_HZ is 100 on every architecture that Node runs on. */
const TICK_MS = 10;
export const CONTAINERS = 'containers';

/** By the command line. Any other process goes by the name of its program. */
const NAMES: readonly (readonly [RegExp, string])[] = [
  [/^\/bin\/httpd /, CONTAINERS],
  [/^\S*node .*tepui master /, 'master'],
  [/^\S*node .*tepui agent /, 'agent'],
  [/^\S*node .*tepui lb /, 'tepui lb'],
  [/^\S*node .*resolver/, 'resolver'],
  [/^\S*node .*guard/, 'lease guard'],
  [/^\S*node .*(holder\/(holder-)?main|supervisor(\/main)?)\.js/, 'supervisor'],
];

export interface HostProcess {
  /** In the host's own namespace. */
  readonly pid: number;
  readonly parent: number;
  /** Its directory in the host's /proc. */
  readonly directory: string;
  readonly name: string;
  readonly ownCpuMs: number;
  /** Of the descendants that have exited, in whichever cgroup they ran. */
  readonly reapedCpuMs: number;
  /** Resident anonymous and shared memory. */
  readonly memoryBytes: number;
}

function readProcess(directory: string): HostProcess {
  const read = (file: string): string => fs.readFileSync(`${directory}/${file}`, 'utf8');
  const [, pid, program, rest] = /^(\d+) \((.*)\) (.*)/s.exec(read('stat'))!;
  const fields = rest!.split(' ');
  /** Numbered as in proc(5). */
  const field = (number: number): number => Number(fields[number - 3]);
  const command = read('cmdline').replaceAll('\0', ' ');
  const sizes = [...read('status').matchAll(/^Rss(?:Anon|Shmem):\s+(\d+)/gm)];
  return {
    pid: Number(pid),
    parent: field(4),
    directory,
    name: NAMES.find(([pattern]) => pattern.test(command))?.[1] ?? program!,
    ownCpuMs: (field(14) + field(15)) * TICK_MS,
    reapedCpuMs: (field(16) + field(17)) * TICK_MS,
    memoryBytes: sizes.reduce((sum, [, kib]) => sum + Number(kib) * 1024, 0),
  };
}

/** All processes of a host by their pid, with those in its containers. */
export function processesOn(host: DaemonHost): Map<number, HostProcess> {
  const proc = `/proc/${host.initPid}/root/proc`;
  const processes = new Map<number, HostProcess>();
  for (const pid of fs.readdirSync(proc).filter((name) => /^\d+$/.test(name))) {
    try {
      processes.set(Number(pid), readProcess(`${proc}/${pid}`));
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
  return processes;
}
