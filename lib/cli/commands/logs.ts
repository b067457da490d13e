import type { Command } from 'commander';
import { TepuiError } from '../../base/index.js';
import type { LogEvent, MergeOptions, Operator } from '../../client/index.js';
import { addClientFlags, wholeNumber, type Context, type Run } from '../context.js';
import { pastTimeFlag } from '../durations.js';
import { EXIT } from '../exit.js';
import { FRAMEWORK_FLAG } from '../find-task.js';
import { LogPrinter } from '../logs/printer.js';
import { findLogTarget, sourceOf } from '../logs/target.js';
import { printable } from '../table.js';
import { copyLogs, patienceMs, type LogsFlags } from './files.js';
import { untilInterrupted, withOperator } from './with-operator.js';

interface MergeFlags extends LogsFlags {
  readonly access?: boolean;
  readonly stdout?: boolean;
  readonly since?: string;
  readonly previous?: boolean;
  readonly prefix?: boolean;
  readonly timestamps?: boolean;
}

export function addLogs(program: Command, run: Run): void {
  addClientFlags(program.command('logs').description('Print the output of a service, job, group or task'))
    .argument('<name>', 'a service or job, a group such as shop/, or the id or name of a task')
    .option(...FRAMEWORK_FLAG)
    .option('-f, --follow', 'keep printing, also after restarts and replacements')
    .option('-n, --tail <lines>', 'start this many lines before the end of each stream')
    .option('--since <time>', 'only what was written in the last 10m, or since 2030-01-31T12:00:00Z')
    .option('-p, --previous', 'the output of the process or instance that failed last')
    .option('--access', 'print the requests to the routes of a service or group, from all load balancers')
    .option('--stdout', 'print only stdout')
    .option('--stderr', 'print only stderr')
    .option('--prefix', 'merge both streams and begin each line with its task, even if there is only one')
    .option('--timestamps', 'begin each line with the time at which it was written')
    .action((name: string, flags: MergeFlags) => run(flags, (context) => logs(context, name)));
}

function logs(context: Context<MergeFlags>, name: string): Promise<number> {
  const { flags } = context;
  const options = mergeOptions(flags);
  if (flags.access === true) return accessLog(context, name, options);
  const needsLines =
    [flags.since, flags.previous, flags.prefix, flags.timestamps].some((one) => one !== undefined) ||
    (flags.stdout === true && flags.stderr === true);
  return withOperator(context, (operator) =>
    untilInterrupted(context, async (signal) => {
      const target = await findLogTarget(operator, name, flags);
      if (target.kind === 'workload')
        return print(context, name, operator.logs.of(name, { ...options, signal }), () =>
          lastFailure(operator, name),
        );
      const tasks = target.kind === 'tasks' ? target.tasks : [target.task];
      if (target.kind === 'tasks' || needsLines)
        return print(
          context,
          tasks[0]!.name,
          operator.logs.ofTasks(tasks.map(sourceOf), { ...options, signal }),
        );
      await copyLogs(
        context,
        operator.taskFiles(target.task.frameworkId, target.task.id, patienceMs(context)),
      );
      // A task that could not start has written nothing.
      const { state, message } = target.task;
      if (['TASK_FAILED', 'TASK_ERROR'].includes(state) && message !== '' && !context.json)
        context.io.err(`tepui: the task failed: ${printable(message)}\n`);
      return EXIT.done;
    }),
  );
}

async function accessLog(context: Context<MergeFlags>, name: string, options: MergeOptions): Promise<number> {
  const other = (['previous', 'stdout', 'stderr', 'framework'] as const).find(
    (flag) => context.flags[flag] !== undefined,
  );
  if (other !== undefined)
    throw new TepuiError(
      'USAGE',
      `--${other} selects the output of tasks, so it cannot be combined with --access`,
    );
  const { printAccessLog } = await import('../logs/access.js');
  return withOperator(context, (operator) =>
    untilInterrupted(context, (signal) => printAccessLog(context, operator, name, { ...options, signal })),
  );
}

async function print(
  context: Context<MergeFlags>,
  name: string,
  events: AsyncIterable<LogEvent>,
  failure?: () => Promise<string | undefined>,
): Promise<number> {
  const printer = new LogPrinter(context.io, name, context.flags);
  try {
    for await (const event of events) await printer.print(event);
  } finally {
    printer.flush();
  }
  return printer.finish(printer.hasPrinted || context.flags.follow === true ? undefined : await failure?.());
}

async function lastFailure({ services, jobs }: Operator, name: string): Promise<string | undefined> {
  const found = await Promise.any([services.get(name), jobs.get(name)]).catch(() => undefined);
  return found?.lastFailure?.message;
}

function mergeOptions({
  follow = false,
  previous = false,
  stdout = false,
  stderr = false,
  tail,
  since,
}: MergeFlags): MergeOptions {
  if (follow && previous)
    throw new TepuiError(
      'USAGE',
      '--previous prints output that has ended, so it cannot be combined with --follow',
    );
  return {
    follow,
    previous,
    ...(stdout === stderr ? {} : { streams: [stdout ? 'stdout' : 'stderr'] }),
    ...(tail === undefined ? {} : { tailLines: wholeNumber('--tail', tail, 0) }),
    ...(since === undefined ? {} : { sinceMs: pastTimeFlag('--since', since) }),
  };
}
