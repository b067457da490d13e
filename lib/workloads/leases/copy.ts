// The lease rules for an agent that holds a copy of a volume. All times are from that agent's monotonic clock.

/** What an agent has saved about its replica of a volume. The epoch rises when a failover fences the old primary. */
export interface CopyState {
  readonly epoch: number;
  readonly isPrimary: boolean;
}

export interface CopyRenewal {
  readonly epoch: number;
  /** How far this copy is behind, by the writer's clock. That clock kept running even if the copy's host was frozen. */
  readonly lagMs?: number | undefined;
}

/** The age of the last snapshot that the copy has completely received. */
export interface SnapshotAge {
  readonly ageMs: number;
  /** Whether the age was estimated from the wall clock. */
  readonly isEstimate: boolean;
}

export interface GrantReport {
  /** A lower bound on the time since this copy last granted a lease. */
  readonly silenceMs: number;
  /** An upper bound on the copy's age at its last grant. Absent if it is unknown, or without a complete snapshot. */
  readonly lagMs?: number | undefined;
}

/** Grants leases to a volume's writer on behalf of one copy, and remembers the last grant in memory. */
export class CopyGrants {
  private grantedMs: number;
  private lagMs: number | undefined;

  /** Assumes a grant at `startedMs`, because the previous agent process may have granted a lease just before. */
  constructor(startedMs: number) {
    this.grantedMs = startedMs;
  }

  renew(copyState: CopyState, request: CopyRenewal, nowMs: number): 'granted' | 'refused' {
    if (copyState.isPrimary || request.epoch !== copyState.epoch) return 'refused';
    this.grantedMs = nowMs;
    this.lagMs = request.lagMs;
    return 'granted';
  }

  report(snapshot: SnapshotAge | undefined, nowMs: number): GrantReport {
    const silenceMs = nowMs - this.grantedMs;
    if (snapshot === undefined) return { silenceMs };
    if (snapshot.isEstimate) return { silenceMs, lagMs: this.lagMs };
    return { silenceMs, lagMs: Math.max(this.lagMs ?? 0, snapshot.ageMs - silenceMs) };
  }
}
