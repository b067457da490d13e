import { TepuiError, formatDuration, type ErrorCode, type SessionId } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import {
  errorFromRefusal,
  coordinationService,
  retryAdviceFor,
  type WireRefusal,
} from '../../protocol/wire/index.js';
import type { PendingCall, SettleCall } from './calls.js';
import type { MasterConnection } from './master-connection.js';
import { CallPipeline, type CallRules } from './pipeline.js';
import { isDenial, memberAnswered } from './refusals.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** The fields that every request in a session carries besides its body. */
export interface CallStamp {
  readonly session: SessionId;
  readonly sequence: number;
  readonly acknowledgedBelow: number;
}

/**
 * Writes a call to the stream. Returns false if the stream's buffer is now full, in which case `drained` is called
 * later.
 */
export type Send<Body> = (number: CallStamp, body: Body) => boolean;

/** The options that a session passes on to its pipeline. `PipelineOptions` describes them. */
export interface CallSessionOptions {
  readonly world: SystemPorts;
  readonly window: number;
  readonly queueLimit: number;
  readonly callTimeoutMs: number;
  readonly answerTimeoutMs: number;
  readonly cutOffTimeoutMs?: number;
  readonly graceMsPerCall?: number;
  readonly alsoRepeatable?: ErrorCode;
  stuck(error: TepuiError, keep: boolean): void;
  trouble(): TepuiError;
}

type SessionState =
  | { readonly kind: 'none' }
  | { readonly kind: 'opening' }
  | { readonly kind: 'open'; readonly id: SessionId; readonly timeoutMs: number; usedAt: number }
  /**
   * The masters have expired the session. Replies to calls in flight still arrive, but no further call is sent in it.
   */
  | { readonly kind: 'expired' };

const OPEN_TIMEOUT_MS = 2000;
/**
 * The most sequence numbers that the client uses from its oldest unanswered call onwards. The masters keep at most
 * 1,024 replies per session, and can drop a reply only after the client has received all earlier ones.
 */
const MAX_SEQUENCE_SPAN = 1000;

/**
 * Runs calls at most once over streams that may break (Raft thesis §6.3). Every call has a sequence number in a session
 * that the masters replicate. Each new stream resends the unanswered calls with their old numbers, and the masters
 * answer a repeated number with the stored reply instead of running the call again.
 *
 * A call ends with its value, with an error that means "not done", or with an unknown outcome. The client sends no
 * keep-alives: the masters keep the session alive while a stream that has named it is open.
 */
export class CallSession<Body, Value> {
  private readonly options: CallSessionOptions;
  private readonly pipeline: CallPipeline<Body, Value>;
  private state: SessionState = { kind: 'none' };
  private connection: MasterConnection | null = null;
  private closed = false;
  private firstOpened = 0;

  constructor(options: CallSessionOptions, rules: CallRules<Body> | null = null) {
    this.options = options;
    this.pipeline = new CallPipeline(
      {
        ...options,
        span: MAX_SEQUENCE_SPAN,
        readOnly: false,
        maySend: () => this.ensureOpen(),
      },
      rules,
    );
  }

  get id(): SessionId | null {
    return this.state.kind === 'open' ? this.state.id : null;
  }

  /** The revision at which the first session was opened, or 0 before that. */
  get firstRevision(): number {
    return this.firstOpened;
  }

  /** With `isFirst`, the call goes ahead of those that wait. */
  submit(body: Body, settle: SettleCall<Value>, isFirst: boolean = false): void {
    this.pipeline.submit(body, settle, isFirst);
  }

  /** Sends the calls that have become ready. */
  resume(): void {
    this.pipeline.pump();
  }

  /** Rejects the pending calls for which `matches` is true. */
  reject(matches: (call: PendingCall<Body, Value>) => boolean, error: TepuiError): void {
    this.pipeline.reject(matches, error);
  }

  /** Calls `done` once a session is open. If there is none, it opens a session over this connection. */
  prepare(connection: MasterConnection, done: (error: TepuiError | null) => void): void {
    this.leaveIdleSession();
    if (this.state.kind === 'open') done(null);
    else this.open(connection, done);
  }

  /** Starts sending calls on a new stream. */
  attach(connection: MasterConnection, send: Send<Body>): void {
    this.connection = connection;
    this.pipeline.attach(connection, (sequence, body) => {
      const { state } = this;
      if (state.kind !== 'open') return true;
      state.usedAt = this.now();
      return send(
        { session: state.id, sequence, acknowledgedBelow: this.pipeline.calls.acknowledgedBelow },
        body,
      );
    });
  }

  /** Stops using the stream, which is lost. The calls in flight may or may not have arrived. */
  detach(): void {
    this.connection = null;
    this.pipeline.detach();
    this.leaveExpiredSession();
  }

  drained(): void {
    this.pipeline.drained();
  }

  /**
   * Records that the master has sent an event. `allowedSilenceMs` is how long the master says that it may be silent, or
   * 0 if it did not say.
   */
  heardEvent(allowedSilenceMs: number): void {
    if (allowedSilenceMs > 0) this.pipeline.extendTimeouts(allowedSilenceMs);
    else this.pipeline.recordMessage();
  }

  /**
   * Reserves a sequence number for a call that the owner sends outside the pipeline, such as SUBSCRIBE. The call must
   * be safe to run twice.
   */
  reserveStamp(): CallStamp {
    const sequence = this.pipeline.calls.reserveSequence();
    const session = this.id ?? ('' as SessionId);
    return {
      session,
      sequence,
      acknowledgedBelow: Math.min(sequence, this.pipeline.calls.acknowledgedBelow),
    };
  }

  answered(sequence: number, value: Value): void {
    this.pipeline.answered(sequence, value);
    this.leaveExpiredSession();
  }

  refused(sequence: number, refusal: WireRefusal): void {
    this.refusedWith(sequence, errorFromRefusal(refusal));
  }

  refusedWith(sequence: number, error: TepuiError): void {
    const call = this.pipeline.calls.get(sequence);
    if (call !== undefined && call.unresolvedAttempts > 1 && isDenial(error)) {
      // A master checks the policies before it looks for a stored reply, so a denial says nothing about earlier attempts.
      const message = `the call may have taken effect, but its repetition was refused: ${error.message}`;
      this.reject((other) => other === call, new TepuiError('OUTCOME_UNKNOWN', message, { cause: error }));
    } else if (retryAdviceFor(error) !== 'NEW_SESSION') {
      this.pipeline.refused(sequence, error);
    } else if (call !== undefined) {
      this.pipeline.recordReply();
      // This transmission certainly did not run, but earlier transmissions of the same call may have.
      this.pipeline.calls.markNotDone(call);
      if (this.state.kind === 'open') this.state = { kind: 'expired' };
    }
    this.leaveExpiredSession();
  }

  /**
   * Rejects all pending calls. Returns the id of the open session, which the caller should close at a master, or null.
   */
  close(): SessionId | null {
    const { id } = this;
    this.closed = true;
    this.connection = null;
    this.pipeline.close();
    this.state = { kind: 'none' };
    return id;
  }

  private now(): number {
    return this.options.world.clock.monotonicMs();
  }

  /**
   * Returns whether a session is open. If there is none, it starts to open one, and the calls are sent on the same
   * stream afterwards.
   */
  private ensureOpen(): boolean {
    this.leaveIdleSession();
    // The last call in flight of an expired session may have timed out instead of being answered, so check here too.
    this.leaveExpiredSession();
    const { connection } = this;
    if (this.state.kind === 'none' && connection !== null) {
      this.open(connection, (error) => {
        if (this.connection !== connection) return;
        if (error === null) this.pipeline.pump();
        else this.options.stuck(error, memberAnswered(error));
      });
    }
    return this.state.kind === 'open';
  }

  private open(connection: MasterConnection, done: (error: TepuiError | null) => void): void {
    this.state = { kind: 'opening' };
    connection.call(coordinationService.methods.openSession, {}, OPEN_TIMEOUT_MS).then(
      ({ session, timeout_ms: timeoutMs, index }) => {
        if (this.closed) return;
        this.firstOpened ||= index;
        if (this.state.kind === 'opening') {
          this.state = { kind: 'open', id: session as SessionId, timeoutMs, usedAt: this.now() };
        }
        done(null);
      },
      (cause: unknown) => {
        if (this.closed) return;
        if (this.state.kind === 'opening') this.state = { kind: 'none' };
        done(asTepuiError(cause));
      },
    );
  }

  /**
   * Abandons a session that has no calls and was unused for half of its timeout. It might expire before the next call
   * arrives, because no stream has named it. Opening a new session loses nothing.
   */
  private leaveIdleSession(): void {
    const { state } = this;
    if (state.kind !== 'open' || !this.pipeline.calls.isIdle) return;
    if (this.now() - state.usedAt < state.timeoutMs / 2) return;
    this.state = { kind: 'none' };
  }

  /**
   * Abandons an expired session once none of its calls is in flight. Calls that certainly did not run move to the front
   * of the next session. The others reject with SESSION_EXPIRED, because their outcome is unknown.
   */
  private leaveExpiredSession(): void {
    const { calls } = this.pipeline;
    if (this.state.kind !== 'expired' || calls.inFlight > 0) return;
    this.state = { kind: 'none' };
    const carried: PendingCall<Body, Value>[] = [];
    const lost: PendingCall<Body, Value>[] = [];
    for (const [sequence, call] of calls.entries()) {
      calls.remove(sequence);
      (call.unresolvedAttempts === 0 ? carried : lost).push(call);
    }
    calls.requeueFirst(carried);
    for (const call of lost) {
      const after = formatDuration(this.now() - call.submittedAt);
      call.settle(
        new TepuiError(
          'SESSION_EXPIRED',
          `the session expired ${after} after the call, before its reply came`,
        ),
      );
    }
    this.pipeline.pump();
  }
}
