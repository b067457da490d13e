import type { FaultKind, PlannedFault } from './plan.js';

/** The size of a run, which decides the targets that exist. */
export interface TargetCounts {
  readonly masters: number;
  readonly agents: number;
  readonly replicas: number;
  /** Whether the run has the user's own program, whose master is then the target `program`. */
  readonly hasProgram?: boolean;
}

export const PROGRAM_MASTER = 'program';

const ON_ANY_MASTER: readonly FaultKind[] = [
  'kill-one',
  'pause-one',
  'isolate-one',
  'reset-links',
  'flip-log',
  'flip-state',
  'flip-witness',
  'flip-cold',
  'full-disk-one',
  'little-room',
  'no-room-one',
  'shrink-one',
  'replace-kill',
  'wipe-one',
  'lose-votes',
  'stale-folder',
  'clock-step',
  'clock-drift',
];
const ON_AN_AGENT: readonly FaultKind[] = [
  'kill-agent',
  'pause-agent',
  'drain-agent',
  'break-agent',
  'isolate-agent',
  'kill-supervisor',
  'lose-agent',
];
const ON_A_REPLICA: readonly FaultKind[] = [
  'kill-framework',
  'pause-framework',
  'expire-session',
  'dead-connections',
];

/**
 * Returns the targets that a fault of this kind can have. A target is a role, so it means the same in every run, whichever
 * master wins the elections. A replica can also be named. The list is empty if the kind alone says what the fault hits.
 */
export function possibleTargets(
  kind: FaultKind,
  { masters, agents, replicas, hasProgram }: TargetCounts,
): string[] {
  const numbered = (role: string, count: number) =>
    Array.from({ length: count }, (_, i) => `${role}-${i + 1}`);
  if (ON_ANY_MASTER.includes(kind))
    return ['leader', ...numbered('follower', masters - 1), ...(hasProgram === true ? [PROGRAM_MASTER] : [])];
  if (ON_AN_AGENT.includes(kind)) return numbered('agent', agents);
  const names = Array.from({ length: replicas }, (_, i) => `r${i + 1}`);
  return ON_A_REPLICA.includes(kind) ? ['active', ...numbered('standby', replicas - 1), ...names] : [];
}

/**
 * Returns the fault's own target, or else the one that its draw selects. A drawn plan always hits the active replica, and
 * the master that the user's program uses.
 */
export function targetOf({ kind, draw, target }: PlannedFault, counts: TargetCounts): string | undefined {
  const targets = possibleTargets(kind, counts);
  if (target === undefined && targets.includes(PROGRAM_MASTER)) return PROGRAM_MASTER;
  return target ?? targets[ON_A_REPLICA.includes(kind) ? 0 : draw % targets.length];
}

/** Returns the ids in the order of their roles: the leading master or the active replica, and then the others. */
export function byRole(ids: readonly string[], first: string | undefined): string[] {
  return [...ids.filter((id) => id === first), ...ids.filter((id) => id !== first)];
}

/**
 * Returns the candidates for a fault's victim, best first. `ids` are in the order of `possibleTargets`, or begin with
 * the program's master if that is the target. The fault's target comes first, unless an overlapping fault has `taken` it.
 */
export function victimCandidates(
  planned: PlannedFault,
  counts: TargetCounts,
  ids: readonly string[],
  taken: readonly string[],
): string[] {
  const target = targetOf(planned, counts) ?? '';
  const targets = ids.includes(target) ? ids : possibleTargets(planned.kind, counts);
  const position = target === PROGRAM_MASTER ? 0 : Math.max(0, targets.indexOf(target));
  const rotated = [...ids.slice(position), ...ids.slice(0, position)];
  const free = rotated.filter((id) => !taken.includes(id));
  // All ids are taken in a cluster with a single agent, for example.
  return free.length > 0 ? free : rotated;
}
