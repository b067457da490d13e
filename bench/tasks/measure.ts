import { setTimeout as pause } from 'node:timers/promises';
import { percentile } from '../support/statistics.js';
import { startCounting, type Counts } from './counts.js';
import type { Load } from './loads.js';
import type { Measured } from './systems.js';

export interface Cost {
  readonly perSecond: number;
  /** Raft entries for each task. */
  readonly entries: number | undefined;
  /** For each task, added up over the processes that play one part. */
  readonly parts: Readonly<Record<string, Counts>>;
}

function perTask(counts: readonly Counts[], tasks: number): Counts {
  const sums: Record<string, number> = {};
  for (const [name, count] of counts.flatMap((one) => Object.entries(one)))
    sums[name] = (sums[name] ?? 0) + count / tasks;
  return sums as Counts;
}

/** Measures `work`, which runs that many tasks. The system's executors must be running. */
export async function costOf(
  system: Measured,
  tasks: number,
  traced: boolean,
  work: () => Promise<unknown>,
): Promise<Cost> {
  const parts = Object.entries({ ...system.processes(), scheduler: [process.pid] }).filter(
    ([, pids]) => pids.length > 0,
  );
  const stops = await Promise.all(
    parts.map(([, pids]) => Promise.all(pids.map((pid) => startCounting(pid, traced)))),
  );
  const firstIndex = await system.lastIndex();
  const startMs = performance.now();
  await work();
  const perSecond = (1000 * tasks) / (performance.now() - startMs);
  const counts = await Promise.all(stops.map((part) => Promise.all(part.map((stop) => stop()))));
  const lastIndex = await system.lastIndex();
  return {
    perSecond,
    entries: lastIndex === undefined ? undefined : (lastIndex - firstIndex!) / tasks,
    parts: Object.fromEntries(parts.map(([name], i) => [name, perTask(counts[i]!, tasks)])),
  };
}

/**
 * The median time of a task in a chain, in which each task is launched `pauseMs` after the one before it has finished.
 * The chain ends early after `limitMs`.
 */
export async function chainMs(
  load: Load,
  length: number,
  limitMs: number = Infinity,
  pauseMs: number = 0,
): Promise<number> {
  const timesMs: number[] = [];
  const endMs = performance.now() + limitMs;
  while (timesMs.length < length && performance.now() < endMs) {
    if (pauseMs > 0) await pause(pauseMs);
    const startMs = performance.now();
    await (load.runSingle?.() ?? load.run(1));
    timesMs.push(performance.now() - startMs);
  }
  return percentile(timesMs, 50);
}
