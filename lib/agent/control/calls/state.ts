import {
  mesosCodecs,
  systemMetrics,
  withHiddenCommandValues,
  withHiddenTaskLabels,
  type agent,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { AgentTaskRecord } from '../../tasks/checkpoint/model.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { CallContext } from './context.js';
import { containerSubject, executorSubject, taskSubject } from './subjects.js';

// The agent's records as the messages of the Mesos agent API.

export function agentInfoOf({ model, agentInfo }: CallContext): mesos.AgentInfo {
  return { ...agentInfo(), ...(model.agentId === null ? {} : { id: { value: model.agentId } }) };
}

export function taskOf({ model }: CallContext, { task, lastState }: AgentTaskRecord): mesos.Task {
  const encoded = task.info ?? task.executor?.taskInfo;
  const info =
    encoded === undefined ? undefined : mesosCodecs.taskInfo.decode(Buffer.from(encoded, 'base64'));
  const { cpus, memMb: mem, diskMb: disk } = task.resources;
  const scalars = Object.entries({ cpus, mem, disk }).map(([name, value]) => ({
    name,
    type: 'SCALAR' as const,
    scalar: { value },
  }));
  return {
    name: task.name,
    task_id: { value: task.taskId },
    framework_id: { value: task.frameworkId },
    agent_id: { value: model.agentId ?? '' },
    ...(task.executor === undefined ? {} : { executor_id: { value: task.executor.run.executorId } }),
    state: `TASK_${lastState ?? 'STAGING'}`,
    resources: info?.resources ?? scalars,
    ...(info?.labels === undefined ? {} : { labels: withHiddenTaskLabels(info.labels) }),
  };
}

export function visibleTasks({ model, sees }: CallContext): AgentTaskRecord[] {
  return [...model.tasks.values()].filter(({ task }) => sees?.(taskSubject(task)) ?? true);
}

export function visibleContainers({ containers, sees }: CallContext): Container[] {
  return containers.running().filter((container) => sees?.(containerSubject(container)) ?? true);
}

export function tasksOf(context: CallContext): agent.ResponseGetTasks {
  const records = visibleTasks(context);
  const those = (terminal: boolean): mesos.Task[] =>
    records.filter((record) => record.terminal === terminal).map((record) => taskOf(context, record));
  return { launched_tasks: those(false), terminated_tasks: those(true) };
}

/** Returns a container's ExecutorInfo. As in Mesos, a command task has an executor whose id is the task id. */
export function executorOf({ executor, task, executorId, frameworkId }: Container): mesos.ExecutorInfo {
  const name = `Command Executor (Task: ${executorId})`;
  const command = task?.command === undefined ? {} : { command: task.command };
  return (
    executor ?? { executor_id: { value: executorId }, framework_id: { value: frameworkId }, name, ...command }
  );
}

export function executorsOf(context: CallContext): agent.ResponseGetExecutors {
  const infos = visibleContainers(context).map(executorOf);
  // Hide the commands' values from authenticated HTTP clients: the masters decided only which executors they may see.
  const shown = context.sees === undefined ? infos : infos.map(withHiddenCommandValues);
  return { executors: shown.map((executor_info) => ({ executor_info })) };
}

/** Lists the frameworks that the caller may see. One without executors has no name, since the agent lacks its FrameworkInfo. */
export function frameworksOf(context: CallContext): agent.ResponseGetFrameworks {
  const infos = new Map<string, mesos.FrameworkInfo>();
  for (const { task } of visibleTasks(context))
    infos.set(task.frameworkId, {
      id: { value: task.frameworkId },
      user: task.frameworkUser ?? '',
      name: '',
      checkpoint: task.checkpoint ?? false,
    });
  for (const { executor } of context.model.executors.values())
    if (context.sees?.(executorSubject(executor)) ?? true)
      infos.set(
        executor.frameworkId,
        mesosCodecs.frameworkInfo.decode(Buffer.from(executor.frameworkInfo, 'base64')),
      );
  return { frameworks: [...infos.values()].map((framework_info) => ({ framework_info })) };
}

export function containersOf(
  context: CallContext,
  withNested: boolean,
): agent.ResponseGetContainersContainer[] {
  const { containers, nested } = context;
  const visible = visibleContainers(context);
  const describe = (
    owner: Container,
    container_id: mesos.ContainerID,
    pid: number,
  ): agent.ResponseGetContainersContainer => ({
    framework_id: { value: owner.frameworkId },
    executor_id: { value: owner.executorId },
    executor_name: executorOf(owner).name ?? '',
    container_id,
    container_status: { container_id, executor_pid: pid },
  });
  const children = withNested
    ? nested.all().filter(({ parent, process }) => process.waitStatus === null && visible.includes(parent))
    : [];
  return [
    ...visible.map((one) => ({
      ...describe(one, { value: one.id }, one.pid!),
      resource_statistics: containers.usage(one),
    })),
    ...children.map(({ parent, id, process }) => describe(parent, id, process.pid ?? 0)),
  ];
}

export function flagsOf({ directory, agentInfo }: CallContext): Record<string, string> {
  const { hostname, port } = agentInfo();
  return { hostname, work_dir: directory.root, ...(port === undefined ? {} : { port: String(port) }) };
}

/** Returns those of a Mesos agent's metrics that have the same meaning in Tepui. */
export function metricsOf(context: CallContext): Record<string, number> {
  const { model, containers, clock } = context;
  const records = [...model.tasks.values()];
  const frameworks = new Set([
    ...records.map(({ task }) => task.frameworkId),
    ...containers.running().map(({ frameworkId }) => frameworkId),
  ]);
  const metrics: Record<string, number> = {
    ...systemMetrics(),
    'slave/registered': context.isRegistered() ? 1 : 0,
    'slave/uptime_secs': (clock.wallMs() - context.startedAtMs) / 1000,
    'slave/frameworks_active': frameworks.size,
    ...context.partMetrics(),
  };
  for (const state of ['STAGING', 'STARTING', 'RUNNING', 'KILLING'])
    metrics[`slave/tasks_${state.toLowerCase()}`] = records.filter(
      ({ lastState }) => (lastState ?? 'STAGING') === state,
    ).length;
  const total = scalarsOf(context.agentInfo().resources ?? []);
  // A pod's task appears in its own container and in its executor's. The Set counts its resources once.
  const held = [...new Set(containers.running().flatMap(resourcesOf))];
  const firm = scalarsOf(held.filter((one) => one.revocable === undefined));
  const revocable = scalarsOf(held.filter((one) => one.revocable !== undefined));
  const usage = (prefix: string, used: number, all: number): void =>
    void Object.assign(metrics, {
      [`${prefix}_total`]: all,
      [`${prefix}_used`]: used,
      [`${prefix}_percent`]: all === 0 ? 0 : used / all,
    });
  for (const name of ['cpus', 'mem', 'disk', 'gpus'] as const) {
    usage(`slave/${name}`, firm[name], total[name]);
    usage(`slave/${name}_revocable`, revocable[name], metrics[`slave/${name}_revocable_total`]!);
  }
  return metrics;
}

export function resourcesOf(container: Container): mesos.Resource[] {
  return [container.executor ?? {}, ...container.tasks()].flatMap(
    ({ resources = [] }: Pick<mesos.TaskInfo, 'resources'>) => resources,
  );
}

export function scalarsOf(
  resources: readonly mesos.Resource[],
): Record<'cpus' | 'mem' | 'disk' | 'gpus', number> {
  const sum = (wanted: string): number =>
    resources.reduce(
      (total, { name, scalar }) => total + (name === wanted ? Math.round((scalar?.value ?? 0) * 1000) : 0),
      0,
    ) / 1000;
  return { cpus: sum('cpus'), mem: sum('mem'), disk: sum('disk'), gpus: sum('gpus') };
}
