// What a container has used between two readings, and which of its limits it has met.
import { MEGABYTE } from '../../../base/primitives/index.js';
import type { ReachedLimit } from '../../../cluster/metrics/index.js';
import { limitOf } from '../../tasks/isolation/demand.js';
import type { Container, ContainerLoad } from '../../tasks/isolation/types.js';

const THROTTLED_SHARE = 0.5;
/** Fractions of the memory limit. A task has reached its limit above `full`, or above `tight` if it is also thrashing. */
const MEMORY_SHARE = { full: 0.9, tight: 0.75 } as const;
const THRASHING = { stalledShare: 0.1, faultsPerSecond: 50 } as const;

export type LimitedWorkload = Pick<ReachedLimit, 'kind' | 'name' | 'role'>;

/** A task's use of CPU and memory between two readings. A value that could not be measured is NaN. */
export interface TaskUse {
  readonly cpus: number;
  readonly throttledShare: number;
  readonly memoryBytes: number;
  readonly isThrashing: boolean;
}

export interface MeasuredTask {
  readonly container: Container;
  readonly workload: LimitedWorkload;
  readonly use: TaskUse;
  /** True if the task's process started after the previous round of measurements. */
  readonly isNew?: boolean;
}

/** Returns the service or job that a container belongs to. Undefined for other frameworks' tasks and for a pod's executor. */
export function workloadOf({
  launch: { service, job },
  role = '',
  task,
}: Container): LimitedWorkload | undefined {
  const name = service ?? job;
  if (name === undefined || task === undefined) return undefined;
  return { kind: service === undefined ? 'job' : 'service', name, role };
}

export function useBetween(before: ContainerLoad, now: ContainerLoad, seconds: number): TaskUse {
  const rate = (counter: keyof ContainerLoad): number =>
    Math.max(0, (now[counter] ?? NaN) - (before[counter] ?? 0)) / seconds;
  return {
    cpus: rate('cpuSeconds'),
    throttledShare: Math.min(1, rate('throttledSeconds')),
    memoryBytes: now.memoryBytes ?? NaN,
    isThrashing:
      now.stalledSeconds === undefined
        ? rate('majorFaults') >= THRASHING.faultsPerSecond
        : rate('stalledSeconds') >= THRASHING.stalledShare,
  };
}

/**
 * Returns the limits that a service's task has reached. A job reports none, since it is expected to use all that it
 * requested.
 */
export function findReachedLimits(
  container: Container,
  workload: LimitedWorkload,
  use: TaskUse,
): ReachedLimit[] {
  if (workload.kind === 'job') return [];
  const share = use.memoryBytes / (limitOf(container, 'mem') * MEGABYTE);
  return [
    ...(share >= MEMORY_SHARE[use.isThrashing ? 'tight' : 'full']
      ? [describeReachedLimit(container, workload, 'memory')]
      : []),
    ...(use.throttledShare >= THROTTLED_SHARE ? [describeReachedLimit(container, workload, 'cpus')] : []),
  ].filter(({ limit }) => Number.isFinite(limit));
}

export function describeReachedLimit(
  container: Container,
  workload: LimitedWorkload,
  symptom: 'oom' | 'memory' | 'cpus',
): ReachedLimit {
  return {
    ...workload,
    sidecar: sidecarName(container, workload),
    symptom,
    limit: limitOf(container, symptom === 'cpus' ? 'cpus' : 'mem'),
  };
}

/** Returns a sidecar's name, from its task's name `SERVICE.CONTAINER`. Empty for a main container. */
export function sidecarName({ task }: Container, { kind, name }: LimitedWorkload): string {
  return kind === 'service' ? task!.name.slice(name.length + 1) : '';
}
