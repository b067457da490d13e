import type { Clock, Logger } from '../../../base/primitives/index.js';

/**
 * The delay before the first warning. It is longer than a failover, or the election of masters that start with the
 * agent.
 */
const FIRST_WARNING_MS = 3_000;
const REPEAT_MS = 60_000;

/** Warns while the agent can register with no master, and once more when it can again. */
export class OutageWarnings {
  private readonly clock: Clock;
  private readonly logger: Logger;
  /** The last failure at each address. */
  private readonly reasons: Map<string, string> = new Map();
  private sinceMs = 0;
  private warnedAtMs: number | null = null;

  constructor(clock: Clock, logger: Logger) {
    this.clock = clock;
    this.logger = logger;
  }

  failed(address: string, reason: string): void {
    const nowMs = this.clock.monotonicMs();
    if (this.reasons.size === 0) this.sinceMs = nowMs;
    this.reasons.set(address, reason);
    if (nowMs < (this.warnedAtMs === null ? this.sinceMs + FIRST_WARNING_MS : this.warnedAtMs + REPEAT_MS))
      return;
    this.warnedAtMs = nowMs;
    const each = [...this.reasons].map(([one, why]) => `${one}: ${why}`).join('; ');
    const remedy =
      'Check that `masters` lists their gRPC addresses, that they run and have a leader, and that both sides use TLS or neither';
    this.logger.warn(
      {},
      `cannot register with any master for ${this.seconds()} s, still trying (${each}). ${remedy}.`,
    );
  }

  registered(address: string): void {
    if (this.warnedAtMs !== null)
      this.logger.warn({}, `registered with ${address} after ${this.seconds()} s without a master`);
    this.warnedAtMs = null;
    this.reasons.clear();
  }

  private seconds(): number {
    return Math.round((this.clock.monotonicMs() - this.sinceMs) / 1000);
  }
}
