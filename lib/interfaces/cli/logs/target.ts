import { ORCHESTRATOR_ID, TepuiError } from '../../../base/primitives/index.js';
import {
  hasEnded,
  type LogSource,
  type Operator,
  type TaskState,
  type TaskSummary,
} from '../../../client/index.js';
import { findUnlistedAttempt, type ReadableTask } from '../find-attempt.js';
import { findInstanceTask, isActive, isTaskMeant, listTasks, oneTask, type TaskFlags } from '../find-task.js';
import { called } from '../names.js';

export type LogTarget =
  | { readonly kind: 'workload' }
  | { readonly kind: 'task'; readonly task: ReadableTask }
  | { readonly kind: 'tasks'; readonly tasks: readonly TaskSummary[] };

/** What `tepui logs NAME` means. Throws UNKNOWN_TASK if nothing has the name. */
export function findLogTarget(operator: Operator, name: string, flags: TaskFlags): Promise<LogTarget> {
  return findListedTarget(operator, name, flags).catch(async (error: unknown) => ({
    kind: 'task',
    task: await findUnlistedAttempt(operator, name, flags, error),
  }));
}

async function findListedTarget(operator: Operator, name: string, flags: TaskFlags): Promise<LogTarget> {
  const all = await listTasks(operator, flags);
  const found = called(all, name);
  if (!(await isTaskMeant(operator, found, name, flags))) {
    if (name.endsWith('/') || (await operator.logs.exists(name))) return { kind: 'workload' };
    const own = all.filter(({ frameworkId }) => frameworkId === ORCHESTRATOR_ID);
    // The sidecars of one name, or the containers of one pod.
    const several = found.length > 0 ? found.filter(isActive) : podTasks(own, name);
    if (several.length > 1) return { kind: 'tasks', tasks: several };
    if (found.length === 0 && own.some((task) => task.name.startsWith(`${name}/`)))
      throw new TepuiError('USAGE', `${name} is a group: write \`tepui logs ${name}/\` for all of its logs`);
    if (found.length === 0) return { kind: 'task', task: await findInstanceTask(operator, all, name) };
    // Of a service or job that has been deleted.
    if (found.every((task) => own.includes(task))) return { kind: 'tasks', tasks: [oneTask(found, name)] };
  }
  return { kind: 'task', task: oneTask(found, name) };
}

export function sourceOf({ frameworkId, id, name, agentId, state }: ReadableTask): LogSource {
  return { frameworkId, taskId: id, name, agentId, ended: hasEnded(state as TaskState) };
}

/** Their ids are the pod's and a container's name, and so are the names of all but the first. */
function podTasks(tasks: readonly TaskSummary[], pod: string): TaskSummary[] {
  const members = tasks.filter(({ id }) => id.startsWith(`${pod}.`) && !id.includes('.', pod.length + 1));
  return members.some(({ id, name }) => name.endsWith(id.slice(pod.length))) ? members : [];
}
