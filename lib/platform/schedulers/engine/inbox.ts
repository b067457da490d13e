import { TepuiError } from '../../../base/primitives/index.js';
import type { CallReply, ProposalOutcome } from '../../../consensus/replica/index.js';
import { apiRefusal, retryAdviceOf, type api } from '../../../protocol/wire/index.js';
import { answersCodec } from '../records.js';
import { taskLabel } from '../task-info.js';
import type { CommitDraft } from './draft.js';
import { ForgottenIds, StaleRequest } from './forgotten.js';
import { timeLimit, type SchedulerPorts } from './ports.js';
import type { QueueQuota } from './quota.js';
import { clientFault, planStep, taskIdOf } from './steps.js';

const WAITING_CALLS = 1_000;
const SLICE_MS = 8;

interface OpenCall {
  readonly call: api.SchedulerCall;
  readonly reply: (reply: CallReply) => void;
  /** An answer for each step that has been planned. */
  readonly answers: api.StepAnswer[];
  /** Whether a command of the call's last step has been applied, which shows that this master still led then. */
  isConfirmed: boolean;
  failure: TepuiError | null;
}

export function failedCall({ code, message, certainty }: TepuiError): CallReply {
  return { ok: false, code, message, unknown: certainty === 'unknown' };
}

/** Returns the error of a command that failed or whose outcome is unknown, or null after a success. */
export function errorOfOutcome(outcome: ProposalOutcome): TepuiError | null {
  if (outcome.kind === 'unknown') return new TepuiError('OUTCOME_UNKNOWN', outcome.message);
  const result = outcome.kind === 'applied' ? outcome.result : { ...outcome, ok: false as const };
  return result.ok ? null : new TepuiError(result.code, result.message);
}

export function refusedStep(step: api.SchedulerStep, error: TepuiError): api.StepAnswer {
  const id = taskIdOf(step);
  const message = step.submit?.spec ? `${taskLabel(step.submit.spec)}: ${error.message}` : error.message;
  return { id, refusal: apiRefusal(new TepuiError(error.code, message, { notDone: true })) };
}

/** Queues clients' calls for one scheduler's next commit. Their steps are planned in the order of arrival. */
export class Inbox {
  private readonly ports: SchedulerPorts;
  private readonly quota: QueueQuota;
  private readonly forgotten = new ForgottenIds();
  private readonly calls: OpenCall[] = [];

  constructor(ports: SchedulerPorts, quota: QueueQuota) {
    this.ports = ports;
    this.quota = quota;
  }

  get isEmpty(): boolean {
    return this.calls.length === 0;
  }

  add(call: api.SchedulerCall, reply: OpenCall['reply']): void {
    if (this.calls.length < WAITING_CALLS)
      this.calls.push({ call, reply, answers: [], isConfirmed: false, failure: null });
    else reply(failedCall(new TepuiError('OVERLOADED', `${WAITING_CALLS} calls wait for this scheduler`)));
  }

  /** Plans the waiting calls' steps, until the draft is full, a step must wait for the next commit, or the time slice is over. */
  plan(draft: CommitDraft): void {
    const hasTime = timeLimit(this.ports, SLICE_MS);
    for (const open of this.calls) {
      const { call, answers } = open;
      open.failure ??= clientFault(draft.state, draft.head, call);
      while (open.failure === null && answers.length < call.steps.length)
        if (draft.isFull || !this.planNext(draft, open) || !hasTime()) return;
    }
  }

  /** Answers the calls that are complete. Call it when every command of the draft has been decided. */
  settle(): void {
    const { replica } = this.ports;
    const isComplete = ({ call, answers, failure }: OpenCall): boolean =>
      failure !== null || answers.length === call.steps.length;
    while (this.calls[0] !== undefined && isComplete(this.calls[0])) {
      const { reply, answers, failure, isConfirmed } = this.calls.shift()!;
      const { revision } = replica.stateMachine;
      const answer = (isLeader: boolean): void => {
        if (!isLeader)
          reply(failedCall(new TepuiError('OUTCOME_UNKNOWN', 'the leader has lost its leadership')));
        else if (failure !== null) reply(failedCall(failure));
        else reply({ ok: true, revision, body: answersCodec.encode({ index: revision, answers }) });
      };
      if (isConfirmed && failure === null) answer(true);
      else replica.verifyLeadership(answer);
    }
  }

  failAll(error: TepuiError): void {
    for (const { reply } of this.calls.splice(0)) reply(failedCall(error));
  }

  private planNext(draft: CommitDraft, open: OpenCall): boolean {
    const { ports, quota, forgotten } = this;
    const { call, answers } = open;
    const position = answers.length;
    const prepared = call.steps[position]!;
    const step = prepared.step!;
    const listener = () => (outcome: ProposalOutcome) => {
      const error = errorOfOutcome(outcome);
      open.isConfirmed ||= outcome.kind === 'applied' && position === call.steps.length - 1;
      if (error === null) return;
      const operation =
        outcome.kind === 'applied' && !outcome.result.ok ? outcome.result.operation : undefined;
      if (step.activate !== undefined && operation === 0)
        answers[position] = refusedStep(step, new TepuiError('LOCK_LOST', error.message));
      else if (operation !== undefined && step.activate === undefined)
        answers[position] = { ...refusedStep(step, error), failed_operation: operation };
      else if (error.code === 'BAD_VERSION')
        open.failure ??= new TepuiError('OVERLOADED', 'the scheduler has changed meanwhile');
      else if (retryAdviceOf(error.code) === 'NEVER') answers[position] = refusedStep(step, error);
      else open.failure ??= error;
    };
    try {
      if (!planStep({ ports, draft, call, quota, forgotten, listener }, prepared)) return false;
      const id = taskIdOf(step);
      answers.push(step.submit !== undefined && !draft.enqueued.has(id) ? { id, joined: true } : { id });
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      if (error instanceof StaleRequest) open.failure = error;
      else answers.push(refusedStep(step, error));
    }
    return true;
  }
}
