import { STEPS_PER_REQUEST, TepuiError } from '../../base/primitives/index.js';
import { schedulersService, type Given, type api } from '../../protocol/wire/index.js';
import type { MasterRequests } from '../connection/requests.js';
import { TASK_ID, wireSpecOf } from '../scheduler/spec.js';
import { listedTaskOf } from '../scheduler/task-info.js';
import type { ListedTask, ListedTaskState, RunSpec } from '../scheduler/types.js';
import { checkArgument } from '../tree/arguments.js';
import { refusalError } from '../tree/channel.js';

const { listScheduledTasks, updateScheduler } = schedulersService.methods;

/** A scheduler's name, or an item of `Operator.schedulers`. A name alone means the caller's scheduler, or its team's. */
export type SchedulerSelector =
  string | { readonly name: string; readonly principal?: string | undefined; readonly id?: string };

/** A scheduler's record of one task. */
export interface ScheduledTaskRecord extends ListedTask {
  /** With `taskId`, it names the latest attempt for `Operator.taskFiles`, which reads its logs. */
  readonly frameworkId: string;
  /** How the latest attempt ended, such as TASK_FAILED, and the name of a Mesos `TaskStatus.Reason`. Both may be empty. */
  readonly attemptState: string;
  readonly reason: string;
  /** What a successful task wrote to `$TEPUI_RESULT`. Only `get` returns it, and `stderr`. */
  readonly value: Uint8Array | null;
  /** The last 4 KiB of a failed task's standard error. */
  readonly stderr: string;
  /** Why `get` has left out the value or the outputs of a task that has succeeded, such as PERMISSION_DENIED. */
  readonly unreadable: TepuiError | null;
}

/** The options of `operator.scheduledTasks.list`. */
export interface ListScheduledTasksOptions {
  /** Default: all states. */
  readonly states?: readonly ListedTaskState[];
  /** Lists only the ids after this one. Pass the `next` of the previous page. */
  readonly after?: string;
  /** At most 1,000, which is the default. */
  readonly limit?: number;
}

/** One page of a scheduler's tasks. `next` is null on the last page. */
export interface ScheduledTaskPage {
  readonly index: number;
  readonly items: readonly ScheduledTaskRecord[];
  readonly next: string | null;
}

/** A task that `cancel` or `forget` has left as it was, and why. */
export interface RefusedTask {
  readonly id: string;
  readonly error: TepuiError;
}

/** The tasks of schedulers, from their own records, as `operator.scheduledTasks`. To wait for results, use `Scheduler.connect`. */
export class ScheduledTasks {
  private readonly send: MasterRequests['send'];

  constructor(send: MasterRequests['send']) {
    this.send = send;
  }

  /** Lists one page of tasks in the order of their ids. */
  async list(
    scheduler: SchedulerSelector,
    { states = [], after, limit }: ListScheduledTasksOptions = {},
  ): Promise<ScheduledTaskPage> {
    const phases = states.map((state) => state.toUpperCase() as api.ScheduledTaskInfoPhase);
    const request = { scheduler: nameOf(scheduler), phases, after, limit };
    const { index, items, next } = await this.send(listScheduledTasks, request, true);
    return { index, items: items.map(recordOf), next: next || null };
  }

  /** Returns one task with its value or the end of its standard error. Rejects with UNKNOWN_TASK. */
  async get(scheduler: SchedulerSelector, id: string): Promise<ScheduledTaskRecord> {
    const name = nameOf(scheduler);
    const { answers } = await this.send(updateScheduler, { scheduler: name, steps: [{ watch: id }] }, true);
    const { refusal, task } = answers[0]!;
    if (refusal !== undefined) throw refusalError(refusal);
    if (task === undefined || task.phase === 'UNKNOWN')
      throw new TepuiError(
        'UNKNOWN_TASK',
        `the scheduler ${JSON.stringify(name.name)} has no task ${JSON.stringify(id)}`,
      );
    return recordOf(task);
  }

  /** Queues a task in a scheduler that exists, like `Scheduler.submit`. The id makes the call safe to repeat. */
  async submit(scheduler: SchedulerSelector, spec: RunSpec & { readonly id: string }): Promise<void> {
    checkArgument("a task's id", spec.id, TASK_ID);
    const request = { scheduler: nameOf(scheduler), steps: [{ submit: { spec: wireSpecOf(spec) } }] };
    const { refusal } = (await this.send(updateScheduler, request, 'changes-once')).answers[0]!;
    if (refusal !== undefined) throw refusalError(refusal);
  }

  /** Takes tasks out of the queue or kills them, without a retry. Resolves with the unknown ones. */
  cancel(scheduler: SchedulerSelector, ids: readonly string[]): Promise<RefusedTask[]> {
    return this.change(scheduler, 'cancel', ids);
  }

  /** Deletes the records of ended tasks, so that their ids can run again. Resolves with those that have not ended. */
  forget(scheduler: SchedulerSelector, ids: readonly string[]): Promise<RefusedTask[]> {
    return this.change(scheduler, 'forget', ids);
  }

  private async change(
    scheduler: SchedulerSelector,
    step: 'cancel' | 'forget',
    ids: readonly string[],
  ): Promise<RefusedTask[]> {
    const refused: RefusedTask[] = [];
    for (let first = 0; first < ids.length; first += STEPS_PER_REQUEST) {
      const some = ids.slice(first, first + STEPS_PER_REQUEST);
      const request = { scheduler: nameOf(scheduler), steps: some.map((id) => ({ [step]: id })) };
      const { answers } = await this.send(updateScheduler, request, 'changes-once');
      for (const [i, { refusal }] of answers.entries())
        if (refusal !== undefined) refused.push({ id: some[i]!, error: refusalError(refusal) });
    }
    return refused;
  }
}

function nameOf(scheduler: SchedulerSelector): Given<api.SchedulerName> {
  if (typeof scheduler === 'string') return { name: scheduler };
  const { name, principal, id } = scheduler;
  return { name, principal, id };
}

function recordOf(info: api.ScheduledTaskInfo): ScheduledTaskRecord {
  const { framework_id: frameworkId, state: attemptState, reason, value = null, stderr } = info;
  const unreadable = info.phase === 'SUCCEEDED' && info.error !== undefined ? refusalError(info.error) : null;
  return { ...listedTaskOf(info), frameworkId, attemptState, reason, value, stderr, unreadable };
}
