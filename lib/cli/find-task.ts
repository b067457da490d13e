import type { Command } from 'commander';
import { TepuiError } from '../base/index.js';
import { hasEnded, type Operator, type TaskState, type TaskSummary } from '../client/index.js';
import { addClientFlags, type ClientFlags } from './context.js';
import { frameworksCalled } from './names.js';
import { printable } from './table.js';

export interface TaskFlags extends ClientFlags {
  readonly framework?: string;
}

const MAX_LISTED = 5;

export function addTaskArgument(command: Command): Command {
  return addClientFlags(command)
    .argument('<task>', 'the id or name of a task')
    .option('--framework <framework>', 'the id or name of its framework, if several have such a task');
}

/** The active task with this id or name, or else the one that was launched last. Several active ones are an error. */
export async function findTask(
  operator: Operator,
  text: string,
  { framework }: TaskFlags,
): Promise<TaskSummary> {
  const frameworks =
    framework === undefined ? undefined : (await frameworksCalled(operator, framework)).map(({ id }) => id);
  const only = frameworks?.length === 1 ? { frameworkId: frameworks[0]! } : {};
  const { items } = await operator.tasks({ ...only, completed: true });
  const all = items.filter(({ frameworkId }) => frameworks?.includes(frameworkId) !== false);
  const byId = all.filter(({ id }) => id === text);
  const found = byId.length > 0 ? byId : all.filter(({ name }) => name === text);
  const active = found.filter(({ state }) => !hasEnded(state as TaskState));
  if (active.length > 1) {
    const some = active
      .slice(0, MAX_LISTED)
      .map(({ id, frameworkId }) => printable(`${id} --framework ${frameworkId}`));
    throw new TepuiError(
      'USAGE',
      `${active.length} active tasks are called ${JSON.stringify(text)}; choose one, such as: ${some.join(', ')}`,
    );
  }
  const task = active[0] ?? found.toSorted((a, b) => b.launchedIndex - a.launchedIndex)[0];
  if (task === undefined)
    throw new TepuiError('UNKNOWN_TASK', `no task has the id or name ${JSON.stringify(text)}`);
  return task;
}
