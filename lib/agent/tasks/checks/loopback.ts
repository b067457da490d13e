// Checks can reach a task over loopback, but load balancers cannot, so a task that listens only there must fail its check.
import { probeTcp, type CheckTarget } from './probes.js';
import type { CheckFailure } from './results.js';

/** Finds a port that load balancers route to, but on which a task in the host's network listens only on loopback. */
export class LoopbackCheck {
  /** The ports that have not yet accepted a connection at the host's address. Only these are probed. */
  private readonly unreached: Set<number>;

  constructor(ports: readonly number[] = []) {
    this.unreached = new Set(ports);
  }

  async findFailure(target: CheckTarget, signal: AbortSignal): Promise<CheckFailure | null> {
    const host = this.unreached.size > 0 && target.address === null ? target.hostAddress() : undefined;
    if (host === undefined) return null;
    for (const port of this.unreached) {
      // Probe loopback first, so that a program that starts listening on all addresses between the two probes does not fail.
      const isOnLoopback = await probeTcp('127.0.0.1', port, signal);
      if (await probeTcp(host, port, signal)) this.unreached.delete(port);
      else if (isOnLoopback && !signal.aborted)
        return {
          reason: `it listens on port ${port} only on loopback, but clients connect to ${host}; listen on 0.0.0.0`,
          output: '',
        };
    }
    return null;
  }
}
