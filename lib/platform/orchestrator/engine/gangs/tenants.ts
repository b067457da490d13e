// Groups the running tasks by agent for a waiting gang, with when each will end and whether it may be preempted.
import type { Spec } from '../../../../workloads/spec/index.js';
import type { Desired } from '../core.js';
import { ownerOfKey, type Owner } from '../records.js';
import type { RecordClaim, Mirror, StoredRecord, TaskFacts, World } from '../world.js';
import type { Sites } from './sites.js';

/** Tasks that are preempted together: a gang, a pod, or a single one. */
export interface PreemptionUnit {
  readonly key: string;
  readonly owner: Owner;
  readonly tasks: TaskFacts[];
  /** The highest priority among the tasks, or Infinity if one of them may not be preempted. */
  priority: number;
  isStopping: boolean;
}

export interface GangTenant {
  readonly task: TaskFacts;
  readonly unit: PreemptionUnit;
  /** Whether the task belongs to a service, and so is not expected to end unless it is stopping. */
  readonly isService: boolean;
  /** When the task reaches its time limit, or Infinity if it has none. */
  readonly endsMs: number;
}

export interface TasksBySite {
  readonly bySite: readonly (readonly GangTenant[])[];
  readonly units: readonly PreemptionUnit[];
}

/** Returns for how long a task of this job may hold its resources. Infinity for a service, or without a time limit. */
export function longestRunMs(world: World, owner: Owner): number {
  const spec = world.record<Desired<Spec>>(owner)?.value.spec;
  if (spec?.kind !== 'job' || spec.timeLimit === undefined) return Infinity;
  return (spec.timeLimit + spec.stopGrace) * 1000;
}

/** Counts the job tasks on these agents that are below `priority`, but cannot be preempted because they have no retry left. */
export function countLastAttempts(
  world: World,
  { bySite }: TasksBySite,
  sites: readonly number[],
  priority: number,
): number {
  const isSpared = ({ unit, isService }: GangTenant): boolean =>
    !isService &&
    !unit.isStopping &&
    unit.priority === Infinity &&
    (world.record<Desired<Spec>>(unit.owner)?.value.spec.priority ?? Infinity) < priority;
  return sites.reduce((sum, at) => sum + bySite[at]!.filter(isSpared).length, 0);
}

export function unitKey({ key, value: { gang } }: StoredRecord<RecordClaim>): string {
  return gang === undefined ? key : `${ownerOfKey(key)} ${gang}`;
}

/** Ranks a victim of preemption: by priority, and then by how many tasks end with it. The lowest rank is killed first. */
export function victimRank(priority: number, tasks: number): number {
  return priority + (1 - 1 / tasks) / 2;
}

export function groupTasksBySite(
  world: Mirror,
  tasks: readonly TaskFacts[],
  sites: Sites,
  nowMs: number,
): TasksBySite {
  const bySite = sites.facts.map((): GangTenant[] => []);
  const units = new Map<string, PreemptionUnit>();
  for (const task of tasks) {
    const record = task.terminal ? null : world.claimOf(task.id);
    if (record === null) continue;
    const key = unitKey(record);
    const unit = units.get(key) ?? {
      key,
      owner: ownerOfKey(record.key),
      tasks: [],
      priority: 0,
      isStopping: false,
    };
    units.set(key, unit);
    unit.tasks.push(task);
    unit.priority = Math.max(unit.priority, record.value.priority ?? Infinity);
    unit.isStopping ||= task.killRequested;
    const isService = unit.owner.startsWith('service/');
    const limitMs = isService ? Infinity : longestRunMs(world, unit.owner);
    const endsMs =
      limitMs === Infinity ? limitMs : nowMs - world.ageMs(record.value.atMs ?? nowMs, nowMs) + limitMs;
    bySite[sites.indexOf(task.agentId) ?? -1]?.push({ task, unit, isService, endsMs });
  }
  return { bySite, units: [...units.values()] };
}
