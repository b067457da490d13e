import type { Command } from 'commander';
import { formatAge } from '../../../base/primitives/index.js';
import type { Operator, SchedulerSummary } from '../../../client/index.js';
import { addClientFlags, addListingFlags, type CommandRunner, type Context } from '../context.js';
import { addList, fieldLines } from '../nouns.js';
import { schedulerFields, schedulerJson, settingsFields, waitsTable } from '../scheduler-details.js';
import { addTaskChanges } from '../schedulers/changes.js';
import {
  addSchedulerVerb,
  findScheduler,
  requireScheduler,
  unknownScheduler,
  type SchedulerFlags,
} from '../schedulers/find.js';
import { addSubmit } from '../schedulers/submit.js';
import { addTaskReaders } from '../schedulers/tasks.js';
import { count, printable, table, type Column } from '../table.js';
import { asAction } from '../verb.js';
import { askOnTerminal } from '../volumes/confirm.js';
import { usingOperator } from './with-operator.js';

export function addSchedulers(program: Command, run: CommandRunner): void {
  const command = program
    .command('schedulers')
    .description('List the schedulers, which are durable queues of tasks; finished ones are included');
  addList(command, run, usingOperator(list));
  addListingFlags(
    addSchedulerVerb(command, 'show', "Show a scheduler's replicas, counts and settings, and why tasks wait"),
  ).action(asAction(run, usingOperator(show)));
  addSubmit(command, run);
  addTaskReaders(command, run);
  addTaskChanges(command, run);
  addClientFlags(
    addSchedulerVerb(
      command,
      'remove',
      "Kill a scheduler's tasks and delete its records; a later start runs everything again",
    ),
  )
    .option('--yes', 'do not ask for confirmation')
    .action(asAction(run, usingOperator(remove)));
}

async function list(context: Context, operator: Operator): Promise<void> {
  const { index, items, truncated } = await operator.schedulers();
  context.print({ index, items: items.map(schedulerJson), truncated }, () => table(COLUMNS, items.map(row)));
  if (truncated && !context.json)
    context.io.err(
      'tepui: warning: there are more schedulers; `tepui schedulers show NAME` finds any of them\n',
    );
}

async function show(context: Context<SchedulerFlags>, operator: Operator, name: string): Promise<void> {
  const scheduler = await requireScheduler(context, operator, name);
  const { principal, team, state, frameworkId: framework, path, expiresMs } = scheduler;
  const nowMs = context.io.ports(context.connection).world.clock.wallMs();
  const untilRemoval =
    expiresMs === 0 ? 'until it is removed' : `for another ${formatAge(expiresMs - nowMs)}`;
  const kept = state === 'finished' ? untilRemoval : null;
  const fields = {
    name,
    principal,
    team: team === principal ? '' : team,
    state,
    ...schedulerFields(scheduler),
    kept,
    ...settingsFields(scheduler),
    framework,
    path,
  };
  context.print(schedulerJson(scheduler), () => fieldLines(fields) + waitsTable(scheduler));
}

async function remove(context: Context<SchedulerFlags>, operator: Operator, name: string): Promise<void> {
  const scheduler = await findScheduler(context, operator, name);
  // A caller may have the right to remove another principal's scheduler, without the right to list it.
  const { principal, czxid } = scheduler ?? { principal: context.flags.principal, czxid: 0 };
  if (principal === undefined) throw unknownScheduler(name);
  const what = printable(`scheduler ${name}${principal === '' ? '' : ` of ${principal}`}`);
  const again = 'If its program is started again, it runs every task again.';
  await askOnTerminal(
    context,
    `This ends the replicas of ${what}, kills its tasks, and deletes its results and its data.\n${again}\n`,
  );
  const { index } = await operator.removeScheduler(name, { principal, czxid });
  context.print({ index, name, principal }, () => `${what} is being removed with its records\n${again}\n`);
}

const COLUMNS: readonly Column[] = [
  { title: 'SCHEDULER' },
  { title: 'PRINCIPAL', optional: true },
  { title: 'TEAM', optional: true },
  { title: 'STATE' },
  { title: 'WAITING', right: true },
  { title: 'RUNNING', right: true },
  { title: 'UNCOMMITTED', right: true, optional: true },
  { title: 'SUCCEEDED', right: true },
  { title: 'FAILED', right: true },
  { title: 'STANDBYS', right: true },
  { title: 'ACTIVE REPLICA' },
];

function row({ name, principal, team, state, progress, replicas }: SchedulerSummary): string[] {
  const { waiting, running, uncommitted, succeeded, failed } = progress;
  return [
    name,
    principal,
    team === principal ? '' : team,
    state,
    ...[waiting, running - uncommitted].map(count),
    uncommitted === 0 ? '' : count(uncommitted),
    ...[succeeded, failed, replicas.slice(1).length].map(count),
    replicas[0] ?? '-',
  ];
}
