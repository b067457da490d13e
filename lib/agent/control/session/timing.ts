import type { BackoffOptions } from '../../../base/primitives/index.js';

/** How an agent deals with masters that do not answer. */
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
 * Returns the silence after which a stream counts as dead: three heartbeats, or less if the agent could otherwise not
 * reach another master within the agent timeout, `timeoutMs`.
 */
export function silenceLimitMs(heartbeatMs: number, timeoutMs: number): number {
  return Math.max(1.5 * heartbeatMs, Math.min(3 * heartbeatMs, timeoutMs / 2));
}
