/** How `submit` and `tasks` connect to a scheduler, and wait for a task's result. */
import { TepuiError } from '../../../base/primitives/index.js';
import { Scheduler, type SchedulerConnectOptions } from '../../../client/index.js';
import { untilInterrupted } from '../commands/with-operator.js';
import type { Context } from '../context.js';
import { printable } from '../table.js';

type Options = Pick<SchedulerConnectOptions, 'name' | 'principal' | 'roles' | 'gpus'>;

export function note({ json, io }: Context, text: string): void {
  if (!json) io.err(`tepui: ${printable(text)}\n`);
}

/** Runs `action` with a Scheduler that prints only outages, skipped files and notices about `taskId`. Ctrl-C closes that Scheduler. */
export function withScheduler(
  context: Context,
  options: Options,
  taskId: string,
  action: (scheduler: Scheduler, signal: AbortSignal) => Promise<number>,
): Promise<number> {
  return untilInterrupted(context, async (signal) => {
    const scheduler = await Scheduler.connect(
      {
        ...context.connection,
        ...options,
        signal,
        onNotice: ({ kind, id, message }) => {
          if (kind === 'trouble' || kind === 'skipped' || id === taskId) note(context, message);
        },
        onProgress: () => {},
      },
      context.io.ports(context.connection),
    );
    signal.addEventListener('abort', () => void scheduler.close());
    try {
      return await action(scheduler, signal);
    } finally {
      await scheduler.close();
    }
  });
}

/** Resolves once the task has succeeded or failed. */
export async function untilEnded(context: Context, scheduler: Scheduler, id: string): Promise<void> {
  note(context, `waiting for the task ${id}`);
  await scheduler.result(id).catch((error: unknown) => {
    if (!(error instanceof TepuiError && error.code === 'TASK_FAILED')) throw error;
  });
}
