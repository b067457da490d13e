// A keep sets resources aside for a queued gang. This file decides which other tasks may still be placed on them.
import { scalars, add, type ResourceRequest, type RoleAllowance } from '../../../../base/resources/index.js';
import type { Want } from '../core.js';
import type { Owner } from '../records.js';
import { portResources } from '../amounts.js';
import { scalarsFor, type MemberNeed } from './sites.js';

/** The reasons shown for a task that waits because of a queued gang. They name no job, since other teams read them. */
export const KEPT = 'kept for a gang in the queue';
export const QUOTA_KEPT = 'the quota of its role is kept for a gang in the queue';

/** The number of a gang's members on each agent, by agent id. */
export type Places = ReadonlyMap<string, number>;

export interface GangKeep {
  readonly owner: Owner;
  readonly request: Want['request'];
  readonly queuedMs: number;
  readonly need: MemberNeed;
  readonly count: number;
  /** By agent id, for how many members resources are withheld from other work of the gang's own role. */
  readonly places: Places;
  /** The part of `places` that other roles and frameworks must leave free too. */
  readonly shared: Places;
  /** A task that will have ended by this time can be placed on the kept resources. */
  readonly backfillUntilMs: number;
  /** Whether the gang waits for a long-running task, which may never end. */
  readonly isStalled: boolean;
  /** Whether the gang kills tasks for these places. The victims' replacements must then not take the places. */
  readonly preempts: boolean;
  /** Whether the last round set nothing aside for the gang. Other roles' tasks may then go first, if fair share allows. */
  readonly isNew: boolean;
}

/** A task that wants resources which may be kept for a gang. */
export interface KeepClaimant {
  readonly role: string;
  readonly priority: number;
  readonly preempt: boolean;
  readonly isService: boolean;
  /** The latest time at which the task would end if it started now. */
  readonly endsMs: number;
  readonly queuedMs: number | undefined;
  /** Whether the task's role is still below its quota guarantee in a resource that the task needs. */
  readonly isOwed: boolean;
  /** Whether the task's role comes after `role` in the fair order. */
  isBehind(role: string): boolean;
}

const DEFAULT_PRIORITY = 50;
const NOWHERE: Places = new Map();

export function isOwed(need: MemberNeed, allowances: ReadonlyMap<string, RoleAllowance>): boolean {
  return [...need.keys()].some((name) => (allowances.get(name)?.guaranteed ?? 0) > 0);
}

/**
 * Returns the priority by which requests of different roles are compared. Without `preempt` it is capped at the default, since
 * anyone may set a high priority, whereas `preempt` needs a permission.
 */
export function priorityAmongRoles({
  priority = 0,
  preempt,
}: Pick<Want['request'], 'priority' | 'preempt'>): number {
  return preempt === true ? priority : Math.min(priority, DEFAULT_PRIORITY);
}

/** Whether a task that is in no gang goes before the gang, and so may take kept resources if it fits nowhere else. */
export function outranks(claimant: KeepClaimant, keep: GangKeep): boolean {
  const { priority = 0, role } = keep.request;
  const lead =
    claimant.role === role
      ? claimant.priority - priority
      : priorityAmongRoles(claimant) - priorityAmongRoles(keep.request);
  if (lead > 0) return true;
  if (keep.preempts && lead < 0) return false;
  // Let a job's run that has waited longer than the gang go first, unless priority or fair share puts it behind.
  const isOlder = (claimant.queuedMs ?? Infinity) < keep.queuedMs;
  if (claimant.role !== role)
    return claimant.isService || claimant.isOwed || ((isOlder || keep.isNew) && !claimant.isBehind(role));
  if (lead === 0) return claimant.isService || isOlder;
  return claimant.isService && keep.isStalled;
}

/** Returns the gang's places that a task must leave free, if the task does not outrank the gang. */
export function placesAgainst(
  { role, endsMs, isOwed: owed }: Pick<KeepClaimant, 'role' | 'endsMs' | 'isOwed'>,
  keep: GangKeep,
): Places {
  if (endsMs <= keep.backfillUntilMs) return NOWHERE;
  if (role === keep.request.role) return keep.places;
  return owed && !keep.preempts ? NOWHERE : keep.shared;
}

/** Checks whether one task would take resources or quota that are set aside for queued gangs. */
export class KeepBarrier {
  /** The jobs whose gangs have blocked the task so far, on an agent or through quota. */
  readonly met: Set<Owner> = new Set();
  private readonly need: MemberNeed;
  private readonly kept: readonly { readonly keep: GangKeep; readonly places: Places }[];

  constructor(claimant: KeepClaimant, need: MemberNeed, keeps: readonly GangKeep[]) {
    this.need = need;
    this.kept = keeps.map((keep) => ({ keep, places: placesAgainst(claimant, keep) }));
  }

  /** Whether the task would fit into what is free on the agent, but not beside what is set aside for gangs there. */
  bars(agentId: string, free: (name: string) => number): boolean {
    if (!this.covers(agentId)) return false;
    const here = this.kept.filter(({ places }) => places.has(agentId));
    let isBarred = false;
    for (const [name, wanted] of this.need) {
      const kept = here.reduce(
        (sum, { keep, places }) => sum + places.get(agentId)! * (keep.need.get(name) ?? 0),
        0,
      );
      const left = free(name);
      if (left < wanted) return false;
      isBarred ||= left - kept < wanted;
    }
    if (isBarred) for (const { keep } of here) this.met.add(keep.owner);
    return isBarred;
  }

  covers(agentId: string): boolean {
    return this.kept.some(({ places }) => places.has(agentId));
  }

  /** Whether the role's quota limit allows the task alone, but not together with the role's queued gangs. */
  barsQuota(role: string, allowances: ReadonlyMap<string, RoleAllowance>): boolean {
    const own = this.kept.map(({ keep }) => keep).filter(({ request }) => request.role === role);
    const isBarred = [...this.need].some(([name, wanted]) => {
      const left = allowances.get(name)?.byLimits ?? Infinity;
      const kept = own.reduce((sum, { need, count }) => sum + count * (need.get(name) ?? 0), 0);
      return left >= wanted && left - kept < wanted;
    });
    if (isBarred) for (const { owner } of own) this.met.add(owner);
    return isBarred;
  }
}

/** Returns the kept resources, which the allocator must leave out of its offers. */
export function keptFromOffers(keeps: readonly GangKeep[]): ResourceRequest['parts'] {
  return keeps.flatMap(({ shared, need, request: { ports = [] } }) => {
    const fixed = portResources(ports.filter((port) => port !== 0));
    return [...shared].map(([agentId, members]) => ({
      agentId,
      resources: add(scalars(scalarsFor(need, members)), fixed),
    }));
  });
}
