/** `tepui schedulers cancel` and `forget`. */
import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator, RefusedTask, ListedTaskState, SchedulerSummary } from '../../../client/index.js';
import { usingOperator } from '../commands/with-operator.js';
import { addClientFlags, type CommandRunner, type Context } from '../context.js';
import { EXIT } from '../exit.js';
import { schedulerCommand } from '../scheduler-details.js';
import { count, printable } from '../table.js';
import { asAction } from '../verb.js';
import { askOnTerminal } from '../volumes/confirm.js';
import { addSchedulerVerb, requireScheduler, type SchedulerFlags } from './find.js';
import { note } from './wait.js';

interface ChangeFlags extends SchedulerFlags {
  readonly all?: boolean;
  readonly failed?: boolean;
}

const OPEN: readonly ListedTaskState[] = ['waiting', 'running'];

export function addTaskChanges(noun: Command, run: CommandRunner): void {
  addClientFlags(
    addSchedulerVerb(noun, 'cancel', 'Take tasks out of the queue or kill them, without a retry'),
  )
    .argument('[id...]', "the tasks' ids")
    .option('--all', 'all tasks that wait or run')
    .option('--yes', 'with --all: do not ask for confirmation')
    .action(asAction(run, usingOperator(cancel)));
  addClientFlags(
    addSchedulerVerb(noun, 'forget', 'Delete the results of tasks, so that their ids can run again'),
  )
    .argument('[id...]', "the tasks' ids")
    .option('--failed', 'all tasks that have failed, or were cancelled')
    .option('--yes', 'with --failed: do not ask for confirmation')
    .action(asAction(run, usingOperator(forget)));
}

async function cancel(
  context: Context<ChangeFlags>,
  operator: Operator,
  name: string,
  given: readonly string[],
): Promise<number> {
  requireOneChoice(given, '--all', context.flags.all);
  const scheduler = await requireScheduler(context, operator, name);
  const change = new TaskChange(operator, scheduler, 'cancel');
  if (given.length > 0) {
    const { open, ended } = await sortOut(operator, scheduler, given);
    await change.apply(open);
    if (!context.json) for (const id of ended) context.io.err(`tepui: ${printable(id)} has already ended\n`);
  } else {
    const { waiting, running, uncommitted } = scheduler.progress;
    const tasks = `${count(waiting)} waiting and ${count(running - uncommitted)} running tasks`;
    await askOnTerminal(context, `This cancels the ${tasks} of ${printable(name)}.\n`);
    // The waiting tasks go first, or they would take the places of the killed ones.
    await change.applyToAll(['waiting']);
    await change.applyToAll(OPEN);
    const forget = schedulerCommand('forget --failed', scheduler);
    note(context, `cancelled tasks count as failed; \`${forget}\` lets a later start run them again`);
  }
  return change.report(context, 'cancelled');
}

async function forget(
  context: Context<ChangeFlags>,
  operator: Operator,
  name: string,
  given: readonly string[],
): Promise<number> {
  requireOneChoice(given, '--failed', context.flags.failed);
  const scheduler = await requireScheduler(context, operator, name);
  const change = new TaskChange(operator, scheduler, 'forget');
  if (given.length > 0) {
    const { open, ended } = await sortOut(operator, scheduler, given);
    if (open.length > 0)
      throw new TepuiError(
        'USAGE',
        printable(`the task ${JSON.stringify(open[0])} has not ended; wait for it, or cancel it first`),
      );
    await change.apply(ended);
  } else {
    const { failed } = scheduler.progress;
    const tasks = `${count(failed)} failed ${failed === 1 ? 'task' : 'tasks'} of ${printable(name)}`;
    await askOnTerminal(
      context,
      `This deletes the results of ${tasks}. They run again if they are submitted again.\n`,
    );
    await change.applyToAll(['failed']);
  }
  return change.report(context, 'forgotten');
}

function requireOneChoice(ids: readonly string[], flag: string, isSet = false): void {
  if (ids.length > 0 === isSet) throw new TepuiError('USAGE', `give either the ids of tasks, or ${flag}`);
}

/** Throws UNKNOWN_TASK, so that a mistyped id changes nothing. */
async function sortOut(
  operator: Operator,
  scheduler: SchedulerSummary,
  ids: readonly string[],
): Promise<{ open: string[]; ended: string[] }> {
  const sorted = { open: [] as string[], ended: [] as string[] };
  for (const id of new Set(ids)) {
    const { state } = await operator.scheduledTasks.get(scheduler, id);
    sorted[OPEN.includes(state) ? 'open' : 'ended'].push(id);
  }
  return sorted;
}

/** Applies one step to tasks, and keeps count. */
class TaskChange {
  private readonly operator: Operator;
  private readonly scheduler: SchedulerSummary;
  private readonly step: 'cancel' | 'forget';
  private readonly done: Set<string> = new Set();
  private readonly refused: RefusedTask[] = [];

  constructor(operator: Operator, scheduler: SchedulerSummary, step: 'cancel' | 'forget') {
    this.operator = operator;
    this.scheduler = scheduler;
    this.step = step;
  }

  async apply(ids: readonly string[]): Promise<void> {
    const refused = await this.operator.scheduledTasks[this.step](this.scheduler, ids);
    for (const id of ids) this.done.add(id);
    for (const { id } of refused) this.done.delete(id);
    this.refused.push(...refused);
  }

  async applyToAll(states: readonly ListedTaskState[], after = ''): Promise<void> {
    const { items, next } = await this.operator.scheduledTasks.list(this.scheduler, { states, after });
    await this.apply(items.map(({ id }) => id));
    if (next !== null) await this.applyToAll(states, next);
  }

  report(context: Context, outcome: 'cancelled' | 'forgotten'): number {
    const { size } = this.done;
    const refused = this.refused.map(({ id, error: { code, message } }) => ({ id, code, message }));
    if (!context.json)
      for (const { id, code, message } of refused)
        context.io.err(`tepui: ${printable(`${id}: ${message}`)} [${code}]\n`);
    context.print(
      { ids: [...this.done], refused },
      () => `${count(size)} ${size === 1 ? 'task' : 'tasks'} ${outcome}\n`,
    );
    return refused.length === 0 ? EXIT.done : EXIT.refused;
  }
}
