import {
  TepuiError,
  type AgentId,
  type FrameworkId,
  type OfferId,
  type TaskId,
} from '../../../base/primitives/index.js';
import { NO_RESOURCES } from '../../../base/resources/index.js';
import {
  CONVERSIONS_PER_COMMAND,
  type Accept,
  type AcceptOperation,
  type AcceptTask,
} from '../../../consensus/state/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { OwnerUnrecorded, recordOwner } from '../access/owner-records.js';
import { refuseMsOf } from '../allocator/filters.js';
import type { MasterContext } from '../context.js';
import { CALL_METHODS } from '../numbers.js';
import { decodeRejected, encodeAcceptCall, encodeDeclineCall } from '../offers/call-codec.js';
import { termOfOffer } from '../offers/offer-id.js';
import { stepsOf, taskInfosOf, validateStep } from './accept-steps.js';
import { ContentCheck } from './authorize-content.js';
import {
  checkCallSize,
  checkedStamp,
  inSession,
  type CallOf,
  type SchedulerCallJob,
  type SessionStamp,
} from './job.js';
import { droppedNotices, errorNotices, type StepError } from './launch-faults.js';
import { withLaunchHook } from './launch-hook.js';
import type { PendingAccepts } from './launches-under-way.js';
import { UNJUDGED, type LeaderCalls } from './leader-calls.js';
import type { FrameworkNotice } from './notices.js';
import type { HttpCallSession } from './own-session.js';
import { UidMissing, assignUid } from './owner-uids.js';
import type { AcceptStep } from './step.js';
import { accepted, refusedBy, type CallAnswer, type CallAnswerCallback } from './replies.js';

export interface AcceptsHost {
  readonly context: MasterContext;
  readonly leader: LeaderCalls;
  readonly launches: PendingAccepts;
  readonly session: HttpCallSession;
  readonly notify: (frameworkId: FrameworkId, notice: FrameworkNotice) => void;
}

type AcceptCall = CallOf<'ACCEPT'>['accept'];

/**
 * Handles ACCEPT and DECLINE on the master that received them. It validates each call and forwards it to the leader,
 * because only the leader knows the outstanding offers.
 */
export class Accepts {
  private readonly host: AcceptsHost;

  constructor(host: AcceptsHost) {
    this.host = host;
  }

  /** Validates an ACCEPT and forwards it to the leader. If this throws a TepuiError, nothing was forwarded. */
  accept(job: SchedulerCallJob, call: AcceptCall): void {
    const { tasksPerLaunch } = this.host.context.replica.stateMachine.limits;
    let steps = stepsOf(call.operations ?? []);
    const tasks = steps.reduce((sum, step) => sum + taskInfosOf(step).length, 0);
    const others = steps.filter(({ kind }) => kind === 'operation').length;
    // Apply enforces these limits too. Check them early, because one call can hold so many tasks that encoding them
    // would stall this master for seconds.
    if (tasks > tasksPerLaunch)
      throw new TepuiError('TOO_LARGE', `${tasks} tasks in one launch; the limit is ${tasksPerLaunch}`);
    if (others > CONVERSIONS_PER_COMMAND)
      throw new TepuiError(
        'TOO_LARGE',
        `${others} operations in one ACCEPT; the limit is ${CONVERSIONS_PER_COMMAND}`,
      );
    const { context } = this.host;
    if (context.launchHook !== undefined)
      steps = stepsOf(withLaunchHook(context, context.launchHook, job.frameworkId, call.operations ?? []));
    if (steps.length === 0 && job.conditions.transaction !== null)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'an ACCEPT with a transaction needs a task or another operation',
      );
    if (steps.length === 0) this.decline(job, call);
    else this.acceptSteps(job, call, steps);
  }

  private acceptSteps(
    job: SchedulerCallJob,
    call: AcceptCall,
    steps: readonly AcceptStep[],
    recorded = 0,
  ): void {
    try {
      if (job.stamp === null) this.acceptEach(job, call, steps);
      else this.acceptWhole(job, checkedStamp(job.stamp), call, steps);
    } catch (error) {
      const { context } = this.host;
      if (error instanceof UidMissing)
        this.acceptAfter(job, call, steps, assignUid(context, error.owner), recorded);
      else if (error instanceof OwnerUnrecorded)
        this.acceptAfter(job, call, steps, recordOwner(context.replica, error, recorded), recorded + 1);
      else throw error;
    }
  }

  /** Repeats an ACCEPT once a uid or an owner is recorded. Later calls about its tasks wait meanwhile. */
  private acceptAfter(
    job: SchedulerCallJob,
    call: AcceptCall,
    steps: readonly AcceptStep[],
    committed: Promise<void>,
    recorded: number,
  ): void {
    const taskIds = steps.flatMap(taskInfosOf).map(({ task_id }) => task_id.value as TaskId);
    const end = this.host.launches.begin(job.frameworkId, taskIds);
    void committed
      .then(() => this.acceptSteps(job, call, steps, recorded))
      .catch((error: unknown) => job.answered(refusedBy(error)))
      .finally(end);
  }

  decline({ frameworkId, stream, answered }: SchedulerCallJob, call: mesos.CallDecline): void {
    const offerIds = idsOf(call);
    stream?.forgetAnsweredOffers(offerIds);
    const body = encodeDeclineCall({
      frameworkId,
      offerIds,
      refuseMs: refuseMsOf(call.filters?.refuse_seconds),
    });
    this.host.leader.call(CALL_METHODS.decline, body, answered);
  }

  /** Handles an ACCEPT over gRPC. Either all steps succeed or none does, and the reply reports the result. */
  private acceptWhole(
    job: SchedulerCallJob,
    stamp: SessionStamp,
    call: AcceptCall,
    steps: readonly AcceptStep[],
  ): void {
    const content = new ContentCheck(this.host.context.replica.stateMachine, job.access, job.frameworkId);
    const operations = steps.map((step) => {
      const operation = validateStep(this.host.context, job, step, content);
      if (!(operation instanceof TepuiError)) return operation;
      if (step.kind !== 'task') throw new TepuiError(operation.code, operation.message);
      const task = step.info.task_id.value;
      throw new TepuiError(operation.code, `task ${task}: ${operation.message}`, { fields: { task } });
    });
    const command = acceptCommand(job, call, 'whole', operations);
    const other = tasksOf(operations).find((task) => task.agentId !== command.agentId);
    if (other !== undefined)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `tasks for two agents in one ACCEPT: ${command.agentId} and ${other.agentId}`,
      );
    const body = this.encode(job, call, stamp, command);
    const end = this.begin(job, operations);
    const done = (answer: CallAnswer): void => {
      job.answered(answer);
      end(answer);
    };
    this.send(job, call, body, (answer) =>
      job.conditions.transaction === null ? done(answer) : this.addFailedOperation(stamp, answer, done),
    );
  }

  /** Adds the position of a refused operation from the session's stored result, because the leader's reply lacks it. */
  private addFailedOperation(
    { session, sequence }: SessionStamp,
    answer: CallAnswer,
    done: CallAnswerCallback,
  ): void {
    if (answer.kind === 'accepted' || answer.outcomeUnknown) return done(answer);
    if (answer.code === 'INVALID_OFFER' || UNJUDGED.has(answer.code)) return done(answer);
    const { replica } = this.host.context;
    replica.read(() => {
      const stored = replica.stateMachine.sessions.lookup(session, sequence);
      const operation = stored.kind === 'answered' && !stored.result.ok ? stored.result.operation : undefined;
      done(operation === undefined ? answer : { ...answer, failedOperation: operation });
    });
  }

  /**
   * Handles an ACCEPT over HTTP as Mesos does. The call itself succeeds, and each step that fails gets a status update.
   */
  private acceptEach(job: SchedulerCallJob, call: AcceptCall, steps: readonly AcceptStep[]): void {
    const { frameworkId } = job;
    const valid: AcceptStep[] = [];
    const operations: AcceptOperation[] = [];
    const errors: StepError[] = [];
    const content = new ContentCheck(this.host.context.replica.stateMachine, job.access, job.frameworkId);
    for (const step of steps) {
      const operation = validateStep(this.host.context, job, step, content);
      if (operation instanceof TepuiError)
        errors.push({ step, message: operation.message, code: operation.code });
      else {
        valid.push(step);
        operations.push(operation);
      }
    }
    const end = this.begin(job, operations);
    const finish = (answer: CallAnswer, notices: readonly FrameworkNotice[] = []): void => {
      for (const notice of notices) this.host.notify(frameworkId, notice);
      job.answered(answer);
      end(answer);
    };
    const decided = (answer: CallAnswer, body: Uint8Array): void => {
      const { stateMachine } = this.host.context.replica;
      const nowMs = this.host.context.clock.wallMs();
      if (answer.kind === 'accepted') {
        const rejected = decodeRejected(body).map(({ index, message }) => ({ step: valid[index]!, message }));
        return finish(
          answer,
          [...errors, ...rejected].flatMap((error) => this.report(frameworkId, error, nowMs)),
        );
      }
      const dropped = droppedNotices(stateMachine, frameworkId, steps, answer, nowMs);
      finish(dropped === null ? answer : accepted(0), dropped ?? []);
    };
    this.host.session.next((stamp, release) => {
      try {
        const body = this.encode(job, call, stamp, acceptCommand(job, call, 'mesos', operations));
        this.send(job, call, body, (answer, reply) => {
          release();
          decided(answer, reply);
        });
      } catch (error) {
        release();
        finish(refusedBy(error));
      }
    }, finish);
  }

  private begin(
    { frameworkId, access }: SchedulerCallJob,
    operations: readonly AcceptOperation[],
  ): (answer: CallAnswer) => void {
    const taskIds = tasksOf(operations).map(({ taskId }) => taskId);
    const end = this.host.launches.begin(frameworkId, taskIds);
    const traced = this.host.context.probes?.accepting?.(frameworkId, taskIds, access);
    return (answer) => {
      traced?.(answer.kind === 'refused' ? answer.code : null);
      end();
    };
  }

  /**
   * Returns the status updates that report a failed step. An operation without an id gets no status, so its failure is
   * logged instead.
   */
  private report(frameworkId: FrameworkId, error: StepError, nowMs: number): FrameworkNotice[] {
    const notices = errorNotices(error, nowMs);
    if (notices.length === 0)
      this.host.context.logger.warn({ frameworkId, why: error.message }, 'an operation was dropped');
    return notices;
  }

  private encode(job: SchedulerCallJob, call: AcceptCall, stamp: SessionStamp, command: Accept): Uint8Array {
    const body = encodeAcceptCall({
      offerIds: idsOf(call),
      refuseMs: refuseMsOf(call.filters?.refuse_seconds),
      launch: inSession(stamp, job.instance, command),
      fence: job.conditions.fence,
      transaction: job.conditions.transaction,
    });
    checkCallSize(this.host.context.replica.stateMachine, body);
    return body;
  }

  private send(
    job: SchedulerCallJob,
    call: AcceptCall,
    body: Uint8Array,
    done: (answer: CallAnswer, reply: Uint8Array) => void,
  ): void {
    job.stream?.forgetAnsweredOffers(idsOf(call));
    this.host.leader.call(CALL_METHODS.accept, body, done);
  }
}

function idsOf({ offer_ids: ids = [] }: mesos.CallDecline): OfferId[] {
  return ids.map(({ value }) => value as OfferId);
}

function tasksOf(operations: readonly AcceptOperation[]): AcceptTask[] {
  const tasks: AcceptTask[] = [];
  for (const operation of operations) if (operation.type !== 'convert') tasks.push(...operation.tasks);
  return tasks;
}

/**
 * Builds the `accept` command with placeholders. The leader fills in the agent, role, term, subscription and offered
 * resources from the offers.
 */
function acceptCommand(
  { frameworkId }: SchedulerCallJob,
  call: AcceptCall,
  rules: Accept['rules'],
  operations: readonly AcceptOperation[],
): Accept {
  return {
    kind: 'accept',
    frameworkId,
    agentId: tasksOf(operations)[0]?.agentId ?? ('' as AgentId),
    role: '*',
    term: termOfOffer(idsOf(call)[0] ?? '') ?? 0,
    subscription: 0,
    offered: NO_RESOURCES,
    rules,
    operations,
  };
}
