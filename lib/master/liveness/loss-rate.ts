/** Agents that may be marked unreachable in a second, in a cluster of any size. */
const LEAST_PER_SECOND = 50;
/** The same as a share of the cluster. */
const SHARE_PER_SECOND = 0.01;

/**
 * Spreads a mass loss of agents over time. Its cause is more often a network or a master than the hosts, and those that are heard
 * again meanwhile keep their tasks.
 */
export class LossRate {
  private windowEndMs = -Infinity;
  private left = 0;

  take(nowMs: number, agents: number): boolean {
    if (nowMs >= this.windowEndMs) {
      this.windowEndMs = nowMs + 1000;
      this.left = Math.max(LEAST_PER_SECOND, Math.floor(agents * SHARE_PER_SECOND));
    }
    return this.left-- > 0;
  }
}
