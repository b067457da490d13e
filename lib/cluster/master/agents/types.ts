import type { ErrorCode } from '../../../base/primitives/index.js';
import { DEFAULT_LIMITS } from '../../../consensus/state/index.js';
import type { WireAgentMessage, WireMasterMessage } from '../../../protocol/wire/index.js';

/** The sending side of one agent's stream, which the listener provides. */
export interface AgentSink {
  write(message: WireMasterMessage): void;
  /** The agent name in the peer's TLS certificate, if the certificate has one. */
  readonly certifiedName?: string | null;
  /** The number of messages that are written but not yet sent. */
  readonly queued: number;
  /** The IP address that the agent connected from. */
  readonly ip?: string;
  /** Sends the agent the error and closes the stream. */
  refuse(code: ErrorCode, message: string): void;
}

/** The callbacks through which the listener reports the messages and the end of one agent's stream. */
export interface AgentConnection {
  message(message: WireAgentMessage): void;
  closed(): void;
}

export interface AgentServiceLimits {
  /** The maximum number of agent streams on this master. */
  readonly streams: number;
  /**
   * The maximum number of uncommitted status updates on one stream. Beyond it the stream is closed, and the agent
   * resends its updates.
   */
  readonly updatesInFlight: number;
  /**
   * The maximum number of unsent messages on one stream, beyond which the stream is closed. It must allow for the burst
   * after a registration, which has up to two messages for each of the agent's tasks.
   */
  readonly unread: number;
  /**
   * The maximum number of registrations that are proposed but not yet applied. Further registrations wait in a queue.
   */
  readonly registrationsInFlight: number;
  /** A new stream is closed unless it sends its registration within this time. */
  readonly registerMs: number;
  /** The delay before a failed proposal to end a lost task or executor is retried. */
  readonly retryMs: number;
  /**
   * The interval of heartbeats in both directions between an agent and its master. A large cluster uses a multiple of
   * it.
   */
  readonly heartbeatMs: number;
  /** The leader marks an agent as unreachable after this long without a heartbeat. */
  readonly agentTimeoutMs: number;
  /**
   * A master that has not heard from a leader for this long closes its agent streams, so that the agents move to
   * another master.
   */
  readonly leaderSilenceMs: number;
}

export const AGENT_SERVICE_LIMITS: AgentServiceLimits = {
  streams: 100_000,
  updatesInFlight: 1_000,
  unread: 3 * DEFAULT_LIMITS.tasksPerAgent,
  registrationsInFlight: 200,
  registerMs: 10_000,
  retryMs: 1_000,
  heartbeatMs: 1_000,
  agentTimeoutMs: 15_000,
  leaderSilenceMs: 5_000,
};
