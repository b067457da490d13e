import { type ProposalOutcome } from '../../../consensus/replica/index.js';
import type { FrameworkId, NodeId, SessionId } from '../../../base/primitives/index.js';
import { FAILED_OVER } from '../../../consensus/state/index.js';
import { accountOf, type Access } from '../../../protocol/auth/index.js';
import type { SchedulerReply, SchedulerRequest } from '../../../protocol/wire/index.js';
import { proposeWhile, type MasterContext } from '../context.js';
import type { LivenessReporter } from '../liveness/index.js';
import { actsForAll } from './authorize.js';
import type { SchedulerCalls } from './calls.js';
import type { FrameworkStream } from './framework-stream.js';
import type { CallOf } from './job.js';
import {
  answerOfOutcome,
  refused,
  refusedBy,
  replyOf,
  type CallAnswer,
  type CallAnswerCallback,
} from './replies.js';
import type { FrameworkStreams } from './streams.js';
import { subscribeCommand } from './subscribe-command.js';
import {
  NO_CONDITIONS,
  authorizeConditions,
  authorizeFence,
  misplacedRefusal,
  namingOperation,
  withConditions,
  type CallConditions,
} from './transactions.js';
import type { SchedulerLimits } from './types.js';

const SESSION_ID_LENGTH = 16;

interface SchedulerRequestParts {
  readonly limits: SchedulerLimits;
  readonly streams: FrameworkStreams;
  readonly calls: SchedulerCalls;
  readonly liveness: LivenessReporter;
  readonly node: () => NodeId;
}

/**
 * Checks a scheduler's request against its stream and its session. It proposes a SUBSCRIBE itself, and passes every other
 * call to `SchedulerCalls`.
 */
export class SchedulerRequests {
  private readonly context: MasterContext;
  private readonly parts: SchedulerRequestParts;

  constructor(context: MasterContext, parts: SchedulerRequestParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Handles a request that came without a stream. */
  call(request: SchedulerRequest, done: (reply: SchedulerReply) => void, access: Access): void {
    this.noteSession(request.session);
    const answered = (answer: CallAnswer): void => done(replyOf(request.sequence, answer));
    const frameworkId = request.call.framework_id?.value as FrameworkId | undefined;
    if (frameworkId === undefined) return answered(refused('INVALID_ARGUMENT', 'framework_id is missing'));
    const misplaced = misplacedRefusal(request, null);
    if (misplaced !== null) return answered(misplaced);
    const sender = { instance: request.instance ?? 0, access };
    this.run(request, sender, NO_CONDITIONS, frameworkId, this.parts.streams.of(frameworkId), answered);
  }

  private run(
    request: SchedulerRequest,
    { instance, access }: Pick<FrameworkStream, 'instance' | 'access'>,
    conditions: CallConditions,
    frameworkId: FrameworkId,
    stream: FrameworkStream | null,
    answered: CallAnswerCallback,
  ): void {
    const isCallerCurrent = (): boolean => stream?.isCurrent !== false;
    this.parts.calls.run({
      call: request.call,
      frameworkId,
      access,
      stamp: request,
      instance,
      conditions,
      stream,
      isCallerCurrent,
      answered,
    });
  }

  request(stream: FrameworkStream, request: SchedulerRequest): void {
    const { state } = stream;
    if (state.kind === 'closed') return;
    const { session, sequence, call, transaction } = request;
    this.noteSession(session);
    // This master may not have applied the session's opening yet, so do not require that the session exists.
    if (session.length === SESSION_ID_LENGTH) stream.session = session;
    if (!stream.beginRequest()) {
      const message = `${this.parts.limits.requestsPerStream} requests of this stream are not answered yet`;
      return stream.refuse(sequence, refused('OVERLOADED', message));
    }
    const answered = (answer: CallAnswer): void =>
      stream.answer(
        sequence,
        transaction === undefined ? answer : namingOperation(answer, transaction),
        call.type === 'SUBSCRIBE',
      );
    const misplaced = misplacedRefusal(request, stream.treeCaller);
    if (misplaced !== null) return answered(misplaced);
    if (call.type === 'SUBSCRIBE') return this.subscribeOnceCurrent(stream, call, request, answered);
    if (state.kind !== 'subscribed') {
      return answered(refused('FRAMEWORK_DISCONNECTED', `${call.type} before SUBSCRIBED`));
    }
    const { frameworkId } = state;
    if (call.framework_id?.value !== frameworkId) {
      const message = `the call has framework_id ${call.framework_id?.value ?? ''}, but this stream belongs to framework ${frameworkId}`;
      return answered(refused('INVALID_ARGUMENT', message));
    }
    const conditions = authorizeConditions(this.context, stream.treeCaller, stream.fence, transaction);
    if ('kind' in conditions) answered(conditions);
    else this.run(request, stream, conditions, frameworkId, stream, answered);
  }

  noteSession(session: SessionId): void {
    // Report only sessions that exist. An unknown session id could be megabytes long, and would make the liveness
    // report too large to send.
    if (this.context.replica.stateMachine.sessions.get(session) !== null)
      this.parts.liveness.sessionAlive(session);
  }

  /**
   * Catches up with the leader, and then subscribes. A lagging master could mistake another principal's framework for a
   * new one, and skip the check of its owner.
   */
  private subscribeOnceCurrent(
    stream: FrameworkStream,
    call: CallOf<'SUBSCRIBE'>,
    request: SchedulerRequest,
    answered: CallAnswerCallback,
  ): void {
    const { replica } = this.context;
    if (actsForAll(stream.access)) return this.subscribe(stream, call, request, answered);
    replica.read((unread) => {
      if (unread === null) this.subscribe(stream, call, request, answered);
      else answered(refused(unread.code, unread.message));
    });
  }

  subscribe(
    stream: FrameworkStream,
    call: CallOf<'SUBSCRIBE'>,
    { instance = 0, fence }: Pick<SchedulerRequest, 'instance' | 'fence'>,
    answered: (answer: CallAnswer) => void,
  ): void {
    if (stream.state.kind !== 'open') {
      return answered(refused('INVALID_ARGUMENT', `SUBSCRIBE on a stream that is ${stream.state.kind}`));
    }
    try {
      const connection = { member: this.parts.node(), stream: stream.number };
      const command = subscribeCommand(this.context, call, {
        connection,
        streamId: stream.streamId,
        access: stream.access,
        term: stream.term,
        instance,
      });
      stream.fence = fence === undefined ? null : authorizeFence(this.context, stream.treeCaller!, fence);
      stream.instance = instance;
      stream.subscribing(command.frameworkId);
      const waits = (): boolean => stream.state.kind === 'subscribing';
      const fenced = withConditions(command, { fence: stream.fence, transaction: null });
      const decided = (outcome: ProposalOutcome): void => {
        const answer = answerOfOutcome(outcome);
        if (stream.state.kind === 'closed') return;
        // A scheduler that has lost gets the same last event as one that is replaced while it is connected.
        if (answer.kind === 'refused' && answer.code === FAILED_OVER.code) stream.finish(FAILED_OVER.message);
        answered(answer);
        if (answer.kind === 'accepted') return;
        if (answer.outcomeUnknown) stream.fail('OUTCOME_UNKNOWN', answer.message);
        else stream.reopen();
      };
      proposeWhile(this.context, waits, fenced, decided, accountOf(stream.access));
    } catch (error) {
      answered(refusedBy(error));
    }
  }
}
