// Selects the tasks whose output makes up the logs of a service, a job or a group.
import { ORCHESTRATOR_ID, TepuiError, appendAt } from '../../../base/primitives/index.js';
import { viewsService, type api } from '../../../protocol/wire/index.js';
import type { Invoker } from '../invoker.js';
import type { JobStatus, JobTask, Jobs } from '../jobs.js';
import type { Service, Services } from '../services.js';
import type { LogSource, MergeOptions } from './types.js';

/** The members of `Operator` through which logs are read. */
export interface LogClient extends Invoker {
  readonly services: Services;
  readonly jobs: Jobs;
  readonly timeoutMs: number;
}

export interface SelectedWorkloads {
  readonly services: readonly Service[];
  readonly jobs: readonly JobStatus[];
}

const PAGE_ROWS = 500;
const ENDED = ['finished', 'killed', 'failed'];

/**
 * Returns the services and jobs with this name that the caller may see. A name that ends with a slash selects a group.
 */
export async function findWorkloads(cluster: LogClient, name: string): Promise<SelectedWorkloads> {
  const [services, jobs] = await Promise.allSettled([
    cluster.services.list({ prefix: name, details: true }),
    cluster.jobs.list(name),
  ]);
  const named = <T extends { readonly name: string }>(list: PromiseSettledResult<{ items: T[] }>): T[] => {
    if (list.status === 'fulfilled') return list.value.items.filter((one) => isNamed(one.name, name));
    if (list.reason instanceof TepuiError && list.reason.code === 'PERMISSION_DENIED') return [];
    throw list.reason;
  };
  return { services: named(services), jobs: named(jobs) };
}

/** Returns the tasks of the service, job or group with this name that the masters still know, oldest first. */
export async function findTasks(cluster: LogClient, name: string): Promise<api.TaskRow[]> {
  const rows = new Map<string, api.TaskRow>();
  for (let offset = 0; ; offset += PAGE_ROWS) {
    const { items, page } = await cluster.invoke(viewsService.methods.queryTasks, {
      framework_id: ORCHESTRATOR_ID,
      page: { search: name, offset, limit: PAGE_ROWS },
    });
    for (const row of items) if (isNamed(workloadOf(row), name)) rows.set(row.id, row);
    if (offset + PAGE_ROWS >= (page?.total ?? 0)) return [...rows.values()];
  }
}

export async function selectSources(
  cluster: LogClient,
  { services, jobs }: SelectedWorkloads,
  rows: readonly api.TaskRow[],
  options: MergeOptions,
): Promise<LogSource[]> {
  const byWorkload = new Map<string, api.TaskRow[]>();
  for (const row of rows) {
    const name = workloadOf(row);
    appendAt(byWorkload, name, row);
  }
  const sources = services.flatMap((one) => serviceSources(one, byWorkload.get(one.name) ?? [], options));
  for (const job of jobs)
    sources.push(...(await jobSources(cluster, job, byWorkload.get(job.name) ?? [], options)));
  const { sinceMs = Infinity, previous = false } = options;
  const names = new Set(previous ? [] : [...services, ...jobs].map(({ name }) => name));
  const recent = rows.filter((row) => names.has(workloadOf(row)) && row.changed_at_ms >= sinceMs);
  return [...new Map([...recent.map(sourceOf), ...sources].map((one) => [one.taskId, one])).values()];
}

export function sourceOf({ id, name, agent_id: agentId, phase }: api.TaskRow): LogSource {
  return { frameworkId: ORCHESTRATOR_ID, taskId: id, name, agentId, ended: ENDED.includes(phase) };
}

/**
 * Returns the tasks of a service's instances, or of its last instance if it has none now. With `previous`, it returns
 * the instances that were restarted in place, and the last instance that failed.
 */
function serviceSources(
  service: Service,
  rows: readonly api.TaskRow[],
  { previous }: MergeOptions,
): LogSource[] {
  const live = service.instances
    .filter(({ restarts }) => previous !== true || restarts > 0)
    .flatMap(({ id, taskIds, agentId }) =>
      taskIds.map((taskId, i) => {
        const name = i === 0 ? service.name : service.name + taskId.slice(id.length);
        return { frameworkId: ORCHESTRATOR_ID, taskId, name, agentId, ended: false };
      }),
    );
  const ended = rows.filter(({ phase }) => ENDED.includes(phase));
  const failed = ended.find(({ id }) => id === service.lastFailure?.taskId);
  const last = previous === true ? (failed ?? ended.findLast(({ phase }) => phase === 'failed')) : undefined;
  const shown = last ?? (live.length === 0 ? ended.at(-1) : undefined);
  return [...live, ...(shown === undefined ? [] : podOf(shown.id, rows).map(sourceOf))];
}

/**
 * Returns the last attempt of each task in a job's active runs, or else in its last run. With `previous`, it returns
 * the last attempt that failed.
 */
async function jobSources(
  cluster: LogClient,
  job: JobStatus,
  rows: readonly api.TaskRow[],
  { previous, follow }: MergeOptions,
): Promise<LogSource[]> {
  const tasks: JobTask[] = previous === true && job.lastFailure ? [job.lastFailure] : [];
  const runs = previous === true ? [] : job.active;
  for (const { number } of runs)
    tasks.push(...lastAttempts((await cluster.jobs.getRun(job.name, number)).tasks));
  const awaitsRun = follow === true && job.active.length > 0;
  if (previous !== true && tasks.length === 0 && job.lastRun && !awaitsRun)
    tasks.push(...lastAttempts((await cluster.jobs.getRun(job.name, job.lastRun.number)).tasks));
  // Use the run's own list of tasks, because a sandbox outlives the masters' record of its task.
  return tasks.flatMap(({ taskId, agentId, endedMs }) => [
    { frameworkId: ORCHESTRATOR_ID, taskId, name: job.name, agentId, ended: endedMs > 0 },
    ...podOf(taskId, rows).flatMap((row) => (row.id === taskId ? [] : sourceOf(row))),
  ]);
}

function lastAttempts(tasks: readonly JobTask[]): JobTask[] {
  const sorted = tasks.toSorted((a, b) => a.index - b.index || a.attempt - b.attempt);
  return [...new Map(sorted.map((task) => [task.index, task])).values()];
}

/**
 * Returns all tasks of the pod that this task belongs to, or only the task if it is not in a pod. The tasks of a pod
 * have the ids `POD.CONTAINER`.
 */
function podOf(taskId: string, rows: readonly api.TaskRow[]): api.TaskRow[] {
  const pod = taskId.slice(0, taskId.lastIndexOf('.') + 1);
  const members = rows.filter(({ id }) => id.startsWith(pod) && !id.includes('.', pod.length));
  return members.some(isSidecar) ? members : members.filter(({ id }) => id === taskId);
}

/**
 * Returns whether a task is a sidecar. A sidecar's name and id both end with its container's name, whereas the id of
 * any other task ends with a random part.
 */
function isSidecar({ id, name }: api.TaskRow): boolean {
  return name.includes('.') && id.endsWith(name.slice(name.lastIndexOf('.')));
}

function workloadOf(row: api.TaskRow): string {
  return isSidecar(row) ? row.name.slice(0, row.name.lastIndexOf('.')) : row.name;
}

function isNamed(workload: string, name: string): boolean {
  return name.endsWith('/') ? workload.startsWith(name) : workload === name;
}
