/** `tepui schedulers tasks`, `logs` and `download`, which read a scheduler's own records. */
import { lstatSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { TepuiError, formatSize, shellWord } from '../../../base/primitives/index.js';
import type {
  Operator,
  ScheduledTaskPage,
  ListedTaskState,
  ScheduledTaskRecord,
} from '../../../client/index.js';
import { FileClient } from '../../../client/internal/index.js';
import { addLogFlags, printLogs, type LogsFlags } from '../commands/files.js';
import { untilInterrupted, usingOperator } from '../commands/with-operator.js';
import {
  addClientFlags,
  addListingFlags,
  wholeNumber,
  type CommandRunner,
  type Context,
} from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { asAction } from '../verb.js';
import { addSchedulerVerb, requireScheduler, type SchedulerFlags } from './find.js';
import { taskDetails, taskJson, taskTable } from './task-text.js';
import { untilEnded, withScheduler } from './wait.js';

const STATES: Readonly<Record<ListedTaskState, string>> = {
  waiting: 'wait for their first attempt or a retry',
  running: 'run',
  uncommitted: "have ended, and wait for a replica's withResult",
  succeeded: 'have succeeded',
  failed: 'have failed, or were cancelled',
  expired: 'have outlived taskRetentionMs',
};
const PAGE = 1000;

interface TasksFlags extends SchedulerFlags, Partial<Record<ListedTaskState, boolean>> {
  readonly limit?: string;
  readonly after?: string;
  readonly value?: boolean;
  readonly wait?: boolean;
}

interface DownloadFlags extends SchedulerFlags {
  readonly to: string;
  readonly replace?: boolean;
}

export function addTaskReaders(noun: Command, run: CommandRunner): void {
  const tasks = addSchedulerVerb(noun, 'tasks', "List a scheduler's tasks by id, or show one of them");
  tasks.argument('[id]', 'show this task, with its value, its outputs and the end of its stderr');
  for (const [state, meaning] of Object.entries(STATES))
    tasks.option(`--${state}`, `list the tasks that ${meaning}`);
  addListingFlags(tasks)
    .option('--limit <count>', `list at most this many (default: ${PAGE})`)
    .option('--after <id>', 'list only the ids after this one')
    .option('--value', 'with an id: print only the bytes that the task wrote to $TEPUI_RESULT')
    .option('--wait', 'with an id: first wait for its result; exits with 1 if the task fails')
    .action(asAction(run, usingOperator(listOrShow)));
  addClientFlags(addLogFlags(addSchedulerVerb(noun, 'logs', "Print the output of a task's latest attempt")))
    .argument('<id>', "the task's id")
    .action(asAction(run, logs));
  addClientFlags(addSchedulerVerb(noun, 'download', 'Download the outputs of a task that has succeeded'))
    .argument('<id>', "the task's id")
    .argument('[output...]', 'the paths of the outputs (default: all)')
    .option('--to <directory>', 'where to put them', '.')
    .option('--replace', 'replace the files and directories that exist there')
    .action(asAction(run, usingOperator(download)));
}

async function listOrShow(
  context: Context<TasksFlags>,
  operator: Operator,
  name: string,
  id: string | undefined,
): Promise<number | void> {
  const { flags } = context;
  const states = (Object.keys(STATES) as ListedTaskState[]).filter((state) => flags[state] === true);
  if (id === undefined) return list(context, operator, name, states);
  if (states.length > 0 || (flags.limit ?? flags.after) !== undefined)
    throw new TepuiError('USAGE', 'give either the id of one task, or flags that choose several');
  if (flags.value === true && context.json)
    throw new TepuiError('USAGE', '--json has the value: omit --value');
  const found = await requireScheduler(context, operator, name);
  const show = async (): Promise<number> => {
    const task = await operator.scheduledTasks.get(found, id);
    if (flags.value !== true) context.print(taskJson(task, true), () => taskDetails(task));
    else if (task.value === null) throw task.unreadable ?? lacking(task, 'value');
    else context.io.outBytes(task.value);
    return flags.wait === true && task.state !== 'succeeded' ? EXIT.endedBadly : EXIT.done;
  };
  if (flags.wait !== true) return show();
  return withScheduler(context, { name, principal: found.principal }, id, (scheduler) =>
    untilEnded(context, scheduler, id).then(show),
  );
}

async function list(
  context: Context<TasksFlags>,
  operator: Operator,
  name: string,
  states: readonly ListedTaskState[],
): Promise<void> {
  const { flags } = context;
  if (flags.value === true || flags.wait === true)
    throw new TepuiError('USAGE', `${flags.value === true ? '--value' : '--wait'} needs the id of a task`);
  const limit = flags.limit === undefined ? PAGE : wholeNumber('--limit', flags.limit, 1);
  const scheduler = await requireScheduler(context, operator, name);
  const items: ScheduledTaskRecord[] = [];
  let next: string | null = flags.after ?? '';
  let index = 0;
  while (next !== null && items.length < limit) {
    const options = { states, after: next, limit: Math.min(PAGE, limit - items.length) };
    const page: ScheduledTaskPage = await operator.scheduledTasks.list(scheduler, options);
    items.push(...page.items);
    ({ next, index } = page);
  }
  const nowMs = context.io.ports(context.connection).world.clock.wallMs();
  context.print({ index, items: items.map((task) => taskJson(task, false)), next }, () =>
    taskTable(items, nowMs),
  );
  if (next !== null && !context.json)
    context.io.err(
      `tepui: there are more tasks; raise --limit, or add --after=${printable(shellWord(next))}\n`,
    );
}

function logs(context: Context<SchedulerFlags & LogsFlags>, name: string, id: string): Promise<number> {
  return printLogs(context, async (operator, timeoutMs) => {
    const task = await operator.scheduledTasks.get(await requireScheduler(context, operator, name), id);
    if (task.taskId === '') throw lacking(task, 'attempt');
    return operator.taskFiles(task.frameworkId, task.taskId, timeoutMs);
  });
}

async function download(
  context: Context<DownloadFlags>,
  operator: Operator,
  name: string,
  id: string,
  chosen: readonly string[],
): Promise<number> {
  const { to, replace = false } = context.flags;
  const task = await operator.scheduledTasks.get(await requireScheduler(context, operator, name), id);
  const all = Object.keys(task.outputs);
  if (all.length === 0) throw task.unreadable ?? lacking(task, 'outputs');
  const items = [...new Set(chosen.length === 0 ? all : chosen)].map((output) => {
    if (!all.includes(output))
      throw lacking(task, `output ${JSON.stringify(output)}, only ${all.join(', ')}`);
    // Joining '.' removes a final slash, since `lstat` of `name/` does not find a regular file called `name`.
    const file = path.join(to, output, '.');
    // A teammate may have chosen the path, so nothing is overwritten unasked.
    if (!replace && lstatSync(file, { throwIfNoEntry: false }) !== undefined)
      throw new TepuiError('USAGE', printable(`${file} exists; add --replace, or choose another --to`));
    return { output, file, size: task.outputs[output]!.size };
  });
  const files = new FileClient(context.connection, context.io.ports(context.connection));
  return untilInterrupted(context, async (signal) => {
    for (const { output, file } of items)
      await files.download(task.outputs[output]!, file, { signal, replace });
    context.print({ items }, () =>
      items.map(({ file, size }) => `${printable(file)}  ${formatSize(size)}\n`).join(''),
    );
    return EXIT.done;
  }).finally(() => files.close());
}

function lacking({ id, state }: ScheduledTaskRecord, what: string): TepuiError {
  return new TepuiError('USAGE', printable(`the task ${JSON.stringify(id)} (${state}) has no ${what}`));
}
