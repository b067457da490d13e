import { appendAt } from '../../../base/primitives/index.js';
import { formatAmount, fromMesos } from '../../../base/resources/index.js';
import { MESOS_VERSION, mesosJson, type mesos } from '../../../protocol/wire/index.js';
import type { CallContext } from '../calls/context.js';
import {
  agentInfoOf,
  containersOf,
  executorOf,
  flagsOf,
  frameworksOf,
  resourcesOf,
  scalarsOf,
  taskOf,
  visibleContainers,
  visibleTasks,
} from '../calls/state.js';
import type { AgentTaskRecord } from '../../tasks/checkpoint/model.js';
import type { Container } from '../../tasks/isolation/types.js';
import { executorProcess, taskProcess } from '../../tasks/processes/names.js';

// The bodies of the unversioned endpoints of a Mesos agent.

/** Returns the body of `/state`. If `containerId` is given, only that container is listed. */
export function stateJson(context: CallContext, containerId?: string): object {
  const { id, hostname, resources = [], attributes = [] } = agentInfoOf(context);
  const tasks = new Map<Container | undefined, AgentTaskRecord[]>();
  for (const record of visibleTasks(context)) {
    const { executor } = record.task;
    const container = context.containers.get(
      executor === undefined ? taskProcess(record.task) : executorProcess(executor.run),
    );
    appendAt(tasks, container, record);
  }
  const frameworks = (frameworksOf(context).frameworks ?? []).map(({ framework_info: info }) => ({
    id: info.id?.value,
    name: info.name,
    user: info.user,
    checkpoint: info.checkpoint ?? false,
    executors: visibleContainers(context)
      .filter((one) => one.frameworkId === info.id?.value && one.id === (containerId ?? one.id))
      .map((container) => executorJson(context, container, tasks.get(container) ?? [])),
    completed_executors: [],
  }));
  return {
    version: MESOS_VERSION,
    start_time: context.startedAtMs / 1000,
    id: id?.value ?? '',
    pid: `slave(1)@${context.advertised.pidAddress}`,
    hostname,
    resources: resourcesJson(resources),
    attributes: Object.fromEntries(attributes.map((one) => [one.name, attributeJson(one)])),
    flags: flagsOf(context),
    frameworks,
    completed_frameworks: [],
  };
}

export function containersJson(context: CallContext, query: URLSearchParams): object[] {
  const wanted = query.get('container_id');
  return containersOf(context, false)
    .filter(({ container_id }) => wanted === null || container_id.value === wanted)
    .map((one) => ({
      container_id: one.container_id.value,
      executor_id: one.executor_id?.value,
      executor_name: one.executor_name,
      framework_id: one.framework_id?.value,
      source: one.executor_id?.value,
      statistics: JSON.parse(mesosJson.resourceStatistics.encode(one.resource_statistics!)) as unknown,
      status: one.container_status,
    }));
}

function executorJson(
  context: CallContext,
  container: Container,
  records: readonly AgentTaskRecord[],
): object {
  const tasks = (terminal: boolean): object[] =>
    records
      .filter((record) => record.terminal === terminal)
      .map((record) => taskJson(taskOf(context, record)));
  return {
    id: container.executorId,
    name: executorOf(container).name ?? '',
    source: container.executorId,
    container: container.id,
    directory: container.sandbox,
    resources: resourcesJson(resourcesOf(container)),
    tasks: tasks(false),
    queued_tasks: [],
    completed_tasks: tasks(true),
  };
}

function taskJson(task: mesos.Task): object {
  return {
    id: task.task_id.value,
    name: task.name,
    framework_id: task.framework_id.value,
    executor_id: task.executor_id?.value ?? '',
    slave_id: task.agent_id.value,
    state: task.state,
    resources: resourcesJson(task.resources ?? []),
    statuses: [],
    labels: task.labels?.labels,
  };
}

function resourcesJson(resources: readonly mesos.Resource[]): object {
  // Drop the reservations, so that resources with the same name are summed.
  const plain = resources.map(({ name, type, scalar, ranges, set }) => ({
    name,
    type,
    ...(scalar && { scalar }),
    ...(ranges && { ranges }),
    ...(set && { set }),
  }));
  const all = fromMesos(plain).map(({ name, amount }) => {
    const text = formatAmount(amount);
    return [name, amount.type === 'SCALAR' ? Number(text) : text] as const;
  });
  return { ...scalarsOf([]), ...Object.fromEntries(all) };
}

function attributeJson({ text, scalar, ranges, set }: mesos.Attribute): string | number {
  if (ranges !== undefined)
    return `[${(ranges.range ?? []).map(({ begin, end }) => `${begin}-${end}`).join(', ')}]`;
  return text?.value ?? scalar?.value ?? `{${(set?.item ?? []).join(', ')}}`;
}
