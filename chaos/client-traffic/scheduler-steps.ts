// Finds what a `Scheduler` program does in the messages of the service `Schedulers`, whatever its language.
import path from 'node:path';
import { unbatch } from '../../lib/protocol/net/index.js';
import { schedulersService, type api } from '../../lib/protocol/wire/index.js';
import type { ProgramCall } from '../workloads/program/evidence.js';
import type { EmitDecoded, StreamDecoder } from './decoder.js';
import { outcomeOf } from './grpc-methods.js';

const { attach, updateScheduler, removeScheduler } = schedulersService.methods;

type StepsRequest = Pick<api.AttachRequest, 'open' | 'steps'> & { readonly scheduler?: api.SchedulerName };
type StepsReply = Pick<api.AttachReply, 'answers'> & Partial<Pick<api.AttachReply, 'tasks'>>;

interface StepsCodecs {
  readonly request: { decode(bytes: Uint8Array): StepsRequest };
  readonly response: { decode(bytes: Uint8Array): StepsReply };
}

/** Returns a decoder for a new stream of the method with this path, or null if that method takes no steps. */
export function stepsDecoder(methodPath: string, stream: number, emit: EmitDecoded): StreamDecoder | null {
  if (methodPath === attach.path) return new StepsDecoder(attach, stream, emit);
  if (methodPath === updateScheduler.path) return new StepsDecoder(updateScheduler, stream, emit);
  if (methodPath !== removeScheduler.path) return null;
  // A removal tears the framework down, as the step `finish` does.
  const removal = {
    request: { decode: () => ({ steps: [{ finish: { retention_ms: 0, leave_open_tasks: false } }] }) },
    response: { decode: () => ({ answers: [{ id: '' }] }) },
  };
  return new StepsDecoder(removal, stream, emit);
}

/** A stream counts as a subscription once its replica is activated, or at its first reply if it is not a replica's. */
class StepsDecoder implements StreamDecoder {
  isSubscribed = false;
  private readonly codecs: StepsCodecs;
  private readonly stream: number;
  private readonly emit: EmitDecoded;
  /** The steps without an answer, oldest first. `id` is null for a step that is no call. */
  private readonly unanswered: { readonly step: api.SchedulerStep; readonly id: string | null }[] = [];
  private calls = 0;
  private scheduler = '';
  private needsNoActivation = false;
  private lock: string | null = null;

  constructor(codecs: StepsCodecs, stream: number, emit: EmitDecoded) {
    this.codecs = codecs;
    this.stream = stream;
    this.emit = emit;
  }

  request(message: Buffer): void {
    for (const bytes of unbatch(message)) {
      const { open, steps, scheduler = open?.scheduler } = this.codecs.request.decode(bytes);
      this.scheduler = scheduler?.name ?? this.scheduler;
      this.needsNoActivation ||= open?.replica_id === '';
      for (const step of steps) this.sent(step);
    }
  }

  reply(message: Buffer): void {
    for (const bytes of unbatch(message)) {
      const { tasks = [], answers } = this.codecs.response.decode(bytes);
      if (this.needsNoActivation) this.subscribe();
      for (const task of tasks) this.received(task);
      for (const answer of answers) this.answered(answer);
    }
  }

  end(): void {
    const outcome = { kind: 'unknown', reason: 'the stream ended before the reply' } as const;
    for (const { id } of this.unanswered) if (id !== null) this.emit({ kind: 'outcome', id, outcome });
  }

  private sent(step: api.SchedulerStep): void {
    const call = callOf(step);
    const id = call && `${this.stream} ${this.calls++}`;
    this.unanswered.push({ step, id });
    if (step.activate !== undefined) {
      this.lock = path.posix.dirname(step.activate.contender);
      this.emit({ kind: 'activation', lock: this.lock, token: step.activate.token });
    }
    if (step.watch !== undefined) this.emit({ kind: 'watch', task: step.watch });
    if (call === null) return;
    // Without an id, a submission cannot be told from the next one.
    const isNamed = call.kind !== 'submit' || call.task !== '';
    const retryKey = `${this.scheduler} ${JSON.stringify(call)}`;
    this.emit({ kind: 'call', id: id!, call, ...(isNamed && { retryKey }) });
  }

  private answered({ refusal, id: taskId, task }: api.StepAnswer): void {
    const { step, id } = this.unanswered.shift()!;
    const outcome = outcomeOf(refusal === undefined ? null : { code: refusal.code, outcomeUnknown: false });
    if (id !== null) this.emit({ kind: 'outcome', id, outcome });
    if (refusal !== undefined) return;
    if (step.activate !== undefined) this.subscribe();
    if (step.finish !== undefined && this.lock !== null) this.emit({ kind: 'finished', lock: this.lock });
    if (step.submit !== undefined) this.emit({ kind: 'work', key: `${this.scheduler} submits ${taskId}` });
    if (task !== undefined) this.received(task);
  }

  private received({ order, task_id: task, state }: api.ScheduledTaskInfo): void {
    if (order === 0) return;
    const notice = { kind: 'update', task, state } as const;
    this.emit({ kind: 'work', key: `${this.scheduler} gets ${order} ${task}`, notice });
  }

  private subscribe(): void {
    if (!this.isSubscribed) this.emit({ kind: 'notice', notice: { kind: 'subscribed' } });
    this.isSubscribed = true;
  }
}

function callOf({ submit, cancel, forget, commit, finish }: api.SchedulerStep): ProgramCall | null {
  if (submit !== undefined) return { kind: 'submit', task: submit.spec?.id ?? '' };
  if (cancel !== undefined) return { kind: 'kill', task: cancel };
  if (forget !== undefined) return { kind: 'write', text: `forget ${forget}` };
  if (commit !== undefined) return { kind: 'write', text: `commit the result of ${commit.id}` };
  return finish === undefined ? null : { kind: 'teardown' };
}
