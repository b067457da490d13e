// Measures what long queues, many schedulers and many results cost the masters, and their other users.
import { Scheduler } from '../../lib/client/index.js';
import type { Masters } from '../cluster/masters.js';
import { runScheduled, specOf } from './load.js';
import { addressesOf, costOf, costText, spreadText, storeResults, type Settings } from './parts.js';

const PROBES = 50;
const SCHEDULERS = 1_000;
/** More than any agent has, so that the task waits for ever. */
const HUGE_CPUS = 100;

const connect = (masters: Masters, name: string, maxRunning?: number): Promise<Scheduler> =>
  Scheduler.connect({
    addresses: addressesOf(masters),
    name,
    onNotice: () => {},
    ...(maxRunning && { maxRunning }),
  });

/** Submits tasks that each have their own priority and time limit. */
async function submitDistinct(scheduler: Scheduler, count: number, cpus: number): Promise<void> {
  const submit = (_: unknown, i: number): Promise<string> =>
    scheduler.submit({ ...specOf(i), cpus, priority: (i * 7919) % count, timeoutMs: 3_600_000 + i });
  await Promise.all(Array.from({ length: count }, submit));
}

/** Times single tasks of one scheduler, while other schedulers are empty, have a long queue, or are many. */
export async function* measureCrowd(masters: Masters, { stored }: Settings): AsyncGenerator<string> {
  const probe = await connect(masters, 'probe');
  const { term } = await masters.status();
  let next = 0;
  async function timeProbes(when: string): Promise<string> {
    const timesMs: number[] = [];
    for (let i = 0; i < PROBES; i++) {
      const startMs = performance.now();
      await probe.run(specOf(next++));
      timesMs.push(performance.now() - startMs);
    }
    return `ms for another scheduler's task, ${when}: ${spreadText(timesMs, 1)}`;
  }
  await runScheduled(probe, PROBES * 10, 2_000);
  yield await timeProbes('alone');
  const long = await connect(masters, 'long');
  await submitDistinct(long, stored, HUGE_CPUS);
  yield await timeProbes(`while ${stored} tasks fit on no agent`);
  const busy = await connect(masters, 'busy', 1);
  await submitDistinct(busy, stored, 0.1);
  yield await timeProbes(`while ${stored} more run one at a time`);
  await Promise.all([long.remove(), busy.remove()]);
  for (let i = 0; i < SCHEDULERS; i++) {
    const one = await connect(masters, `many-${i}`);
    await submitDistinct(one, 10, HUGE_CPUS);
    await one.close();
  }
  yield await timeProbes(`while ${SCHEDULERS} schedulers have waiting tasks`);
  await probe.close();
  yield `elections meanwhile: ${(await masters.status()).term - term}`;
}

/** Compares a task's cost in a queue of 2,000 and one of 20,000. The first round only warms up. */
export async function* measureWaiting(masters: Masters, { rounds }: Settings): AsyncGenerator<string> {
  for (let i = 0; i <= rounds; i++) {
    for (const count of [2_000, 20_000]) {
      const scheduler = await connect(masters, `waiting-${count}-${i}`, 100);
      const cost = await costOf(masters, count, async () => {
        await submitDistinct(scheduler, count, 0.1);
        await scheduler.finish();
      });
      if (i > 0) yield `in a queue of ${count}: ${costText(cost)}`;
    }
  }
}

/** Kills the leader, so it must be the last part. It reuses the results of the part growth. */
export async function* measureLeader(masters: Masters, { stored }: Settings): AsyncGenerator<string> {
  await storeResults(addressesOf(masters), 'full', stored);
  const scheduler = await connect(masters, 'full');
  const { leader } = await masters.status();
  const startMs = performance.now();
  masters.all.find(({ id }) => id === leader)!.process.kill('SIGKILL');
  await scheduler.run(specOf('after'));
  yield `ms from a SIGKILL of the leader until a scheduler with ${stored} results has run a task: ${Math.round(performance.now() - startMs)}`;
  await scheduler.close();
}
