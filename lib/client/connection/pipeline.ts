import {
  TepuiError,
  backoffMs,
  formatDuration,
  type BackoffOptions,
  type ErrorCode,
  type TimerHandle,
} from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { operatorService } from '../../protocol/wire/index.js';
import { CallTable, type PendingCall, type SettleCall } from './calls.js';
import type { MasterConnection } from './master-connection.js';
import { keepsSequence } from './refusals.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** Rules for single calls, for a pipeline whose calls are not all alike. */
export interface CallRules<Body> {
  /** Returns whether the call may be sent now. If not, the later calls wait behind it. */
  isReady(body: Body): boolean;
  /** Returns whether the call is still tried after `callTimeoutMs`. */
  outlivesDeadline(body: Body): boolean;
}

export interface PipelineOptions {
  readonly world: SystemPorts;
  /** The most calls that may be in flight at once. */
  readonly window: number;
  /**
   * The limit on the distance between the sequence numbers of the oldest unanswered call and a new call. Default: no
   * limit.
   */
  readonly span?: number;
  /** The most calls that may wait to be sent. Further calls are refused with OVERLOADED. */
  readonly queueLimit: number;
  /** How long a call is tried before it fails, either as not done or with an unknown outcome. */
  readonly callTimeoutMs: number;
  /**
   * If calls are in flight and none is answered for this long, the client leaves the master even though it responds to
   * pings, because it may be partitioned from the other masters. The timeout doubles each time it expires without a
   * reply in between. A completely silent master is left much sooner, after `DEAD_AFTER_MS`.
   */
  readonly answerTimeoutMs: number;
  /**
   * If calls are in flight and the master has reported for this long that it knows no leader, the client leaves it.
   * Default: never.
   */
  readonly cutOffTimeoutMs?: number;
  /**
   * The extra time that a master may stay silent for each call in flight after the first, since it has to process those
   * calls.
   */
  readonly graceMsPerCall?: number;
  /** True if the calls are reads, so that an unanswered call cannot have changed anything. */
  readonly readOnly: boolean;
  /** An error code after which a call is sent again, in addition to the codes in `REPEATABLE`. */
  readonly alsoRepeatable?: ErrorCode;
  /** Returns whether calls may be sent now. The pipeline asks before each transmission. */
  maySend(): boolean;
  /**
   * Called when the stream must be replaced. `keep` is true if the master still replies, so that its connection can be
   * reused.
   */
  stuck(error: TepuiError, keep: boolean): void;
  /**
   * Returns the error that explains why no master serves. It is used for a call that timed out and certainly had no
   * effect.
   */
  trouble(): TepuiError;
}

/**
 * Writes a call to the stream. Returns false if the stream's buffer is now full, in which case `drained` is called
 * later.
 */
export type Transmit<Body> = (sequence: number, body: Body) => boolean;

interface AttachedStream<Body> {
  readonly connection: MasterConnection;
  readonly transmit: Transmit<Body>;
  pinging: boolean;
  /** The time of the master's last message: a reply to a call or ping, or an event. */
  aliveAt: number;
  /** Whether the stream's buffer is full. */
  full: boolean;
  /**
   * The time of the first temporary refusal, such as NO_LEADER, since the last successful call. Null if there was none.
   */
  leaderlessSince: number | null;
  /** The time since which the master's ping replies have named no leader and it has answered no call, or null. */
  cutOffSince: number | null;
}

/**
 * The `cutOffTimeoutMs` for clients that lose nothing by changing streams, unlike a framework, which loses its offers.
 * Most elections take less time.
 */
export const CUT_OFF_TIMEOUT_MS = 500;

const RETRY: BackoffOptions = { firstMs: 20, maxMs: 300, factor: 1.7 };
/**
 * If a master gives only temporary refusals such as NO_LEADER for this long, the client tries another master, which may
 * know a leader.
 */
const LEADERLESS_MS = 1500;
/** The interval at which deadlines and silence are checked while calls are pending. */
const CHECK_MS = 100;
/** If calls are in flight and the master is silent for this long, the client pings it. */
const PING_AFTER_MS = 250;
/**
 * If calls are in flight and the master is silent for this long, the client assumes that it is stopped or unreachable.
 * `timeoutFactor` extends this time in case all masters are that slow.
 */
const DEAD_AFTER_MS = 600;
const MAX_FACTOR = 8;

/**
 * Sends numbered calls over streams that may break. It keeps the calls in order, limits how many are in flight,
 * enforces their deadlines, and retries while the cluster briefly has no leader. Each new stream resends the unanswered
 * calls with their old sequence numbers.
 */
export class CallPipeline<Body, Value> {
  readonly calls: CallTable<Body, Value> = new CallTable();
  private readonly options: PipelineOptions;
  private readonly rules: CallRules<Body> | null;
  private readonly world: SystemPorts;
  private attached: AttachedStream<Body> | null = null;
  /** The backoff timer after a temporary refusal. No call is sent while it runs, so that the calls stay in order. */
  private pause: TimerHandle | null = null;
  private pauses = 0;
  private check: TimerHandle | null = null;
  private heardAt = 0;
  /**
   * The factor of `answerTimeoutMs`: 1, 2, 4 or 8. It doubles whenever that timeout expires, and any reply resets it.
   */
  private answerTimeoutFactor = 1;
  /**
   * The factor of `DEAD_AFTER_MS`: 1, 2, 4 or 8. Without it, on a slow network or under load, the client would leave
   * each master in turn before the master could reply.
   */
  private timeoutFactor = 1;
  /**
   * The time at which a call was sent while no other call was in flight, to measure the round trip. Null once a reply
   * has arrived.
   */
  private askedAt: number | null = null;
  /**
   * The factor by which the master has asked the client to extend its timeouts, through `patience_ms`. It exceeds 1 in
   * a large cluster.
   */
  private requestedTimeoutFactor = 1;
  private closed = false;

  constructor(options: PipelineOptions, rules: CallRules<Body> | null = null) {
    this.options = options;
    this.rules = rules;
    this.world = options.world;
  }

  /** With `isFirst`, the call goes ahead of those that wait. */
  submit(body: Body, settle: SettleCall<Value>, isFirst: boolean = false): void {
    if (this.closed) {
      settle(new TepuiError('SHUTTING_DOWN', 'the client is closed; the call was not sent'));
      return;
    }
    if (!isFirst && this.calls.waitingCount >= this.options.queueLimit) {
      settle(
        new TepuiError(
          'OVERLOADED',
          `the client's queue is full with ${this.calls.waitingCount} unsent calls; await some calls before making more`,
        ),
      );
      return;
    }
    const now = this.now();
    const deadlineAt = now + this.options.callTimeoutMs;
    const call = { body, settle, submittedAt: now, deadlineAt, inFlight: false, unresolvedAttempts: 0 };
    if (isFirst) this.calls.requeueFirst([call]);
    else this.calls.add(call);
    this.scheduleCheck();
    this.pump();
  }

  /** Starts using a new stream. The unanswered calls are resent first, in order. */
  attach(connection: MasterConnection, transmit: Transmit<Body>): void {
    const now = this.now();
    this.attached = {
      connection,
      transmit,
      full: false,
      leaderlessSince: null,
      cutOffSince: null,
      pinging: false,
      aliveAt: now,
    };
    this.heardAt = now;
    this.pump();
  }

  /** Stops using the stream, which is lost. The calls in flight may or may not have arrived. */
  detach(): void {
    this.attached = null;
    this.pause?.cancel();
    this.pause = null;
    this.calls.streamBroke();
  }

  /** Resumes sending, now that the stream's buffer has free space again. */
  drained(): void {
    if (this.attached !== null) this.attached.full = false;
    this.pump();
  }

  answered(sequence: number, value: Value): void {
    this.recordReply();
    const call = this.calls.get(sequence);
    if (call === undefined) return;
    this.pauses = 0;
    if (this.attached !== null) this.attached.leaderlessSince = null;
    this.calls.remove(sequence);
    call.settle(null, value);
    this.pump();
  }

  refused(sequence: number, error: TepuiError): void {
    this.recordReply();
    const call = this.calls.get(sequence);
    if (call === undefined) return;
    if (keepsSequence(error) || error.code === this.options.alsoRepeatable) {
      this.postpone(call, error);
    } else {
      this.calls.remove(sequence);
      call.settle(error);
    }
    this.pump();
  }

  recordReply(): void {
    this.heardAt = this.now();
    if (this.askedAt !== null && this.heardAt - this.askedAt < DEAD_AFTER_MS / 2) this.timeoutFactor = 1;
    this.askedAt = null;
    this.answerTimeoutFactor = 1;
    if (this.attached === null) return;
    this.attached.aliveAt = this.heardAt;
    this.attached.cutOffSince = null;
  }

  /** Records that the master has sent a message other than a reply, such as an event. */
  recordMessage(): void {
    if (this.attached !== null) this.attached.aliveAt = this.now();
  }

  /** Records the master's promise that it will answer all calls, although it may be silent for `allowedSilenceMs`. */
  extendTimeouts(allowedSilenceMs: number): void {
    this.requestedTimeoutFactor = Math.max(1, allowedSilenceMs / DEAD_AFTER_MS);
    this.recordReply();
  }

  /**
   * Sends as many calls as the limits allow: first the numbered calls that must be resent, and then the waiting calls.
   */
  pump(): void {
    if (this.calls.inFlight < this.calls.numberedCount) {
      for (const [sequence, call] of this.calls.entries()) {
        if (!this.canSend()) return;
        if (!call.inFlight) this.transmit(sequence, call);
      }
    }
    while (this.calls.waitingCount > 0 && this.hasCapacity() && this.canSend()) {
      if (this.rules?.isReady(this.calls.firstWaiting!.body) === false) return;
      const numbered = this.calls.numberNext();
      if (numbered !== undefined) this.transmit(...numbered);
    }
  }

  /** Rejects the pending calls for which `matches` is true. */
  reject(matches: (call: PendingCall<Body, Value>) => boolean, error: TepuiError): void {
    for (const call of this.calls.take(matches)) call.settle(error);
    this.pump();
  }

  /** Rejects all pending and future calls. */
  close(): void {
    this.closed = true;
    this.detach();
    this.check?.cancel();
    for (const call of this.calls.take(() => true)) {
      const code = this.mayHaveHappened(call) ? 'OUTCOME_UNKNOWN' : 'SHUTTING_DOWN';
      call.settle(new TepuiError(code, 'the client was closed before the answer came'));
    }
  }

  private now(): number {
    return this.world.clock.monotonicMs();
  }

  private hasCapacity(): boolean {
    const { window, span = Infinity } = this.options;
    return this.calls.numberedCount < window && this.calls.span < span;
  }

  private canSend(): boolean {
    const { attached } = this;
    return attached !== null && !attached.full && this.pause === null && this.options.maySend();
  }

  private transmit(sequence: number, call: PendingCall<Body, Value>): void {
    const { attached } = this;
    if (attached === null) return;
    if (this.calls.inFlight === 0) {
      this.askedAt = this.heardAt = attached.aliveAt = this.now();
      attached.cutOffSince = null;
    }
    this.calls.markSent(call);
    try {
      if (!attached.transmit(sequence, call.body)) attached.full = true;
    } catch (error) {
      // The call is too large or cannot be encoded. It did not leave this process, and a retry would fail in the same
      // way.
      this.calls.remove(sequence);
      call.settle(asTepuiError(error));
    }
  }

  /**
   * Handles a temporary refusal by resending the call with the same sequence number after a backoff. If the refusals
   * last too long, it moves to another master instead.
   */
  private postpone(call: PendingCall<Body, Value>, error: TepuiError): void {
    if (error.certainty === 'not-done') this.calls.markNotDone(call);
    else this.calls.markOutcomeUnknown(call);
    const { attached } = this;
    if (attached === null || this.pause !== null) return;
    const now = this.now();
    attached.leaderlessSince ??= now;
    if (now - attached.leaderlessSince > LEADERLESS_MS * this.requestedTimeoutFactor) {
      this.options.stuck(error, true);
      return;
    }
    this.pause = this.world.timers.after(backoffMs(RETRY, this.pauses++, this.world.random), () => {
      this.pause = null;
      this.pump();
    });
  }

  private scheduleCheck(): void {
    if (this.check !== null || this.closed) return;
    const dueAt = this.now() + CHECK_MS;
    this.check = this.world.timers.after(CHECK_MS, () => {
      this.check = null;
      this.discountStall(this.now() - dueAt);
      this.endOverdueCalls();
      this.leaveSilentMember();
      if (this.calls.size > 0) this.scheduleCheck();
    });
  }

  /**
   * Subtracts a stall of this process's event loop from the master's silence. Replies may have arrived during the stall
   * without being read yet.
   */
  private discountStall(lateMs: number): void {
    const now = this.now();
    this.heardAt = Math.min(now, this.heardAt + lateMs);
    const { attached } = this;
    if (attached !== null) attached.aliveAt = Math.min(now, attached.aliveAt + lateMs);
  }

  private endOverdueCalls(): void {
    const now = this.now();
    const overdue = this.calls.takeOverdue(now, (body) => this.rules?.outlivesDeadline(body) === true);
    if (overdue.length === 0) return;
    const trouble = this.options.trouble();
    for (const call of overdue) {
      const after = formatDuration(now - call.submittedAt);
      const error = this.mayHaveHappened(call)
        ? new TepuiError('DEADLINE', `no answer for ${after}; the call may have taken effect`)
        : new TepuiError(trouble.code, `not done in ${after}: ${trouble.message}`);
      call.settle(error);
    }
    this.pump();
  }

  private get deadAfterMs(): number {
    return DEAD_AFTER_MS * Math.max(this.timeoutFactor, this.requestedTimeoutFactor);
  }

  private leaveSilentMember(): void {
    const { attached } = this;
    if (attached === null || this.calls.inFlight === 0) return;
    const now = this.now();
    const silentMs = now - attached.aliveAt;
    const graceMs = (this.calls.inFlight - 1) * (this.options.graceMsPerCall ?? 0);
    if (silentMs >= this.deadAfterMs + graceMs) {
      this.timeoutFactor = Math.min(MAX_FACTOR, this.timeoutFactor * 2);
      this.leave(attached.connection, `sent no reply for ${formatDuration(silentMs)}`);
    } else if (
      now - this.heardAt >=
      this.options.answerTimeoutMs * Math.max(this.answerTimeoutFactor, this.requestedTimeoutFactor) + graceMs
    ) {
      this.answerTimeoutFactor = Math.min(MAX_FACTOR, this.answerTimeoutFactor * 2);
      this.leave(attached.connection, `gave no answer for ${formatDuration(now - this.heardAt)}`);
    } else if (now - (attached.cutOffSince ?? now) >= (this.options.cutOffTimeoutMs ?? Infinity) + graceMs) {
      const reason = 'knows no leader';
      const message = `${attached.connection.address} ${reason}`;
      this.options.stuck(new TepuiError('NO_LEADER', message, { fields: { reason } }), true);
    } else if (silentMs >= PING_AFTER_MS * this.requestedTimeoutFactor) {
      this.ping(attached);
    }
  }

  private leave(connection: MasterConnection, reason: string): void {
    const message = `${connection.address} ${reason} to ${this.calls.inFlight} calls`;
    this.options.stuck(new TepuiError('UNREACHABLE', message, { fields: { reason } }), false);
  }

  /**
   * Pings the master with a `Status` call. A master answers that call from its local state, so the ping works even
   * without a leader.
   */
  private ping(attached: AttachedStream<Body>): void {
    if (attached.pinging) return;
    attached.pinging = true;
    attached.connection.call(operatorService.methods.status, {}, this.deadAfterMs).then(
      ({ leader }) => {
        attached.pinging = false;
        attached.aliveAt = this.now();
        attached.cutOffSince = leader === '' ? (attached.cutOffSince ?? attached.aliveAt) : null;
      },
      () => (attached.pinging = false),
    );
  }

  private mayHaveHappened(call: PendingCall<Body, Value>): boolean {
    return call.unresolvedAttempts > 0 && !this.options.readOnly;
  }
}
