import {
  samplesByLabel,
  renderMetrics,
  buildFamilies,
  processFamilies,
  type MetricDefinition,
  type MetricSample,
} from '../../../cluster/metrics/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { CallContext } from '../calls/context.js';
import { containersOf, metricsOf } from '../calls/state.js';

/** The most tasks and executors that get their own Prometheus series. */
const MAX_MEASURED = 1000;
const TASK = ['framework_id', 'task_id'];

export const AGENT_METRICS = {
  tepui_agent_registered: { type: 'gauge', help: '1 while the agent is connected to a master' },
  tepui_agent_tasks: { type: 'gauge', labels: ['state'], help: 'Tasks on this agent that have not ended' },
  tepui_agent_resources_capacity: {
    type: 'gauge',
    labels: ['resource'],
    help: 'What the agent has, in CPUs, MB or units',
  },
  tepui_agent_resources_allocated: {
    type: 'gauge',
    labels: ['resource'],
    help: "The resources that the agent's tasks and executors hold",
  },
  tepui_agent_start_duration_seconds: {
    type: 'histogram',
    help: 'From the start of a task or executor until its process runs, with fetching and image pulls',
  },
  tepui_agent_health_check_failing: {
    type: 'gauge',
    labels: ['check'],
    help: '1 while this health check of the host fails',
  },
  tepui_agent_history_lines_total: {
    type: 'counter',
    labels: ['outcome'],
    help: 'Lines that were `sent` to a history store or `dropped`, counted once for each store',
  },
  tepui_task_cpu_seconds_total: {
    type: 'counter',
    labels: TASK,
    help: `CPU time of a running task or executor; at most ${MAX_MEASURED} of them`,
  },
  tepui_task_cpus_requested: { type: 'gauge', labels: TASK, help: 'The CPUs that the task requested' },
  tepui_task_memory_bytes: { type: 'gauge', labels: TASK, help: "The task's resident memory" },
  tepui_task_memory_requested_bytes: { type: 'gauge', labels: TASK, help: 'The memory that it requested' },
  tepui_task_disk_bytes: {
    type: 'gauge',
    labels: TASK,
    help: 'The size of its sandbox, where disk limits are enforced',
  },
} as const satisfies Record<string, MetricDefinition>;

/** Renders the agent's Prometheus metrics. Only the tasks that are visible in `seen` get series; none do if it is null. */
export async function renderAgentMetrics(context: CallContext, seen: CallContext | null): Promise<string> {
  const { monitor } = context;
  const gauges = metricsOf(context);
  const states = ['staging', 'starting', 'running', 'killing'];
  const resources = (...suffixes: string[]): MetricSample[] =>
    samplesByLabel(
      'resource',
      ['cpus', 'mem', 'disk', 'gpus'].map((name) => [
        name,
        suffixes.reduce((sum, suffix) => sum + gauges[`slave/${name}_${suffix}`]!, 0),
      ]),
    );
  const measured = (seen === null ? [] : containersOf(seen, false).slice(0, MAX_MEASURED)).map(
    (container) => ({
      labels: { framework_id: container.framework_id!.value, task_id: container.executor_id!.value },
      usage: container.resource_statistics!,
    }),
  );
  const perTask = (read: (usage: mesos.ResourceStatistics) => number | string | undefined): MetricSample[] =>
    measured
      .map(({ labels, usage }): MetricSample => [labels, Number(read(usage))])
      .filter(([, value]) => !Number.isNaN(value));
  const own = buildFamilies(AGENT_METRICS, {
    tepui_agent_registered: gauges['slave/registered']!,
    tepui_agent_tasks: samplesByLabel(
      'state',
      states.map((state) => [state, gauges[`slave/tasks_${state}`]!]),
    ),
    tepui_agent_resources_capacity: resources('total'),
    tepui_agent_resources_allocated: resources('used', 'revocable_used'),
    tepui_agent_start_duration_seconds: monitor?.starts ?? [],
    tepui_agent_health_check_failing: samplesByLabel(
      'check',
      Array.from(monitor?.checks.verdicts ?? [], ([name, why]) => [name, Number(why !== null)]),
    ),
    tepui_agent_history_lines_total: samplesByLabel('outcome', Object.entries(monitor?.shipped ?? {})),
    tepui_task_cpu_seconds_total: perTask(
      (one) => (one.cpus_user_time_secs ?? NaN) + (one.cpus_system_time_secs ?? 0),
    ),
    tepui_task_cpus_requested: perTask((one) => one.cpus_soft_limit),
    tepui_task_memory_bytes: perTask((one) => one.mem_rss_bytes),
    tepui_task_memory_requested_bytes: perTask((one) => one.mem_soft_limit_bytes),
    tepui_task_disk_bytes: perTask((one) => one.disk_used_bytes),
  });
  return renderMetrics([...processFamilies(), ...((await monitor?.families()) ?? []), ...own]);
}
