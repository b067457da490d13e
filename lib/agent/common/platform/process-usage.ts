import fs from 'node:fs';
import { orElse } from '../../../base/primitives/index.js';
import { runToolSync } from '../../../base/tools/index.js';
import { libc } from './libc.js';
import type { Kinship } from './types.js';

export interface ProcessUsage extends Kinship {
  /** The CPU time in user mode. On Linux it includes the children that the process has reaped. */
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly rssBytes: number;
  readonly threads: number;
}

const TICKS_PER_SECOND = 100;

/** Returns the usage of every process on the host. */
export function processUsage(): ProcessUsage[] {
  return process.platform === 'linux' ? fromProc() : fromPs();
}

/** The leader's process group and all its descendants. */
export function familyOf(processes: readonly ProcessUsage[], leader: number): Set<ProcessUsage> {
  const family = new Set(processes.filter(({ group }) => group === leader));
  for (const { pid } of family) for (const one of processes) if (one.parent === pid) family.add(one);
  return family;
}

/** Linux only. The resident memory of a process without mapped files and shared memory; 0 if the process is gone. */
export function anonymousBytes(pid: number): number {
  const [, resident = 0, shared = 0] = statOf(String(pid), 'statm')?.split(' ').map(Number) ?? [];
  return (resident - shared) * libc('getpagesize');
}

function fromProc(): ProcessUsage[] {
  const pageBytes = libc('getpagesize');
  return fs.readdirSync('/proc').flatMap((name) => {
    const text = /^\d+$/.test(name) ? statOf(name) : undefined;
    if (text === undefined) return [];
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    // Numbered as in proc_pid_stat(5).
    const field = (n: number): number => Number(fields[n - 3]);
    return {
      pid: Number(name),
      parent: field(4),
      group: field(5),
      userSeconds: (field(14) + field(16)) / TICKS_PER_SECOND,
      systemSeconds: (field(15) + field(17)) / TICKS_PER_SECOND,
      threads: field(20),
      rssBytes: field(24) * pageBytes,
    };
  });
}

function statOf(pid: string, file: string = 'stat'): string | undefined {
  return orElse(undefined, () => fs.readFileSync(`/proc/${pid}/${file}`, 'utf8'));
}

/** Reads the usage from `ps`, which gives one CPU time, as [hours:]minutes:seconds, and no thread count. */
function fromPs(): ProcessUsage[] {
  const text = runToolSync('/bin/ps', ['-axo', 'pid=,ppid=,pgid=,rss=,time='], { cleanEnv: true });
  return text
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .map(([pid, parent, group, rssKb, time = '0']) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      userSeconds: time.split(':').reduce((seconds, part) => 60 * seconds + Number(part), 0),
      systemSeconds: 0,
      threads: 1,
      rssBytes: 1024 * Number(rssKb),
    }));
}
