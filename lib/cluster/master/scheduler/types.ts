import type { Access } from '../../../protocol/auth/index.js';
import { TEAM_SHARES, type TepuiError } from '../../../base/primitives/index.js';
import type { ZnodeCaller } from '../../coordination/index.js';
import type { SchedulerReply, SchedulerRequest } from '../../../protocol/wire/index.js';

/** The sending side of a framework's stream, which the listener provides. */
export interface SchedulerSink {
  /** Writes one message. Returns false if the caller should wait for `drained` before it writes the next. */
  send(reply: SchedulerReply): boolean;
  /**
   * Closes the stream. With null, it closes after all written messages have been sent. With an error, it closes at
   * once.
   */
  end(error: TepuiError | null): void;
}

/** The callbacks through which the listener reports on a framework's stream. */
export interface SchedulerConnection {
  /**
   * Submits a request. Each request gets exactly one `accepted` or `refused` reply, unless the stream closes first.
   * Replies may come in any order.
   */
  request(request: SchedulerRequest): void;
  drained(): void;
  /**
   * Called when the client has closed its sending side. Its framework counts as disconnected, but its pending requests
   * are still answered.
   */
  ended(): void;
  /** Called when the client has disconnected. */
  closed(): void;
}

/**
 * The scheduler API of the master to which a framework is connected. If `access` is omitted, the caller is the master
 * itself and has full rights.
 */
export interface SchedulerService {
  /**
   * Opens a stream. The leader's built-in framework passes `term`, so that its subscription is refused in any other
   * term.
   */
  connect(sink: SchedulerSink, access?: Access, term?: number): SchedulerConnection;
  /** Opens a stream that takes a fence and transactions. */
  connectWithTransactions(sink: SchedulerSink, access: Access, caller: ZnodeCaller): SchedulerConnection;
  /** Executes one request without a stream. SUBSCRIBE is refused, because it needs a stream. */
  call(request: SchedulerRequest, done: (reply: SchedulerReply) => void, access?: Access): void;
}

export interface SchedulerLimits {
  /**
   * The interval of HEARTBEAT events, which SUBSCRIBED announces. It must be at most 5 s, because some clients time out
   * after 10 s.
   */
  readonly heartbeatMs: number;
  /** For how long a call to the leader is retried while its outcome is unknown. */
  readonly callDeadlineMs: number;
  /**
   * The extra time that the last attempt gets after `callDeadlineMs`. After that, the call is answered with
   * OUTCOME_UNKNOWN.
   */
  readonly callGraceMs: number;
  /** The delay before a call to the leader with an unknown outcome is retried. */
  readonly callRetryMs: number;
  /** The delay before a failed proposal of a framework's disconnect is retried. */
  readonly disconnectRetryMs: number;
  readonly streams: number;
  /** The maximum number of unanswered requests on one stream. */
  readonly requestsPerStream: number;
  /**
   * The maximum number of calls that all frameworks together have in flight at this master. An ACCEPT counts once for
   * each task. Further calls wait in a queue.
   */
  readonly workInFlight: number;
  readonly waitingCalls: number;
  /**
   * The maximum number of replies and events that are queued for one slow stream. Status updates do not count, because
   * they wait in the state machine.
   */
  readonly messagesPerStream: number;
  /** The maximum number of tasks on one stream whose reconciliation update has not been sent yet. */
  readonly reconciliationsPerStream: number;
  /** The maximum number of reconciliation updates that this master sends per event loop turn. */
  readonly reconciliationsPerTurn: number;
  /**
   * How long clients are asked to tolerate silence from this master while it is busy. It is sent as `patience_ms` with
   * SUBSCRIBED and HEARTBEAT.
   */
  readonly allowedSilenceMs: number;
  /** A stream whose client has read nothing for this long is closed. */
  readonly stalledMs: number;
  /**
   * A master that has not heard from a leader for this long closes its framework streams, so that the frameworks move
   * to another master.
   */
  readonly leaderSilenceMs: number;
  /**
   * The maximum number of pushed messages, such as batches of offers, that wait for this master to apply the sender's
   * revision.
   */
  readonly waitingPushes: number;
}

export const SCHEDULER_LIMITS: SchedulerLimits = {
  heartbeatMs: 2_000,
  callDeadlineMs: 10_000,
  callGraceMs: 1_000,
  callRetryMs: 20,
  disconnectRetryMs: 500,
  streams: 10_000,
  requestsPerStream: 4_096,
  workInFlight: 2_500,
  waitingCalls: TEAM_SHARES.waitingFrameworkCalls.total,
  messagesPerStream: 16_384,
  reconciliationsPerStream: 500_000,
  reconciliationsPerTurn: 200,
  allowedSilenceMs: 600,
  stalledMs: 30_000,
  leaderSilenceMs: 3_000,
  waitingPushes: 4_096,
};
