import type { AgentId, ErrorCode } from '../../../base/primitives/index.js';
import type { WireMasterMessage } from '../../../protocol/wire/index.js';
import { HostWatch } from '../health/index.js';
import type { AgentServiceLimits, AgentSink } from './types.js';

export type AgentStreamState =
  | { readonly kind: 'new' }
  /** The agent has sent its registration, which is queued or proposed but not yet applied. */
  | { readonly kind: 'registering'; readonly agentId: AgentId | null; readonly bootId: string }
  | { readonly kind: 'attached'; readonly agentId: AgentId; readonly attachment: number }
  | { readonly kind: 'closed' };

/** The stream between one agent and this master. */
export class AgentStream {
  /** This master's number for the stream. The registration stores it in the state as `Connection.stream`. */
  readonly number: number;
  readonly openedMs: number;
  /** The number of estimates of revocable resources that are proposed but not yet applied. */
  estimatesInFlight = 0;
  readonly host = new HostWatch();
  readonly sink: AgentSink;
  private readonly limits: AgentServiceLimits;
  private current: AgentStreamState = { kind: 'new' };
  /** The keys of the updates that are proposed but not yet applied. */
  private readonly updates: Set<string | object> = new Set();

  constructor(number: number, openedMs: number, sink: AgentSink, limits: AgentServiceLimits) {
    this.number = number;
    this.openedMs = openedMs;
    this.sink = sink;
    this.limits = limits;
  }

  get state(): AgentStreamState {
    return this.current;
  }

  /** The number of messages that are queued for the agent and not yet sent. */
  get unread(): number {
    return this.sink.queued;
  }

  become(state: Exclude<AgentStreamState, { kind: 'new' }>): void {
    if (this.current.kind !== 'closed') this.current = state;
  }

  /**
   * Marks an update as in flight, and returns whether to propose it. Returns false for a duplicate of an update in
   * flight. If too many updates are in flight, it closes the stream and returns false; the agent then resends them on
   * its next stream.
   */
  beginUpdate(key: string | object): boolean {
    if (this.updates.has(key)) return false;
    if (this.updates.size >= this.limits.updatesInFlight) {
      this.refuse('OVERLOADED', `${this.updates.size} status updates wait to be committed`);
      return false;
    }
    this.updates.add(key);
    return true;
  }

  finishUpdate(key: string | object): void {
    this.updates.delete(key);
  }

  write(message: WireMasterMessage): void {
    if (this.current.kind === 'closed') return;
    this.sink.write(message);
    if (this.sink.queued > this.limits.unread) {
      this.refuse(
        'OVERLOADED',
        `the agent is not reading its stream: ${this.sink.queued} messages are queued, and the limit is ${this.limits.unread}`,
      );
    }
  }

  /** Sends the agent the error and closes the stream. The `AgentService` then gets the usual `closed` callback. */
  refuse(code: ErrorCode, message: string): void {
    if (this.current.kind !== 'closed') this.sink.refuse(code, message);
  }
}
