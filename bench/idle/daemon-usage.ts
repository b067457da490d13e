import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { round } from '../support/statistics.js';

export interface Usage {
  readonly name: string;
  readonly cpuPercent: number;
  readonly wakeUpsPerSecond: number;
  readonly residentMib: number;
  /** The rest of the resident memory is Node's own code, which all its processes on a host share. */
  readonly privateMib: number;
}

/** Of all threads so far. */
function scheduled(directory: string): { cpuMs: number; wakeUps: number } {
  const total = { cpuMs: 0, wakeUps: 0 };
  for (const thread of fs.readdirSync(`${directory}/task`)) {
    const read = (file: string): string => fs.readFileSync(`${directory}/task/${thread}/${file}`, 'utf8');
    total.cpuMs += Number.parseInt(read('schedstat'), 10) / 1e6;
    total.wakeUps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(read('status'))![1]);
  }
  return total;
}

/** `directory`: that of the process in /proc. */
export async function usageOf(name: string, directory: string, seconds: number): Promise<Usage> {
  const before = scheduled(directory);
  await pause(seconds * 1000);
  const after = scheduled(directory);
  const status = fs.readFileSync(`${directory}/status`, 'utf8');
  const mib = (key: string): number =>
    Math.round(Number(new RegExp(`^${key}:\\s+(\\d+)`, 'm').exec(status)![1]) / 1024);
  return {
    name,
    cpuPercent: round((after.cpuMs - before.cpuMs) / seconds / 10, 2),
    wakeUpsPerSecond: Math.round((after.wakeUps - before.wakeUps) / seconds),
    residentMib: mib('VmRSS'),
    privateMib: mib('RssAnon'),
  };
}
