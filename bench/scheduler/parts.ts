import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Scheduler } from '../../lib/client/index.js';
import { Program } from '../../test/support/program.js';
import type { Masters } from '../cluster/masters.js';
import { meterCpu, type CpuTime } from '../coordination/cpu.js';
import { percentile, round } from '../support/statistics.js';
import { runBare, runScheduled } from './load.js';

const REPLICA = fileURLToPath(new URL('replica-main.js', import.meta.url));
/** The default of `sessionTimeoutMs`. */
const SESSION_MS = 10_000;

export interface Settings {
  readonly rounds: number;
  readonly tasks: number;
  readonly stored: number;
}

export interface Cost extends CpuTime {
  readonly perSecond: number;
}

export const addressesOf = (masters: Masters): string[] => masters.all.map(({ grpc }) => grpc);

function startReplica(masters: Masters, name: string, stored: number): Program {
  const env = { TEPUI_MASTERS: addressesOf(masters).join(',') };
  return new Program(process.execPath, [REPLICA, name, String(stored), String(SESSION_MS)], { env });
}

export async function costOf(masters: Masters, tasks: number, work: () => Promise<unknown>): Promise<Cost> {
  const cpu = meterCpu(masters.all.map(({ process }) => process.pid!));
  const startMs = performance.now();
  await work();
  return { perSecond: (1000 * tasks) / (performance.now() - startMs), ...cpu(tasks) };
}

export function costText({ perSecond, serversMs, clientsMs }: Cost): string {
  return `${Math.round(perSecond)} tasks a second; CPU time for each: ${round(serversMs, 3)} ms in the masters, ${round(clientsMs, 3)} ms in the program`;
}

export function spreadText(values: readonly number[], digits: number): string {
  const [median, least, most] = [percentile(values, 50), Math.min(...values), Math.max(...values)];
  return `median ${round(median, digits)} (${round(least, digits)} to ${round(most, digits)})`;
}

/** The time from a signal to the active replica until the standby has the result of a new task. */
export async function* measureTakeover(masters: Masters, { rounds }: Settings): AsyncGenerator<string> {
  let active = startReplica(masters, 'takeover', 0);
  await active.next('ran');
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    const timesMs: number[] = [];
    for (let i = 0; i < rounds; i++) {
      const standby = startReplica(masters, 'takeover', 0);
      await standby.next('standby');
      // A freeze can come at any time between two of the session's heartbeats.
      if (signal === 'SIGSTOP') await delay((i * SESSION_MS) / 3 / rounds);
      const startMs = performance.now();
      active.child.kill(signal);
      await standby.next('ran');
      timesMs.push(performance.now() - startMs);
      await active.kill();
      active = standby;
    }
    yield `ms from ${signal} until the standby has run a task: ${spreadText(timesMs, 0)}`;
  }
  await active.kill();
}

/** Both clients take turns, and each turn includes the subscription. The first round only warms up. */
export async function* measureRate(masters: Masters, { rounds, tasks }: Settings): AsyncGenerator<string> {
  const addresses = addressesOf(masters);
  const ratios: number[] = [];
  for (let i = 0; i <= rounds; i++) {
    let end!: () => Promise<unknown>;
    const bare = await costOf(masters, tasks, async () => {
      const framework = await runBare(addresses, tasks);
      end = () => framework.teardown();
    });
    await end();
    const scheduled = await costOf(masters, tasks, async () => {
      const scheduler = await Scheduler.start({ addresses, name: `rate-${i}` });
      await runScheduled(scheduler, 0, tasks);
      end = () => scheduler.finish();
    });
    await end();
    if (i === 0) continue;
    ratios.push(scheduled.perSecond / bare.perSecond);
    yield `Framework: ${costText(bare)}\nScheduler: ${costText(scheduled)}`;
  }
  yield `Scheduler's rate divided by Framework's: ${spreadText(ratios, 2)}`;
}

export async function storeResults(addresses: readonly string[], name: string, count: number): Promise<void> {
  const scheduler = await Scheduler.start({ addresses, name });
  await runScheduled(scheduler, 0, count);
  await scheduler.close();
}

/** Compares a task's cost before, with and after many stored results, and times new processes that resume with them. */
export async function* measureGrowth(
  masters: Masters,
  { rounds, tasks, stored }: Settings,
): AsyncGenerator<string> {
  const addresses = addressesOf(masters);
  async function costIn(name: string, first: number): Promise<string> {
    const scheduler = await Scheduler.start({ addresses, name });
    const cost = await costOf(masters, tasks, () => runScheduled(scheduler, first, tasks));
    await scheduler.close();
    return costText(cost);
  }
  await costIn('warm-up', 0);
  yield `before any results are stored: ${await costIn('before', 0)}`;
  await storeResults(addresses, 'full', stored);
  for (let i = 0; i < rounds; i++) {
    for (const replayed of [0, stored]) {
      const startMs = performance.now();
      const replica = startReplica(masters, 'full', replayed);
      const [cpuMs, memoryMb] = (await replica.next('ran')).split(' ').map((one) => Math.round(Number(one)));
      yield `a new process reads ${replayed} of ${stored} results and runs a task in ${Math.round(performance.now() - startMs)} ms, with ${cpuMs} ms of CPU time and ${memoryMb} MB`;
      await replica.kill();
    }
  }
  for (let i = 0; i < rounds; i++) {
    yield `a new scheduler: ${await costIn(`new-${i}`, 0)}`;
    yield `one with ${stored + i * tasks} results: ${await costIn('full', stored + i * tasks)}`;
  }
}
