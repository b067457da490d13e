import type { BackoffOptions } from '../../../base/primitives/index.js';

/** The timeout for registering with a master, and the backoff between attempts. */
export interface SessionTiming {
  /** The time allowed from dialling until the master answers the registration. */
  readonly registerTimeoutMs: number;
  readonly reconnect: BackoffOptions;
}

export const SESSION_TIMING: SessionTiming = {
  registerTimeoutMs: 3000,
  reconnect: { firstMs: 50, maxMs: 1000, factor: 2 },
};

/**
 * Returns the silence after which a stream counts as dead: three heartbeats. To leave time for reaching another master,
 * it is cut to half of the agent timeout `timeoutMs`, but not below 1.5 heartbeats.
 */
export function silenceLimitMs(heartbeatMs: number, timeoutMs: number): number {
  return Math.max(1.5 * heartbeatMs, Math.min(3 * heartbeatMs, timeoutMs / 2));
}
