import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError, type ErrorCode } from '../../base/primitives/index.js';
import { Scheduler } from '../../client/index.js';
import { withOperator } from './commands/with-operator.js';
import type { Context } from './context.js';
import { EXIT } from './exit.js';
import { printable } from './table.js';

const NAME = 'sample';
const LONG_TASKS = 4;
const LONG_COMMAND = 'while :; do echo "$(date +%T) $TEPUI_TASK_ID is alive"; sleep 1; done';
const SHORT_COMMAND = 'sleep 2';
const DEMAND = { cpus: 0.1, memMb: 32 };
/** The time between two short tasks. */
const PERIOD_MS = 1000;
/** The most short tasks that may be under way at once, so that a full cluster is not flooded. */
const MOST_SHORT = 10;
/** About three hours of work. The masters keep a record of each task, so the sample then removes itself and starts afresh. */
const MAX_TASKS = 10_000;

/** After these errors the sample starts again: it was removed or deposed, or the masters are not ready for it yet. */
const PASSING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'FRAMEWORK_REMOVED',
  'FENCED',
  'RESTORED',
  'UNSUPPORTED',
  'UNREACHABLE',
  'NO_LEADER',
  'OVERLOADED',
  'OUTCOME_UNKNOWN',
]);

/**
 * One replica of the scheduler that `tepui dev` shows: long tasks that write a line per second, and a short one every
 * second. A replica that takes over joins the long tasks, and goes on with the next short one.
 */
export class SampleScheduler {
  private readonly context: Context;
  private readonly maxTasks: number;
  private readonly interrupted: AbortController = new AbortController();

  constructor(context: Context, maxTasks: number = MAX_TASKS) {
    this.context = context;
    this.maxTasks = maxTasks;
  }

  /** Runs until it is interrupted. Its tasks go on. */
  async start(): Promise<number> {
    const { signal } = this.interrupted;
    const forget = this.context.io.onInterrupt(() => this.interrupted.abort());
    try {
      for (;;) {
        await this.serve().catch((error: unknown) => this.recover(error));
        await delay(PERIOD_MS, undefined, { signal });
      }
    } catch (error) {
      if (signal.aborted) return EXIT.interrupted;
      throw error;
    } finally {
      forget();
    }
  }

  /** Waits until this replica is the active one, and runs tasks until the scheduler has `maxTasks` of them. */
  private async serve(): Promise<void> {
    const { connection, io } = this.context;
    const scheduler = await Scheduler.start(
      {
        ...connection,
        name: NAME,
        signal: this.interrupted.signal,
        onNotice: ({ kind, message }) => this.report(kind, message),
      },
      io.ports(connection),
    );
    const failed = new AbortController();
    const signal = AbortSignal.any([this.interrupted.signal, failed.signal]);
    const fail = (error: unknown): void => failed.abort(error);
    try {
      this.report('started', `${scheduler.counts.succeeded} tasks have succeeded so far`);
      for (let number = 0; number < LONG_TASKS; number++) keepRunning(scheduler, number, signal).catch(fail);
      void scheduler.whenEnded().then(fail);
      for (let number = await nextShortNumber(scheduler); taskCount(scheduler) < this.maxTasks; number++) {
        await scheduler.submit({ id: `short-${number}`, command: SHORT_COMMAND, ...DEMAND });
        await awaitTurn(scheduler, signal);
      }
      this.report(
        'reset',
        `the sample has run ${this.maxTasks} tasks, so it deletes their records and starts afresh`,
      );
      await scheduler.remove();
    } catch (error) {
      throw failed.signal.aborted ? failed.signal.reason : error;
    } finally {
      failed.abort();
      await scheduler.close();
    }
  }

  private async recover(error: unknown): Promise<void> {
    if (!(error instanceof TepuiError) || !(PASSING.has(error.code) || error.code === 'NODE_EXISTS'))
      throw error;
    this.report('ended', error.message);
    if (error.code !== 'NODE_EXISTS') return;
    // The cluster ran the sample without credentials, before it was started with --secure. Another replica may be faster.
    await withOperator(this.context, async (operator) => {
      const former = (await operator.schedulers({ name: NAME })).items.find(
        ({ principal }) => principal === '',
      );
      if (former !== undefined) await operator.removeScheduler(NAME, former);
    });
  }

  private report(event: string, message: string): void {
    this.context.print({ event, message }, () => `${event}  ${printable(message)}\n`);
  }
}

/** Runs one long task, and another under a new id whenever it ends. */
async function keepRunning(scheduler: Scheduler, number: number, signal: AbortSignal): Promise<never> {
  for (let generation = 0; ; generation++) {
    const known = taskCount(scheduler);
    await scheduler
      .run({ id: `long-${number}.${generation}`, command: LONG_COMMAND, ...DEMAND })
      .catch((error: unknown) => {
        if (!(error instanceof TepuiError && error.code === 'TASK_FAILED')) throw error;
      });
    // A task that fails at once must not be repeated in a tight loop. A stored result adds no task, and needs no pause.
    if (taskCount(scheduler) > known) await delay(PERIOD_MS, undefined, { signal });
  }
}

async function nextShortNumber(scheduler: Scheduler): Promise<number> {
  let count = 0;
  for await (const { id } of scheduler.tasks()) count += Number(id.startsWith('short-'));
  return count;
}

/** Waits for a period, and then for as long as too many short tasks are under way. */
async function awaitTurn(scheduler: Scheduler, signal: AbortSignal): Promise<void> {
  do await delay(PERIOD_MS, undefined, { signal });
  while (scheduler.counts.waiting + scheduler.counts.running >= LONG_TASKS + MOST_SHORT);
}

function taskCount({ counts: { waiting, running, succeeded, failed } }: Scheduler): number {
  return waiting + running + succeeded + failed;
}
