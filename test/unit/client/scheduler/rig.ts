import assert from 'node:assert/strict';
import type { FrameworkId } from '../../../../lib/base/primitives/index.js';
import {
  Scheduler,
  type ListedTask,
  type ListedTaskState,
  type RunSpec,
  type SchedulerOptions,
  type TepuiError,
} from '../../../../lib/client/index.js';
import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { keepAlive } from '../../cluster/master/world.js';
import { SchedulerRig } from '../../platform/schedulers/rig.js';

export function task(id: string, more: Partial<RunSpec> = {}): RunSpec {
  return { id, command: 'true', cpus: 0.1, memMb: 32, ...more };
}

export function failureOf(promise: Promise<unknown>): Promise<TepuiError> {
  return promise.then(
    () => assert.fail('it succeeded'),
    (error: TepuiError) => error,
  );
}

/** A master and the agent `a1` in virtual time, with clients of the scheduler `s`. */
export class ClientRig extends SchedulerRig {
  constructor(agentProtocol?: number) {
    super();
    keepAlive(this, [this.addAgent('a1', undefined, 1, [], agentProtocol)]);
  }

  /** Starts a replica, without letting time pass. */
  campaign(more: Partial<SchedulerOptions> = {}): Promise<Scheduler> {
    return Scheduler.start(this.optionsOf(more), this.clientPorts);
  }

  replica(more: Partial<SchedulerOptions> = {}): Promise<Scheduler> {
    return this.awaited(this.campaign(more));
  }

  /** Connects a program that is no replica. */
  submitter(more: Partial<SchedulerOptions> = {}): Promise<Scheduler> {
    return this.awaited(Scheduler.connect(this.optionsOf(more), this.clientPorts));
  }

  listed(scheduler: Scheduler, state?: ListedTaskState): Promise<ListedTask[]> {
    const list = async (): Promise<ListedTask[]> => {
      const tasks = [];
      for await (const one of scheduler.tasks(state === undefined ? {} : { state })) tasks.push(one);
      return tasks;
    };
    return this.awaited(list());
  }

  async running(scheduler: Scheduler, id: string): Promise<ListedTask> {
    for (let waitedMs = 0; waitedMs < 60_000; waitedMs += 100) {
      const found = (await this.listed(scheduler, 'running')).find((one) => one.id === id);
      if (found !== undefined) return found;
      await this.pass(100);
    }
    assert.fail(`${id} does not run`);
  }

  /** Waits until the task runs, ends its attempt, and lets the clients learn that. */
  async end(
    scheduler: Scheduler,
    id: string,
    state: keyof typeof TASK_STATE = 'FINISHED',
  ): Promise<ListedTask> {
    const attempt = await this.running(scheduler, id);
    this.report(scheduler.frameworkId as FrameworkId, attempt.taskId, 1, TASK_STATE[state]);
    await this.pass(200);
    return attempt;
  }

  get noticeKinds(): string[] {
    return this.notices.map(({ kind }) => kind);
  }

  private optionsOf(more: Partial<SchedulerOptions>): SchedulerOptions {
    const onNotice: SchedulerOptions['onNotice'] = (notice) => void this.notices.push(notice);
    return { name: 's', addresses: ['m1:1'], user: 'nobody', onNotice, ...more };
  }
}
