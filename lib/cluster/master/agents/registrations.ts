import type { Clock } from '../../../base/primitives/index.js';
import type { AgentStream } from './stream.js';

/** How long one call of `slowDown` lasts. */
const SLOW_MS = 200;
/** While the queue is slowed down, it proposes at most its limit of registrations in this time. */
const SLOW_PERIOD_MS = 1000;

/**
 * A FIFO queue of agent registrations that limits how many are proposed at once. So registrations proceed at the rate
 * at which they are committed.
 */
export class RegistrationQueue {
  private readonly limit: number;
  private readonly waiting: Map<AgentStream, () => void> = new Map();
  private readonly admitted: Set<AgentStream> = new Set();
  private admitting = false;
  private readonly clock: Clock;
  private slowUntilMs = -Infinity;
  private period = { endMs: -Infinity, left: 0 };

  /** `limit` is the maximum number of registrations that are proposed but not yet applied. */
  constructor(limit: number, clock: Clock) {
    this.limit = limit;
    this.clock = clock;
  }

  /** Proposes only few registrations for a moment, so that all masters have time for other work. */
  slowDown(): void {
    this.slowUntilMs = this.clock.monotonicMs() + SLOW_MS;
  }

  add(stream: AgentStream, propose: () => void): void {
    this.waiting.set(stream, propose);
    this.admit();
  }

  /** Frees the stream's place in the queue, after it has registered, been refused or closed. */
  ended(stream: AgentStream): void {
    this.waiting.delete(stream);
    if (this.admitted.delete(stream)) this.admit();
  }

  /** Proposes the registrations whose turn has come. Call it regularly, because a slow-down ends without an event. */
  admit(): void {
    // Guard against recursion: a proposal that is refused synchronously calls `ended`, which calls this method.
    if (this.admitting || this.waiting.size === 0) return;
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.period.endMs) this.period = { endMs: nowMs + SLOW_PERIOD_MS, left: this.limit };
    this.admitting = true;
    for (const [stream, propose] of this.waiting) {
      if (this.admitted.size >= this.limit || (nowMs < this.slowUntilMs && this.period.left <= 0)) break;
      this.period.left--;
      this.waiting.delete(stream);
      this.admitted.add(stream);
      propose();
    }
    this.admitting = false;
  }
}
