import assert from 'node:assert/strict';
import type { FrameworkId, TepuiError } from '../../../../lib/base/primitives/index.js';
import { CALL_METHODS } from '../../../../lib/cluster/master/index.js';
import type { CallReply } from '../../../../lib/consensus/replica/index.js';
import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import {
  callCodec,
  headsNamed,
  readTask,
  type SchedulerHead,
  type StoredTask,
} from '../../../../lib/platform/schedulers/records.js';
import { FULL_ACCESS } from '../../../../lib/protocol/auth/index.js';
import type { Caller } from '../../../../lib/protocol/net/index.js';
import { schedulersService, type Given, type api } from '../../../../lib/protocol/wire/index.js';
import { SchedulerRig } from './rig.js';

export const ANYONE: Caller = {
  peer: '127.0.0.1:1',
  certificate: null,
  access: FULL_ACCESS,
  metadata: () => null,
};

export function submit(id: string, more: Given<api.ScheduledTask> = {}): Given<api.SchedulerStep> {
  return { submit: { spec: { id, shell: 'true', cpus: 1, mem_mb: 32, ...more } } };
}

/** Drives the scheduler `s` through UpdateScheduler, and reads its records. */
export class QueueRig extends SchedulerRig {
  get head(): SchedulerHead {
    return headsNamed(this.stateMachine, 's')[0]!;
  }

  async steps(
    steps: Given<api.SchedulerStep>[],
    settings: Given<api.SchedulerSettings> = {},
    name = 's',
  ): Promise<readonly api.StepAnswer[]> {
    const codec = schedulersService.methods.updateScheduler.request;
    const request = codec.decode(
      codec.encode({ scheduler: { name }, steps, settings } as unknown as api.UpdateSchedulerRequest),
    );
    const { answers } = (await this.awaited(
      this.handlers.updateScheduler(request, ANYONE),
    )) as api.UpdateSchedulerReply;
    await this.pass(50);
    return answers;
  }

  /** Sends steps to the leader as a master does for a stream, and returns the code of the call's error. */
  async forward(steps: Given<api.SchedulerStep>[], seenIndex: number): Promise<TepuiError['code'] | 'ok'> {
    const call = {
      scheduler_id: this.head.id,
      origin: { kind: 'anonymous' },
      seen_index: seenIndex,
      steps: steps.map((step) => ({ step })),
    };
    const body = callCodec.encode(call as unknown as api.SchedulerCall);
    const reply = await this.awaited(
      new Promise<CallReply>((done) =>
        this.group.member(1).callLeader(CALL_METHODS.schedulerSteps, body, done),
      ),
    );
    return reply.ok ? 'ok' : reply.code;
  }

  task(id: string): StoredTask | null {
    return readTask(this.stateMachine, this.head.id, id);
  }

  phases(...ids: string[]): (string | undefined)[] {
    return ids.map((id) => this.task(id)?.phase);
  }

  /** Ends the running attempt of a task, and returns its Mesos task id. */
  async end(id: string, state: keyof typeof TASK_STATE = 'FINISHED'): Promise<string> {
    const { phase, record } = this.task(id)!;
    assert.equal(phase, 'RUNNING');
    this.report(record.framework_id as FrameworkId, record.task_id, 1, TASK_STATE[state]);
    await this.pass(50);
    return record.task_id;
  }

  async summary(): Promise<api.SchedulerSummary> {
    const reply = await this.awaited(this.handlers.listSchedulers({ name: 's', framework_id: '' }, ANYONE));
    return (reply as api.ListSchedulersReply).items[0]!;
  }
}
