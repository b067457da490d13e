import { mesosCodecs, type mesos } from '../../../protocol/wire/index.js';
import { DemandSum, type ResourceConsumer } from '../../common/demand-sum.js';
import { runKey, runOfTask, type RunRef, type TaskToRun } from '../../common/types.js';

/** The tasks of one executor run that are not terminal. */
export interface LiveRunTasks<Task> {
  readonly live: Set<Task>;
  /** The live tasks that have volumes. This field and `demand` omit a pod's tasks, which have their own containers. */
  readonly withVolumes: Set<Task>;
  readonly demand: DemandSum;
}

const demands: WeakMap<TaskToRun, ResourceConsumer> = new WeakMap();

/** An index of the agent's tasks by executor run, so that a change to one task never reads the others. */
export class RunTaskIndex<Task extends { readonly task: TaskToRun }> {
  private readonly runs: Map<string, LiveRunTasks<Task>> = new Map();

  of(run: RunRef): LiveRunTasks<Task> {
    return this.runs.get(runKey(run)) ?? { live: new Set(), withVolumes: new Set(), demand: new DemandSum() };
  }

  add(record: Task): void {
    const { task } = record;
    const run = runOfTask(task);
    if (run === undefined) return;
    const tasks = this.of(run);
    this.runs.set(runKey(run), tasks);
    tasks.live.add(record);
    if (task.executor === undefined) return;
    tasks.demand.add(demandOfTask(task));
    if (task.volumes !== undefined) tasks.withVolumes.add(record);
  }

  /** Removes a record from the index, if it is there. */
  delete(record: Task): void {
    const { task } = record;
    const run = runOfTask(task);
    const tasks = run && this.runs.get(runKey(run));
    if (tasks?.live.delete(record) !== true) return;
    if (tasks.live.size === 0) this.runs.delete(runKey(run!));
    tasks.withVolumes.delete(record);
    if (task.executor !== undefined) tasks.demand.subtract(demandOfTask(task));
  }
}

/** Returns the task's resources and limits. Callers rely on getting the same object for the same task. */
export function demandOfTask(task: TaskToRun): ResourceConsumer {
  let demand = demands.get(task);
  if (demand === undefined) {
    const { resources = scalarsOf(task), limits = {} } = infoOf(task) ?? {};
    demand = { resources, limits };
    demands.set(task, demand);
  }
  return demand;
}

export function infoOf(task: TaskToRun): mesos.TaskInfo | undefined {
  const encoded = task.info ?? task.executor?.taskInfo;
  return encoded === undefined ? undefined : mesosCodecs.taskInfo.decode(Buffer.from(encoded, 'base64'));
}

function scalarsOf({ resources: { cpus, memMb, diskMb } }: TaskToRun): mesos.Resource[] {
  const amounts = Object.entries({ cpus, mem: memMb, disk: diskMb });
  return amounts.map(([name, value]) => ({ name, type: 'SCALAR', scalar: { value } }));
}
