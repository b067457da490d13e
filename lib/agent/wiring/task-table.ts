// Connects the table of tasks to the agent's other parts.
import { must } from '../../base/primitives/index.js';
import type { mesos } from '../../protocol/wire/index.js';
import type { AgentCheckpoint } from '../tasks/checkpoint/checkpoint.js';
import { EXECUTOR_TIMING } from '../tasks/executors/types.js';
import type { Supervisor } from '../tasks/supervisor/port.js';
import type { AgentFitness } from '../control/host/fitness.js';
import type { Containers } from '../tasks/isolation/containers.js';
import { givenHostAddress } from '../common/host-address.js';
import { infoOf } from '../tasks/checkpoint/run-tasks.js';
import { executorSandboxOf, sandboxOf } from '../common/names.js';
import { AGENT_LIMITS, AGENT_TIMING, type AgentOptions } from '../options.js';
import { executorProcess, taskProcess } from '../tasks/processes/names.js';
import { executorOrder, taskOrder, type OrderContext } from '../tasks/processes/order.js';
import type { Sandboxes } from '../tasks/processes/sandboxes.js';
import { AgentTaskTable } from '../tasks/table.js';
import { runOfTask, type TaskToRun } from '../common/types.js';
import type { Outbox } from '../tasks/updates/outbox.js';
import type { ProductCollector } from '../tasks/work/products.js';

interface TableParts {
  readonly context: OrderContext;
  readonly checkpoint: AgentCheckpoint;
  readonly supervisor: Supervisor;
  readonly outbox: Outbox;
  readonly sandboxes: Sandboxes;
  readonly containers: Containers;
  readonly fitness: AgentFitness;
  readonly products: ProductCollector;
}

export function makeTable(options: AgentOptions, parts: TableParts): AgentTaskTable {
  const { maxTasks, maxStarts } = { ...AGENT_LIMITS, ...options.limits };
  const { confirmationMs, volumeWaitMs } = { ...AGENT_TIMING, ...options.timing };
  const executorTiming = { ...EXECUTOR_TIMING, ...options.executors };
  const { clock, timers, random, logger } = options;
  const { context, checkpoint, supervisor, outbox, sandboxes, containers } = parts;
  const { directory } = context;
  const networksOf = (task: TaskToRun): readonly mesos.NetworkInfo[] => {
    const run = runOfTask(task);
    const names = [taskProcess(task), ...(run === undefined ? [] : [executorProcess(run)])];
    return names.flatMap((name) => containers.get(name) ?? []).flatMap((one) => containers.networks(one));
  };
  return new AgentTaskTable({
    checkpoint,
    supervisor,
    outbox,
    clock,
    timers,
    random,
    logger,
    maxTasks,
    maxStarts,
    products: parts.products,
    fault: () => parts.fitness.fault,
    startTiming: options.monitor?.starts,
    executorTiming,
    confirmationMs,
    volumeWaitMs,
    onAdmitted: ({ executor }) => executor && containers.update(executorProcess(executor.run)),
    // For a task with volumes, wait only until its processes are gone. The volumes' next user then need not wait for the
    // removal of the container's network and files.
    destroyContainer: (task) =>
      task.volumes === undefined
        ? containers.destroy(taskProcess(task))
        : containers.vacate(taskProcess(task)),
    taskOrder: (agentId, task) => taskOrder(context, agentId, task),
    executorOrder: (agentId, executor, token) => executorOrder(context, agentId, executor, token),
    networksOf,
    containerIdOf: (task) =>
      (
        containers.get(taskProcess(task)) ??
        (task.executor && containers.get(executorProcess(task.executor.run)))
      )?.id,
    imageDigestOf: (task) => {
      const container = containers.get(taskProcess(task));
      return container && containers.imageDigest(container);
    },
    architectureWarningOf: (task) => {
      const container = containers.get(taskProcess(task));
      return container && containers.architectureWarning(container);
    },
    unkeptVolumesOf: (task) => {
      const container = containers.get(taskProcess(task));
      return container === undefined ? [] : containers.unkeptVolumes(container);
    },
    replacedVariablesOf: (task) => {
      const container = containers.get(taskProcess(task));
      return container && containers.replacedVariables(container);
    },
    imageHealthcheckOf: (task) => {
      const container = containers.get(taskProcess(task));
      return container && containers.imageHealthcheck(container);
    },
    sandboxOf: (task) => sandboxOf(directory, task),
    networkPidOf: (task) => {
      const container = containers.get(taskProcess(task));
      return container && containers.programPid(container);
    },
    probeTarget: (task) => ({
      address: networksOf(task)[0]?.ip_addresses?.[0]?.ip_address ?? null,
      hostAddress: () => givenHostAddress(infoOf(task)),
      holdsPort: (port) => holdsPort(infoOf(task), port),
      inside: (command) =>
        containers.inside(must(containers.get(taskProcess(task)), 'the task runs'), command, 'check'),
    }),
    onTaskRemoved: (task) => void sandboxes.retire(sandboxOf(directory, task)),
    onExecutorRemoved: (run) => void sandboxes.retire(executorSandboxOf(directory, run)),
  });
}

function holdsPort(task: mesos.TaskInfo | undefined, port: number): boolean {
  return (task?.resources ?? [])
    .flatMap(({ name, ranges }) => (name === 'ports' ? (ranges?.range ?? []) : []))
    .some(({ begin, end }) => Number(begin) <= port && port <= Number(end));
}
