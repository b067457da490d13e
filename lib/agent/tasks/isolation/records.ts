import { createHash } from 'node:crypto';
import { mesosCodecs, readStoredInputs, readTaskLaunch } from '../../../protocol/wire/index.js';
import type { AgentModel, ExecutorRecord } from '../checkpoint/model.js';
import { demandOfTask, infoOf } from '../checkpoint/run-tasks.js';
import { DemandSum } from '../../common/demand-sum.js';
import type { SpawnOrder } from '../supervisor/port.js';
import { executorSandboxOf, sandboxOf } from '../../common/names.js';
import { runsForTeam } from '../processes/identity.js';
import { executorProcess, keyWithoutRevision, taskProcess } from '../processes/names.js';
import { executorOrder, taskOrder, type OrderContext } from '../processes/order.js';
import {
  runOfTask,
  taskKey,
  type AttachedVolume,
  type AgentPod,
  type TaskRef,
  type TaskToRun,
} from '../../common/types.js';
import type { Container } from './types.js';

/** Describes containers from the agent's checkpoint, so isolation needs no records of its own. */
export class ContainerRecords {
  private readonly model: AgentModel;
  private readonly context: OrderContext;

  constructor(model: AgentModel, context: OrderContext) {
    this.model = model;
    this.context = context;
  }

  describe(name: TaskRef): Container | undefined {
    const executor = this.executorOf(name);
    if (executor !== undefined) return this.ofExecutor(executor);
    const task = this.taskOf(name);
    return task === undefined ? undefined : this.ofTask(task);
  }

  /** The order that the container's process had before any isolator changed it. */
  orderOf({ name }: Container): SpawnOrder | undefined {
    const { agentId } = this.model;
    if (agentId === null) return undefined;
    const [run, task] = [this.executorOf(name), this.taskOf(name)];
    const order =
      run === undefined
        ? task && taskOrder(this.context, agentId, task)
        : executorOrder(this.context, agentId, run.executor, run.token);
    return order === undefined || 'problem' in order ? undefined : order;
  }

  /** The persistent volumes of a command task, or of an executor and its tasks that are not terminal. */
  volumesOf({ name }: Container): AttachedVolume[] {
    const run = this.executorOf(name)?.executor;
    if (run === undefined) return [...(this.taskOf(name)?.volumes ?? [])];
    const tasks = [...this.model.runTasks.of(run).withVolumes].filter((one) => !one.waitsForVolumes);
    return [run, ...tasks.map(({ task }) => task)].flatMap(({ volumes = [] }) => volumes);
  }

  /** Returns the process names of the live tasks with a restart policy, whose containers exist even without a process. */
  restartable(): TaskRef[] {
    return [...this.model.tasks.values()]
      .filter(({ task, terminal, waitsForVolumes }) => task.restartPolicy && !terminal && !waitsForVolumes)
      .map(({ task }) => taskProcess(task));
  }

  podOf({ name }: Container): AgentPod | undefined {
    return this.taskOf(name)?.pod;
  }

  /** Returns the revision of the launch that created the container. */
  revisionOf({ name }: Container): number {
    return this.executorOf(name)?.executor.revision ?? this.taskOf(name)?.launchRevision ?? 0;
  }

  private executorOf({ frameworkId, taskId }: TaskRef): ExecutorRecord | undefined {
    // An executor's process name is its run's key without the framework id. See `runKey`.
    return this.model.executors.get(frameworkId + taskId);
  }

  private taskOf(name: TaskRef): TaskToRun | undefined {
    const task = this.model.tasks.get(keyWithoutRevision(name))?.task;
    return task !== undefined && taskProcess(task).taskId === name.taskId ? task : undefined;
  }

  private ofTask(task: TaskToRun): Container {
    const name = taskProcess(task);
    const { directory } = this.context;
    const info = infoOf(task);
    const stored = readStoredInputs(task.authorized, info);
    const hash = createHash('sha256').update(`${directory.root}\0${taskKey(name)}`);
    return {
      id: hash.digest('hex').slice(0, 32),
      name,
      frameworkId: task.frameworkId,
      executorId: runOfTask(task)?.executorId ?? task.taskId,
      role: task.role,
      sandbox: sandboxOf(directory, task),
      ...(info === undefined ? {} : { task: info }),
      launch: readTaskLaunch(task.frameworkId, info),
      ...(stored && { stored }),
      ...(task.restartPolicy && { restartable: true }),
      ...(task.isBalancer && { isBalancer: true }),
      ...(runsForTeam(task) && { ofTeam: true }),
      ...(task.held && { held: true }),
      pid: null,
      tasks: () => [demandOfTask(task)],
    };
  }

  private ofExecutor({ executor, containerId }: ExecutorRecord): Container {
    const { runTasks } = this.model;
    const encoded = Buffer.from(executor.executorInfo, 'base64');
    const info = encoded.length === 0 ? undefined : mesosCodecs.executorInfo.decode(encoded);
    const own = DemandSum.of([info ?? {}]);
    return {
      id: containerId,
      name: executorProcess(executor),
      frameworkId: executor.frameworkId,
      executorId: executor.executorId,
      role: executor.role,
      sandbox: executorSandboxOf(this.context.directory, executor),
      ...(info && { executor: info }),
      launch: readTaskLaunch(executor.frameworkId, info),
      ...(runsForTeam(executor) && { ofTeam: true }),
      pid: null,
      tasks: () =>
        [...runTasks.of(executor).live].flatMap(({ task }) => (task.executor ? demandOfTask(task) : [])),
      sums: () => [own, runTasks.of(executor).demand],
    };
  }
}
