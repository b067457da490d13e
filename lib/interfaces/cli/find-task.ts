import type { Command } from 'commander';
import { ORCHESTRATOR_ID, TepuiError } from '../../base/primitives/index.js';
import { editDistance } from '../../base/primitives/text/index.js';
import {
  hasEnded,
  type Operator,
  type Service,
  type TaskState,
  type TaskSummary,
} from '../../client/index.js';
import { authService } from '../../protocol/wire/index.js';
import { addClientFlags, type ClientFlags } from './context.js';
import { called, frameworksCalled } from './names.js';
import { printable } from './table.js';

export interface TaskFlags extends ClientFlags {
  readonly framework?: string;
}

const MAX_LISTED = 5;
const NO_SERVICE: readonly string[] = ['UNKNOWN_SERVICE', 'PERMISSION_DENIED', 'INVALID_ARGUMENT'];

export const FRAMEWORK_FLAG = [
  '--framework <framework>',
  'the id or name of its framework, if several have such a task',
] as const;

export function addTaskArgument(command: Command): Command {
  return addClientFlags(command)
    .argument('<task>', 'the id or name of a task')
    .option(...FRAMEWORK_FLAG);
}

export async function findTask(operator: Operator, text: string, flags: TaskFlags): Promise<TaskSummary> {
  return oneTask(called(await listTasks(operator, flags), text), text);
}

/** The service of this name, unless a task is meant. */
export async function findServiceOrTask(
  operator: Operator,
  text: string,
  flags: TaskFlags,
): Promise<Service | TaskSummary> {
  const all = await listTasks(operator, flags);
  const found = called(all, text);
  if (await isTaskMeant(operator, found, text, flags)) return oneTask(found, text);
  return operator.services.get(text).catch((error: unknown) => {
    const isNoService = error instanceof TepuiError && NO_SERVICE.includes(error.code);
    if (!isNoService) throw error;
    if (found.length === 0) return findInstanceTask(operator, all, text);
    return oneTask(found, text);
  });
}

/** The first task of the instance `SERVICE:ORDINAL`, as volumes and backups name it. Throws UNKNOWN_TASK for any other text. */
export async function findInstanceTask(
  operator: Operator,
  tasks: readonly TaskSummary[],
  text: string,
): Promise<TaskSummary> {
  const [, name, ordinal] = /^(.+):(\d+)$/.exec(text) ?? [];
  const service = name === undefined ? undefined : await operator.services.get(name).catch(ignoreAbsence);
  if (service === undefined) throw unknownName(tasks, text);
  const ids = service.instances.flatMap((one) =>
    one.ordinal === Number(ordinal) ? one.taskIds.slice(0, 1) : [],
  );
  return oneTask(
    tasks.filter(({ id, frameworkId }) => frameworkId === ORCHESTRATOR_ID && ids.includes(id)),
    text,
  );
}

/** For a name that could be that of a service, a job or a task. */
function unknownName(tasks: readonly TaskSummary[], text: string): TepuiError {
  const isNear = (name: string): boolean =>
    name.endsWith(`/${text}`) || (Math.abs(name.length - text.length) <= 2 && editDistance(text, name) <= 2);
  const near = [...new Set(tasks.map(({ name }) => name))].filter(isNear).slice(0, MAX_LISTED);
  const advice =
    near.length > 0
      ? `did you mean ${printable(near.join(' or '))}?`
      : 'see `tepui services` and `tepui jobs`';
  return new TepuiError(
    'UNKNOWN_TASK',
    `no service, job or task has the name ${JSON.stringify(text)}; ${advice}`,
  );
}

/** With the ended ones. */
export async function listTasks(operator: Operator, { framework }: TaskFlags): Promise<TaskSummary[]> {
  const frameworks =
    framework === undefined ? undefined : (await frameworksCalled(operator, framework)).map(({ id }) => id);
  const only = frameworks?.length === 1 ? { frameworkId: frameworks[0]! } : {};
  const { items } = await operator.tasks({ ...only, completed: true });
  return items.filter(({ frameworkId }) => frameworks?.includes(frameworkId) !== false);
}

/** An id, a framework, or an active task of another framework wins over a service or job of the same name. */
export async function isTaskMeant(
  operator: Operator,
  found: readonly TaskSummary[],
  text: string,
  { framework }: TaskFlags,
): Promise<boolean> {
  if (framework !== undefined) return true;
  const winners = found.filter(
    (task) => task.id === text || (task.frameworkId !== ORCHESTRATOR_ID && isActive(task)),
  );
  const foreign = winners.filter(({ frameworkId }) => frameworkId !== ORCHESTRATOR_ID);
  if (foreign.length > 0) await checkSameRole(operator, foreign, text);
  return winners.length > 0;
}

function ignoreAbsence(error: unknown): undefined {
  if (!(error instanceof TepuiError && NO_SERVICE.includes(error.code))) throw error;
}

/** A framework chooses the names and ids of its tasks. It must not get the input that is meant for another role's service or job. */
async function checkSameRole(operator: Operator, tasks: readonly TaskSummary[], text: string): Promise<void> {
  const caller = await operator.invoke(authService.methods.whoAmI, {}).catch(ignoreAbsence);
  if (caller?.mode !== 'enforce') return;
  const workload =
    (await operator.services.get(text).catch(ignoreAbsence)) ??
    (await operator.jobs.get(text).catch(ignoreAbsence));
  if (workload === undefined) return;
  const frameworks = (await operator.frameworks().catch(ignoreAbsence))?.items ?? [];
  const inRole = frameworks.filter(({ roles }) => roles.length === 1 && roles[0] === workload.role);
  const rival = tasks.find(({ frameworkId }) => !inRole.some(({ id }) => id === frameworkId));
  if (rival === undefined) return;
  throw new TepuiError(
    'USAGE',
    `${JSON.stringify(text)} is a service or job of the role ${workload.role}, and also a task of a framework with other roles. Add --framework ${ORCHESTRATOR_ID} for the former, or --framework ${printable(rival.frameworkId)} for the task`,
  );
}

export function isActive({ state }: Pick<TaskSummary, 'state'>): boolean {
  return !hasEnded(state as TaskState);
}

/** The active task, or else the one that was launched last. Several active ones are an error. */
export function oneTask(found: readonly TaskSummary[], text: string): TaskSummary {
  const active = found.filter(isActive);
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
