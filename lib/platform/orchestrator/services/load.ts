// How many instances a service's load needs, by the rules of Kubernetes's HorizontalPodAutoscaler.
import { quantityOf, type Resources } from '../../../base/resources/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { demandOf } from '../launch/index.js';
import { upSince } from './observe.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';

/** The number of instances stays the same while the use is within this fraction of the target. */
const TOLERANCE = 0.1;
/** Subtracted before rounding up, so that the rounding error of a sum adds no instance. */
const EPSILON = 1e-6;

export interface ServiceLoad {
  /** For each measured instance, the fractions of its own CPUs and memory that it uses. */
  readonly measured: readonly { readonly cpu: number; readonly mem: number }[];
  /** How many instances may get traffic, but have no measurement from after they became ready. */
  readonly unmeasured: number;
  /** How long ago the measurement began. */
  readonly ageMs: number;
}

/**
 * Returns the instances' use of CPU and memory, or null if none is measured. `idle` has the
 * hashes of versions that get no traffic.
 */
export function measureLoad(pass: Pass, spec: ServiceSpec, idle: readonly string[]): ServiceLoad | null {
  const { world, records, nowMs } = pass;
  const demands = new Map<number, Resources>();
  const measured: ServiceLoad['measured'][number][] = [];
  let [unmeasured, ageMs] = [0, 0];
  for (const member of pass.members) {
    const { id, taskIds, hash, version, replacedMs } = member.instance;
    const readyMs = startUpEndMs(member);
    if (readyMs === null || !isActive(member) || idle.includes(hash) || replacedMs !== undefined) continue;
    const parts = [...new Set([id, ...taskIds])].flatMap((one) => world.usage(one) ?? []);
    const sampleAgeMs = parts[0] === undefined ? Infinity : world.ageMs(parts[0].sinceMs, nowMs);
    if (sampleAgeMs > world.ageMs(readyMs, nowMs)) {
      unmeasured++;
      continue;
    }
    const demand = demands.get(version) ?? demandOf(records.version(version)?.spec ?? spec);
    demands.set(version, demand);
    const share = (field: 'cpus' | 'memMb', resource: string): number =>
      parts.reduce((sum, one) => sum + one[field], 0) / (Math.max(1, quantityOf(demand, resource)) / 1000);
    measured.push({ cpu: share('cpus', 'cpus'), mem: share('memMb', 'mem') });
    ageMs = sampleAgeMs;
  }
  return measured.length === 0 ? null : { measured, unmeasured, ageMs };
}

/**
 * Returns when the instance finished starting, or null while it starts. An instance that fails its
 * checks later still counts as started, since overload may be the cause, unless it has crashed recently.
 */
function startUpEndMs({ instance }: ServiceMember): number | null {
  return instance.streak === undefined ? (instance.readyMs ?? null) : upSince(instance);
}

/** Returns the number of instances that brings the average use of each resource to its target. `count` is the current number. */
export function neededInstances(load: ServiceLoad, { autoscale }: ServiceSpec, count: number): number {
  const needs = (['cpu', 'mem'] as const).flatMap((resource) => {
    const target = autoscale?.[resource];
    if (target === undefined) return [];
    const filled = load.measured.reduce((sum, one) => sum + one[resource], 0) / target;
    return neededFor(filled, load, count);
  });
  return Math.max(...needs);
}

/** Returns the instances needed for one resource. `filled` is how many instances the measured use would keep at the target. */
function neededFor(filled: number, { measured, unmeasured }: ServiceLoad, count: number): number {
  if (filled > measured.length) {
    // To scale up, count unmeasured instances as idle. Average over all instances, including an update's extra ones, but apply the
    // ratio only to `count`.
    const ratio = filled / Math.max(count, measured.length + unmeasured);
    return ratio > 1 + TOLERANCE ? Math.ceil(ratio * count - EPSILON) : count;
  }
  // To scale down, count unmeasured instances as on target. Instances that are starting or unplaced carry no load.
  const cautious = filled + unmeasured;
  const isLow = cautious < (measured.length + unmeasured) * (1 - TOLERANCE);
  return isLow ? Math.min(count, Math.ceil(cautious - EPSILON)) : count;
}
