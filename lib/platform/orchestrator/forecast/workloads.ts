// A running service or job as plain data, so that another thread can work out what the loss of a host does to it.
import {
  waitsForUnreachableTask,
  containersOf,
  unreachablePolicy,
  wantsRebalancing,
  type JobSpec,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { Desired, Want } from '../engine/core.js';
import { liveTasks } from '../engine/placement.js';
import { ownerOf, splitOwner, type Owner } from '../engine/records.js';
import { scopeOf, type ReservationScope } from '../engine/scope.js';
import type { RecordClaim, World } from '../engine/world.js';
import { findDirectPorts, requestOf } from '../launch/index.js';
import { conditionOf } from '../services/condition.js';
import { ServiceRecords } from '../services/records.js';

export interface ForecastWorkload {
  readonly kind: Spec['kind'];
  readonly name: string;
  readonly manager: string;
  /** The request of one instance, or of one task of a job. */
  readonly request: Want['request'];
  /** The reservations that the request may use. The default is all of its role. */
  readonly scope?: ReservationScope;
  readonly desired: number;
  /** The instances, without those that are unreachable or stopping. */
  readonly instances: readonly {
    readonly id?: string;
    readonly agentId: string;
    readonly ready: boolean;
    readonly ordinal?: number;
  }[];
  /** Whether the instances may be moved to free resources for the users of a volume that has failed over. */
  readonly yields?: boolean;
  /** Whether lost instances are replaced within seconds, and so take resources before a volume's automatic failover does. */
  readonly isReplacedEarly?: boolean;
  /** What keeps a lost instance from simply being replaced on another agent, such as its `volumes`. Null if nothing does. */
  readonly tie:
    | 'volumes'
    | 'shared-volumes'
    | 'copies'
    | 'automatic-failover'
    | 'no-room'
    | 'no-failover'
    | 'per-agent'
    | 'never-replaced'
    | 'no-retries'
    | 'lost-writer'
    | null;
  /** Only for a service with volumes: its own name, and those of the shared volumes that it mounts. */
  readonly volumeHolders?: readonly string[];
  /** The service whose network namespace the workload joins, so that it must run on the same agent. */
  readonly networkOf?: string;
  readonly images: readonly string[];
  /** The ids of the agents that can start the workload without a registry. */
  readonly imageHolders: readonly string[];
}

type Running = Pick<ForecastWorkload, 'desired' | 'instances' | 'tie' | 'yields' | 'isReplacedEarly'> &
  Pick<Desired<Spec>, 'spec' | 'grant'>;

/** Returns a service or job as plain data, or null if it has no running instance or should have none. */
export function runningWorkload(world: World, owner: Owner): ForecastWorkload | null {
  const { kind, name } = splitOwner(owner);
  const main = world.record<Desired<Spec>>(owner)?.value;
  if ((kind !== 'service' && kind !== 'job') || main === undefined || main.deleted === true) return null;
  const { spec, grant, ...running } =
    kind === 'service' ? runningService(world, name) : runningJob(world, owner);
  if (running.desired === 0 || running.instances.length === 0) return null;
  return {
    kind,
    name,
    manager: main.manager,
    request: requestOf(spec, grant, findDirectPorts(world, spec, grant)),
    scope: scopeOf(world, owner, spec.role),
    images: containersOf(spec).flatMap(({ image }) => image ?? []),
    imageHolders: running.instances.map(({ agentId }) => agentId),
    ...running,
    ...(spec.networkOf !== undefined && { networkOf: spec.networkOf }),
    ...(spec.kind === 'service' &&
      spec.volumes.length + spec.sharedVolumes.length > 0 && {
        volumeHolders: [name, ...spec.sharedVolumes.map(({ from }) => from)],
      }),
  };
}

export function runningService(world: World, name: string): Running {
  const records = new ServiceRecords(world, name);
  const status = records.status();
  // After a failed deployment, use the last deployed version, since lost instances are replaced with that one.
  const fallback =
    status?.deployment.state === 'failed' && status.stable !== null
      ? records.version(status.stable.version)
      : null;
  const { spec, grant } = fallback ?? records.desired()!;
  const instances = records.instances().flatMap((instance) => {
    const { phase, passing } = conditionOf(world, instance);
    const stays = (phase === 'running' || phase === 'starting') && instance.killAtMs === undefined;
    const { id, agentId, hash, yieldsMs, ordinal } = instance;
    const ready = passing && status?.idle.includes(hash) !== true;
    return stays && yieldsMs === undefined
      ? { id, agentId, ready, ...(ordinal !== undefined && { ordinal }) }
      : [];
  });
  const yields =
    status?.deployment.state === 'complete' &&
    records.desired()!.mayRebalance === true &&
    wantsRebalancing(spec) &&
    records.instances().every(({ stayedMs }) => stayedMs === undefined);
  const { replaceWhenGone = false, replaceAfter } = unreachablePolicy(spec);
  const isReplacedEarly = replaceWhenGone !== false || replaceAfter === 0;
  return {
    spec,
    grant,
    instances,
    desired: status?.count ?? 0,
    tie: serviceTie(spec),
    yields,
    isReplacedEarly,
  };
}

function serviceTie(spec: ServiceSpec): ForecastWorkload['tie'] {
  if (spec.stateful) return 'volumes';
  if (spec.sharedVolumes.length > 0) return 'shared-volumes';
  if (spec.instances === 'per-agent') return 'per-agent';
  return unreachablePolicy(spec).replaceAfter === 'never' ? 'never-replaced' : null;
}

export function isJobWithoutRetries(world: World, name: string): boolean {
  return world.record<Desired<JobSpec>>(ownerOf('job', name))?.value.spec.retries === 0;
}

function runningJob(world: World, owner: Owner): Running {
  const { spec, grant } = world.record<Desired<JobSpec>>(owner)!.value;
  const instances = world
    .parts<RecordClaim>(owner, '')
    .flatMap(({ value }) => (value.givesWay ? [] : liveTasks(world, value).slice(0, 1)))
    .filter(({ state, killRequested }) => state !== 'TASK_UNREACHABLE' && !killRequested)
    .map(({ agentId }) => ({ agentId, ready: true }));
  return { spec, grant, instances, desired: instances.length, tie: jobTie(spec) };
}

function jobTie(spec: JobSpec): ForecastWorkload['tie'] {
  if (spec.sharedVolumes.length > 0) return 'shared-volumes';
  if (spec.retries === 0) return 'no-retries';
  return waitsForUnreachableTask(spec) ? 'lost-writer' : null;
}
