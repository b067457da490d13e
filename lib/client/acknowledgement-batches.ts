import type { TaskId, Timers } from '../base/index.js';
import { errorOf, type SchedulerReply, type SchedulerRequest } from '../wire/index.js';
import type { Settle } from './calls.js';
import type { Call } from './mesos.js';

/** A request before it has a number. */
export type RequestBody = Pick<SchedulerRequest, 'call' | 'acknowledgements'>;
export type AcceptedReply = Extract<SchedulerReply, { readonly kind: 'accepted' }>;

interface Gathered {
  readonly call: Extract<Call, { readonly type: 'ACKNOWLEDGE' }>;
  readonly settle: Settle<number>;
}

/** No task has so long an id. A longer acknowledgement is sent alone, so that its size cannot fail the others. */
const LONGEST_GATHERED = 1024;

/** Submits a framework's calls in order. Acknowledgements that follow each other in one turn become one call. */
export class AcknowledgementBatches {
  /** Acknowledgements that the master takes in one call; 0 if it takes only ACKNOWLEDGE. */
  limit = 0;
  private readonly timers: Timers;
  private readonly send: (body: RequestBody, settle: Settle<AcceptedReply>) => void;
  private gathered: Gathered[] = [];

  constructor(timers: Timers, send: AcknowledgementBatches['send']) {
    this.timers = timers;
    this.send = send;
  }

  submit(call: Call, settle: Settle<number>): void {
    if (this.limit === 0 || call.type !== 'ACKNOWLEDGE' || isOversized(call)) {
      this.flush();
      return this.sendAlone(call, settle);
    }
    const count = this.gathered.push({ call, settle });
    if (count >= this.limit) this.flush();
    else if (count === 1) this.timers.soon(() => this.flush());
  }

  flush(): void {
    const batch = this.gathered;
    if (batch.length === 0) return;
    this.gathered = [];
    if (batch.length === 1) return this.sendEach(batch);
    const acknowledgements = batch.map(({ call: { acknowledge } }) => ({
      taskId: acknowledge.task_id.value as TaskId,
      uuid: acknowledge.uuid,
    }));
    this.send({ call: { type: 'UNKNOWN' }, acknowledgements }, (error, reply) => {
      if (error === null) return settleEach(batch, reply!);
      // The call reached a master of an older release, or a cluster that has one again, or one with lower limits.
      if (error.code === 'UNSUPPORTED' || error.code === 'TOO_LARGE') return this.sendEach(batch);
      for (const { settle } of batch) settle(error);
    });
  }

  private sendEach(batch: readonly Gathered[]): void {
    for (const { call, settle } of batch) this.sendAlone(call, settle);
  }

  private sendAlone(call: Call, settle: Settle<number>): void {
    this.send({ call }, (error, reply) => settle(error, reply?.index));
  }
}

function isOversized({ acknowledge: { task_id, uuid } }: Gathered['call']): boolean {
  return task_id.value.length + uuid.length > LONGEST_GATHERED;
}

function settleEach(batch: readonly Gathered[], { index, exceptions = [] }: AcceptedReply): void {
  const errors = new Map(exceptions.map(({ position, refusal }) => [position, errorOf(refusal)]));
  for (const [position, { settle }] of batch.entries()) settle(errors.get(position) ?? null, index);
}
