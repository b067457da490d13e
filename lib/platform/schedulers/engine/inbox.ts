import { TepuiError } from '../../../base/primitives/index.js';
import type { CallReply, ProposalOutcome } from '../../../consensus/replica/index.js';
import { apiRefusal, retryAdviceOf, type api } from '../../../protocol/wire/index.js';
import { answersCodec } from '../records.js';
import { taskLabel } from '../task-info.js';
import type { CommitDraft } from './draft.js';
import { ForgottenIds, StaleRequest } from './forgotten.js';
import type { PlanningParts, StepRemarks } from './planning.js';
import { timeLimit } from './ports.js';
import { clientFault, planStep, taskIdOf } from './steps.js';

const WAITING_CALLS = 1_000;
const SLICE_MS = 8;

interface OpenCall {
  readonly call: api.SchedulerCall;
  readonly reply: (reply: CallReply) => void;
  /** An answer for each step that has been planned. */
  readonly answers: api.StepAnswer[];
  /** The notices for the client, by their text. */
  readonly notices: Map<string, api.AttachReplyNotice>;
  /** Whether the next step waits for a registry, so that the call ends with the answers before it. */
  isPostponed: boolean;
  /** Whether a command of the call's last step has been applied, which shows that this master still led then. */
  isConfirmed: boolean;
  failure: TepuiError | null;
}

function isComplete({ call, answers, isPostponed, failure }: OpenCall): boolean {
  return failure !== null || isPostponed || answers.length === call.steps.length;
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
  private readonly parts: PlanningParts;
  private readonly forgotten = new ForgottenIds();
  private readonly calls: OpenCall[] = [];

  constructor(parts: PlanningParts) {
    this.parts = parts;
  }

  get isEmpty(): boolean {
    return this.calls.length === 0;
  }

  add(call: api.SchedulerCall, reply: OpenCall['reply']): void {
    if (this.calls.length < WAITING_CALLS)
      this.calls.push({
        call,
        reply,
        answers: [],
        notices: new Map(),
        isPostponed: false,
        isConfirmed: false,
        failure: null,
      });
    else reply(failedCall(new TepuiError('OVERLOADED', `${WAITING_CALLS} calls wait for this scheduler`)));
  }

  /** Plans the waiting calls' steps, until the draft is full, a step must wait for the next commit, or the time slice is over. */
  plan(draft: CommitDraft): void {
    const hasTime = timeLimit(this.parts.ports, SLICE_MS);
    for (const open of this.calls) {
      open.failure ??= clientFault(draft.state, draft.head, open.call);
      while (!isComplete(open)) if (draft.isFull || !this.planNext(draft, open) || !hasTime()) return;
    }
  }

  /** Answers the calls that are complete. Call it when every command of the draft has been decided. */
  settle(): void {
    const { replica } = this.parts.ports;
    while (this.calls[0] !== undefined && isComplete(this.calls[0])) {
      const { reply, answers, notices, failure, isConfirmed } = this.calls.shift()!;
      const { revision } = replica.stateMachine;
      const answer = (isLeader: boolean): void => {
        if (!isLeader)
          reply(failedCall(new TepuiError('OUTCOME_UNKNOWN', 'the leader has lost its leadership')));
        else if (failure !== null) reply(failedCall(failure));
        else
          reply({
            ok: true,
            revision,
            body: answersCodec.encode({ answers, notices: [...notices.values()] }),
          });
      };
      if (isConfirmed && failure === null) answer(true);
      else replica.verifyLeadership(answer);
    }
  }

  failAll(error: TepuiError): void {
    for (const { reply } of this.calls.splice(0)) reply(failedCall(error));
  }

  private planNext(draft: CommitDraft, open: OpenCall): boolean {
    const { parts, forgotten } = this;
    const { call, answers, notices } = open;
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
    const remarks: StepRemarks = {
      isEarlierResult: false,
      isPostponed: false,
      notify: (kind, message) => notices.set(message, { kind, id: '', message }),
    };
    try {
      const isPlanned = planStep({ draft, call, forgotten, remarks, listener, ...parts }, prepared);
      open.isPostponed = remarks.isPostponed;
      if (!isPlanned) return open.isPostponed;
      const id = taskIdOf(step);
      if (step.submit === undefined || draft.enqueued.has(id)) answers.push({ id });
      else answers.push({ id, joined: true, ...(remarks.isEarlierResult && { earlier_run: true }) });
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      if (error instanceof StaleRequest) open.failure = error;
      else answers.push(refusedStep(step, error));
    }
    return true;
  }
}
