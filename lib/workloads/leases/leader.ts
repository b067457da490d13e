// The rules for the leading master: when it renews a lease, and when it promotes a copy.
import type { CopyState, GrantReport } from './copy.js';
import type { ShutdownNotice } from './shutdown.js';
import { OUTSTANDING_MS } from './timing.js';
import { NO_TERMS, type LeaseTerms } from './writer.js';

/**
 * The terms of a volume's lease in the replicated state. They are committed before the writer learns them. A volume has
 * no record while none of its copies is a grantor, which is a copy that can renew the lease.
 */
export interface LeaseRecord extends LeaseTerms {
  readonly epoch: number;
  /** The agent ids of the copies that may be promoted. A grantor is added once the writer has adopted terms that name it. */
  readonly eligible: readonly string[];
  /** The `version` that this record had when it was created. Absent in a record that release 0.3.0 wrote. */
  readonly firstVersion?: number;
}

/** The committed state of one copy set: a volume's primary and its copies on other agents. */
export interface LeasedSet {
  readonly epoch: number;
  readonly primary: string;
  readonly copies: readonly string[];
  /** An automatic failover may lose the writes of at most this much time. Null if failover is manual. */
  readonly maxLossMs: number | null;
  readonly isFailingOver: boolean;
  /** Whether the primary's host has announced a shutdown to the masters, and has not returned. */
  readonly isShutDown: boolean;
  readonly record: LeaseRecord | undefined;
  /** The cluster's revision, which not even a restore lowers. */
  readonly revision: number;
  /** The cluster's revision at the last restore of the masters. Lower revisions are from before that restore. */
  readonly restoredAt: number;
}

type RecordedSet = Pick<LeasedSet, 'record' | 'epoch' | 'restoredAt'>;

export interface LeaderRenewal {
  readonly agentId: string;
  readonly epoch: number;
  readonly terms: LeaseTerms;
  /** The age of each copy that has a complete snapshot, by the id of the copy's agent. */
  readonly lagsMs: Readonly<Record<string, number>>;
}

export type RenewalStep =
  | { readonly kind: 'refuse' }
  /** The caller must commit `record` unless the stored record has changed meanwhile, and then call `renew` again. */
  | { readonly kind: 'commit'; readonly record: LeaseRecord | undefined }
  | { readonly kind: 'grant'; readonly terms: LeaseTerms };

export interface CopyReport extends CopyState, GrantReport {
  readonly agentId: string;
  readonly notice?: ShutdownNotice | undefined;
}

export type DeclineReason =
  'restored' | 'not-in-sync' | 'no-answer' | 'unknown-loss' | 'too-much-loss' | 'not-sealed';

export type FailoverStep =
  | { readonly kind: 'wait' }
  | { readonly kind: 'decline'; readonly reason: DeclineReason }
  | { readonly kind: 'proceed'; readonly to: string };

/** Tracks the leases that one leader has granted for one copy set. Create a new object after an election or a restore. */
export class LeaderLease {
  private grantedMs: number;
  private readonly states: Map<string, CopyState> = new Map();

  /** Assumes a grant at `startedMs`, because the previous leader may have granted a lease just before. */
  constructor(startedMs: number) {
    this.grantedMs = startedMs;
  }

  heard(agentId: string, copyState: CopyState): void {
    this.states.set(agentId, copyState);
  }

  /**
   * Returns the grantors that must report that they were not promoted before the lease is renewed. The list is empty
   * unless the writer's terms predate a restore of the masters, which may have lost a promotion.
   */
  awaitedCopies(set: LeasedSet, { terms }: LeaderRenewal): string[] {
    if (terms.version >= set.restoredAt) return [];
    return terms.grantors.filter((agentId) => {
      const copyState = this.states.get(agentId);
      return copyState === undefined || copyState.isPrimary || copyState.epoch > set.epoch;
    });
  }

  /** Decides on a writer's request for a lease. A quorum must have confirmed this leader after the request arrived. */
  renew(set: LeasedSet, request: LeaderRenewal, nowMs: number): RenewalStep {
    const isWriter = request.agentId === set.primary && request.epoch === set.epoch;
    if (!isWriter || set.isFailingOver) return { kind: 'refuse' };
    if (this.awaitedCopies(set, request).length > 0) return { kind: 'refuse' };
    const record = nextRecord(set, request);
    if (record !== set.record) return { kind: 'commit', record };
    this.grantedMs = nowMs;
    const { version, grantors } = record ?? NO_TERMS;
    return { kind: 'grant', terms: { version, grantors } };
  }

  isOutstanding(nowMs: number): boolean {
    return nowMs - this.grantedMs < OUTSTANDING_MS;
  }

  /**
   * Decides whether to begin a failover. A failover ends the renewals, so it begins only when the writer has lost its
   * lease anyway.
   */
  considerFailover(set: LeasedSet, reports: readonly CopyReport[], askedMs: number): FailoverStep {
    if (set.maxLossMs === null || this.isOutstanding(askedMs)) return { kind: 'wait' };
    const answered = reports.filter(({ agentId }) => eligibleCopies(set).includes(agentId));
    if (answered.length > 0 && answered.every(hasOutstandingGrant)) return { kind: 'wait' };
    return chooseCopy(
      set,
      reports.map((report) => this.atLastGrant(report, askedMs)),
    );
  }

  /**
   * Decides whether to promote a copy once the failover is committed. `fenced` is the report that the copy gave after
   * it stopped granting leases to the old primary. `decline` means that the failover is called off.
   */
  considerPromotion(set: LeasedSet, fenced: CopyReport, askedMs: number): FailoverStep {
    const step = chooseCopy(set, [this.atLastGrant(fenced, askedMs)]);
    const mayBeWriting = this.isOutstanding(askedMs) || hasOutstandingGrant(fenced);
    return step.kind === 'proceed' && mayBeWriting ? { kind: 'wait' } : step;
  }

  /**
   * Adjusts a report to the time of this leader's last grant, if that came after the copy's last grant. The age that
   * the writer sent is not enough, because its clock stops while its host is frozen. `askedMs` is when the report was
   * requested.
   */
  private atLastGrant(report: CopyReport, askedMs: number): CopyReport {
    const laterMs = report.silenceMs - (askedMs - this.grantedMs);
    if (report.lagMs === undefined || laterMs <= 0) return report;
    return { ...report, lagMs: report.lagMs + laterMs, silenceMs: report.silenceMs - laterMs };
  }
}

export function eligibleCopies(set: LeasedSet): string[] {
  return (currentRecord(set)?.eligible ?? []).filter((agentId) => set.copies.includes(agentId));
}

export function isNoticeInForce(set: RecordedSet, notice: ShutdownNotice | undefined): boolean {
  const record = currentRecord(set);
  return record !== undefined && notice !== undefined && notice.version >= firstVersionOf(record);
}

/** Returns whether the writer's shutdown notice is still valid, and says that the copy has every write. */
export function isSealed(set: RecordedSet, notice: ShutdownNotice | undefined): boolean {
  return notice?.isSealed === true && isNoticeInForce(set, notice);
}

function firstVersionOf({ firstVersion, version }: LeaseRecord): number {
  return firstVersion ?? version;
}

function hasOutstandingGrant({ silenceMs }: GrantReport): boolean {
  return silenceMs < OUTSTANDING_MS;
}

function currentRecord({ record, epoch, restoredAt }: RecordedSet): LeaseRecord | undefined {
  return record?.epoch === epoch && record.version >= restoredAt ? record : undefined;
}

/**
 * Returns whether a copy with this lag satisfies `maxLoss`. A whole lease is added to the lag, because a writer that is
 * cut off right after a grant keeps writing for that long.
 */
function isWithinMaxLoss({ maxLossMs }: LeasedSet, lagMs: number | undefined): boolean {
  return maxLossMs !== null && lagMs !== undefined && lagMs + OUTSTANDING_MS <= maxLossMs;
}

/**
 * Returns the lease record that a renewal needs, which is `set.record` itself if nothing changes. A lagging copy is
 * removed from the record before the grant, so that no later leader promotes that copy.
 */
function nextRecord(set: LeasedSet, { terms, lagsMs }: LeaderRenewal): LeaseRecord | undefined {
  const grantors = set.copies.filter((agentId) => isWithinMaxLoss(set, lagsMs[agentId])).sort();
  if (grantors.length === 0) return undefined;
  const record = currentRecord(set);
  if (record === undefined || record.grantors.join() !== grantors.join()) {
    const eligible = grantors.filter((agentId) => record?.eligible.includes(agentId));
    const firstVersion = record === undefined ? set.revision : firstVersionOf(record);
    return { epoch: set.epoch, version: set.revision, firstVersion, grantors, eligible };
  }
  const isAdopted = terms.version === record.version;
  return isAdopted && record.eligible.length < grantors.length ? { ...record, eligible: grantors } : record;
}

function chooseCopy(set: LeasedSet, reports: readonly CopyReport[]): FailoverStep {
  const eligible = eligibleCopies(set);
  const answered = reports.filter(({ agentId }) => eligible.includes(agentId));
  const sealed = answered.find(({ notice }) => isSealed(set, notice));
  if (sealed !== undefined) return { kind: 'proceed', to: sealed.agentId };
  // After an announced shutdown, promote only a sealed copy, because the host is expected back with all its writes.
  const isAnnounced = set.isShutDown || reports.some(({ notice }) => isNoticeInForce(set, notice));
  if (isAnnounced && answered.length > 0) return { kind: 'decline', reason: 'not-sealed' };
  const [newest] = answered
    .filter((report) => isWithinMaxLoss(set, report.lagMs))
    .sort((a, b) => a.lagMs! + a.silenceMs - (b.lagMs! + b.silenceMs));
  if (newest !== undefined) return { kind: 'proceed', to: newest.agentId };
  return { kind: 'decline', reason: declineReason(set, answered) };
}

function declineReason(set: LeasedSet, answered: readonly CopyReport[]): DeclineReason {
  if (set.record !== undefined && set.record.version < set.restoredAt) return 'restored';
  if (eligibleCopies(set).length === 0) return 'not-in-sync';
  if (answered.length === 0) return 'no-answer';
  return answered.some(({ lagMs }) => lagMs !== undefined) ? 'too-much-loss' : 'unknown-loss';
}
