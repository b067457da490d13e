import { readFileSync } from 'node:fs';

const TICKS_PER_SECOND = 100;

/** Seconds of user and system time. Linux only. */
export function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** The processor time that some processes have used since the meter was made. */
export class CpuMeter {
  private readonly before: ReadonlyMap<number, number>;

  constructor(pids: readonly number[]) {
    this.before = new Map(pids.map((pid) => [pid, cpuSeconds(pid)]));
  }

  read(): ReadonlyMap<number, number> {
    return new Map([...this.before].map(([pid, seconds]) => [pid, cpuSeconds(pid) - seconds]));
  }
}
