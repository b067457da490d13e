// The lease rules for the writer, the host of a volume's primary. All times are from that host's monotonic clock.
import { LEASE_MS } from './timing.js';

/**
 * The terms of a lease name the copies that can renew it together, without the leader. The writer saves the terms
 * before it uses them in a request.
 */
export interface LeaseTerms {
  readonly version: number;
  /** The agent ids of the copies that together can renew the lease. If empty, no lease is needed, as no copy is promoted. */
  readonly grantors: readonly string[];
}

/** The times at which the last grants of the leader and of each copy run out. They do not survive a reboot. */
export interface HeldGrants {
  readonly leaderUntilMs: number;
  readonly copiesUntilMs: Readonly<Record<string, number>>;
}

export const NO_TERMS: LeaseTerms = { version: 0, grantors: [] };

/** Returns when a grant runs out. It counts from the sending of the request, since the answer may be read late. */
export function grantEndMs(sentMs: number): number {
  return sentMs + LEASE_MS;
}

export function mayWrite({ grantors }: LeaseTerms, grants: HeldGrants, nowMs: number): boolean {
  if (grantors.length === 0 || nowMs < grants.leaderUntilMs) return true;
  return grantors.every((agentId) => nowMs < (grants.copiesUntilMs[agentId] ?? 0));
}
