// What a process does for its work, read from the kernel, so that any release and Mesos can be measured. Linux only.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';

/** The tracepoints that `perf` adds up for each count. */
const TRACEPOINTS = {
  syncs: ['syscalls:sys_enter_fdatasync', 'syscalls:sys_enter_fsync'],
  messages: ['sock:sock_send_length'],
  systemCalls: ['raw_syscalls:sys_enter'],
} as const;
const EVENTS = Object.values(TRACEPOINTS).flat().join(',');
const MS_PER_TICK = 10;

/** The counts from tracepoints are absent where `perf` cannot read them. */
export type Counts = {
  /** Includes the children that have ended. */
  readonly cpuMs: number;
  readonly readsAndWrites: number;
} & { readonly [name in keyof typeof TRACEPOINTS]?: number };

export function canTrace(): boolean {
  return spawnSync('perf', ['stat', '-e', EVENTS, 'true']).status === 0;
}

export function statFields(pid: number | string): string[] {
  return readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
}

function totalsOf(pid: number): Counts {
  const ticks = statFields(pid).slice(11, 15);
  const [, reads, writes] = /syscr: (\d+)\nsyscw: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))!;
  return {
    cpuMs: MS_PER_TICK * ticks.reduce((sum, text) => sum + Number(text), 0),
    readsAndWrites: Number(reads) + Number(writes),
  };
}

/** `perf` counts for as long as its command runs, and that command says when it has started. */
async function trace(pid: number): Promise<() => Promise<Partial<Counts>>> {
  const command = ['sh', '-c', 'echo; exec cat'];
  const perf = spawn('perf', ['stat', '-x,', '-e', EVENTS, '-p', String(pid), '--', ...command]);
  let output = '';
  perf.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const closed = once(perf, 'close');
  await Promise.race([once(perf.stdout, 'data'), closed]);
  const countOf = (event: string): number =>
    Number(new RegExp(`^(\\d+),,${event},`, 'm').exec(output)?.[1] ?? 0);
  return async () => {
    perf.stdin.end();
    const [code] = (await closed) as [number | null];
    if (code !== 0) throw new Error(`perf failed: ${output}`);
    return Object.fromEntries(
      Object.entries(TRACEPOINTS).map(([name, events]) => [
        name,
        events.reduce((n, one) => n + countOf(one), 0),
      ]),
    );
  };
}

/** Returns a function that stops counting, and gives the counts since this call. */
export async function startCounting(pid: number, traced: boolean): Promise<() => Promise<Counts>> {
  const stopTrace = traced ? await trace(pid) : undefined;
  const before = totalsOf(pid);
  return async () => {
    const { cpuMs, readsAndWrites } = totalsOf(pid);
    const counts = { cpuMs: cpuMs - before.cpuMs, readsAndWrites: readsAndWrites - before.readsAndWrites };
    return { ...counts, ...(await stopTrace?.()) };
  };
}
