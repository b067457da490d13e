// Says why a gang waits.
import { countsTasks, describeConstraint, describeWait } from '../../../../client/placement/index.js';
import type { GangWant, QueueEntry } from '../core.js';
import type { GangFit } from './fit.js';
import { KEPT, type GangKeep } from './keeps.js';
import type { GangProspect } from './outlook.js';
import type { GangShape } from './packing.js';
import { isFixedPort, scalarsFor, type Supply } from './sites.js';

export type QueueState =
  | { readonly kind: 'fits' | 'preempts' | 'behind' }
  | { readonly kind: 'no-prospect'; readonly hasServices: boolean }
  | { readonly kind: 'keeps'; readonly expectedMs: number | undefined }
  | { readonly kind: 'quota'; readonly reason: string };

interface Facts {
  readonly want: GangWant;
  readonly prospect: GangProspect;
  readonly fit: GangFit;
  readonly excluded: ReadonlyMap<string, number>;
  readonly free: Supply;
  readonly keep: GangKeep | null;
  readonly queueState: QueueState;
  /** How many members quota allows now. */
  readonly allowed: number;
  /** How many tasks the gang could preempt if their jobs had a retry left. */
  readonly lastAttempts: number;
}

export function queueEntry(facts: Facts, position: number): QueueEntry {
  const { want, prospect, fit, keep, queueState, allowed, lastAttempts } = facts;
  const fitting = Math.min(fit.fitting, allowed);
  const spared = `; it cannot preempt ${lastAttempts === 1 ? '1 task of a lower priority, whose job has' : `${lastAttempts} tasks of a lower priority, whose jobs have`} no retry left`;
  const expectedMs = queueState.kind === 'keeps' ? queueState.expectedMs : undefined;
  return {
    run: want.run,
    position,
    queuedMs: want.queuedMs,
    members: want.count,
    fitting,
    lacking: scalarsFor(prospect.need, want.count - fitting),
    kept: keptNow(facts),
    keptAgents: keep?.places.size ?? 0,
    reason: reasonOf(facts) + (lastAttempts > 0 ? spared : ''),
    ...(expectedMs !== undefined && { expectedMs: Math.ceil(expectedMs / 1000) * 1000 }),
  };
}

/** Describes a gang's placement rules, as in `within one rack, constraint hostname UNIQUE`. Empty if it has none. */
export function describeRules({ request: { constraints = [] }, within }: GangShape): string {
  const counting = constraints.filter(countsTasks).map((one) => `constraint ${describeConstraint(one)}`);
  return [...(within === undefined ? [] : [`within one ${within}`]), ...counting].join(', ');
}

/** Formats amounts of resources, as in `cpus 2, mem 512 MB`. */
export function describeAmounts(amounts: Readonly<Record<string, number>>): string {
  return Object.entries(amounts)
    .map(([name, value]) => `${name} ${value}${name === 'mem' || name === 'disk' ? ' MB' : ''}`)
    .join(', ');
}

export function describeLimit(name: string, wanted: number, role: string, limit: number): string {
  return `the gang needs ${describeAmounts({ [name]: wanted })}, and the quota limit of role ${role} is ${limit}`;
}

function reasonOf(facts: Facts): string {
  const { queueState, keep } = facts;
  if (queueState.kind === 'fits') return 'all members fit, and the allocator is asked for their resources';
  if (queueState.kind === 'quota') return queueState.reason;
  if (queueState.kind === 'preempts') return 'waiting for tasks to stop';
  const obstacles = obstaclesOf(facts);
  if (queueState.kind === 'behind') return `${obstacles}; it keeps nothing while gangs ahead of it wait`;
  if (queueState.kind === 'no-prospect')
    return `${obstacles}; it keeps nothing, since it would not fit ${queueState.hasServices ? 'beside the services' : 'on the agents that can take it now,'} even if all jobs ended`;
  return keep!.isStalled ? `${obstacles}; it waits for long-running tasks` : obstacles;
}

/** Describes why the gang does not fit: by its placement rules, or by how many agents each reason rules out. */
function obstaclesOf({ want, prospect, fit, excluded, free }: Facts): string {
  const { need, suited, left } = prospect;
  const rules = describeRules(want);
  if (fit.slots >= want.count) {
    if (rules === '') return 'no port is free for rank 0';
    const reasons = [...excluded].map(([reason, agents]) => ({ reason, agents }));
    return `too few fit ${rules}${reasons.length === 0 ? '' : `; ${describeWait({ reasons })}`}`;
  }
  const counts = new Map(excluded);
  const columns = [...need].map(([name, each]) => ({
    each,
    left: left(name),
    free: free(prospect.scope, name),
    reason: isFixedPort(name) ? `${name} is not free` : `not enough ${name}`,
  }));
  for (const at of suited) {
    let [reason, slots, unkept] = ['', Infinity, Infinity];
    for (const column of columns) {
      const here = Math.floor(column.free[at]! / column.each);
      if (here < slots) [reason, slots] = [column.reason, here];
      unkept = Math.min(unkept, Math.max(0, Math.floor(column.left[at]! / column.each)));
    }
    if (unkept < slots) reason = KEPT;
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  const reasons = [...counts]
    .map(([reason, agents]) => ({ reason, agents }))
    .sort((a, b) => b.agents - a.agents);
  return reasons.length === 0 ? 'no agent is registered' : describeWait({ reasons });
}

/** Returns how much of the resources that are kept for the gang is already free. */
function keptNow({ keep, prospect: { sites, need, left } }: Facts): Record<string, number> {
  const kept: Record<string, number> = {};
  for (const name of Object.keys(scalarsFor(need, 1))) {
    let milli = 0;
    for (const [id, members] of keep?.places ?? [])
      milli += Math.max(0, Math.min(members * need.get(name)!, left(name)[sites.indexOf(id)!]!));
    if (milli > 0) kept[name] = milli / 1000;
  }
  return kept;
}
