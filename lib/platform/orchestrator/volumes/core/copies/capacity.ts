// Finds the agents with CPUs and memory for the services that use a copy set's volumes, since a copy reserves only disk.
import { add, scalars, take, type Resources } from '../../../../../base/resources/index.js';
import { kindOf, type ServiceSpec } from '../../../../../workloads/spec/index.js';
import { resourcesOf } from '../../../engine/amounts.js';
import type { Write } from '../../../engine/core.js';
import { liveTasks } from '../../../engine/placement.js';
import { ownerOf, ownerOfKey } from '../../../engine/records.js';
import { commonScope, scopeOf } from '../../../engine/scope.js';
import { takesTasks, type EngineAgent, type RecordClaim, type World } from '../../../engine/world.js';
import { fitsIn } from '../../../forecast/forecast.js';
import { findCapacity } from '../../../forecast/replacements.js';
import type { AgentSpace, ForecastPlacement, CapacityDemand } from '../../../forecast/types.js';
import { runningService, runningWorkload } from '../../../forecast/workloads.js';
import { requestOf } from '../../../launch/demand.js';
import { findDirectPorts } from '../../../launch/host-access.js';
import { storedGrant } from '../../../launch/index.js';
import { launchObstacle } from '../../../services/absent.js';
import { Pass } from '../../../services/pass.js';
import { ServiceRecords, type Instance } from '../../../services/records.js';
import { slotOf } from '../../../compat/stored-volumes.js';
import { NO_AGENT } from '../move-records.js';
import { holdingOf } from '../reservations.js';
import { isMoving } from './member-moves.js';
import { presentMembers, specsOf } from './members.js';
import { candidatesFor, diskMbOf, promotableCopies } from './places.js';
import { copyOn, placeOf, setWrite, type CopySet } from './records.js';
import { MOVE_RETRY_MS, beginMove, readyCopies } from './switches.js';

/**
 * Returns the resources that the copy set's services would still need on each agent that could take over. It covers the agents with
 * a usable copy and, if there is one, the agents that could get a new copy.
 */
export function failoverDemand(world: World, set: CopySet): CapacityDemand {
  const copies = promotableCopies(world, set).map(({ agentId }) => agentId);
  const others = copies.length === 0 ? [] : candidatesFor(world, set).map(({ id }) => id);
  return capacityDemand(world, set, [...copies, ...others]);
}

function capacityDemand(world: World, set: CopySet, agentIds: readonly string[]): CapacityDemand {
  const { role, primary } = set;
  const specs = specsOf(world, set).filter((one): one is ServiceSpec => kindOf(one) === 'service');
  const users = specs.map(({ name }) => {
    const [user, last] = [runningService(world, name), new ServiceRecords(world, name).status()?.deployment];
    // After a failed deployment, count only the replicas that were placed. Replicas that never fitted must not block a failover.
    const most = last?.state === 'failed' && user.tie !== 'volumes' ? last.placed : undefined;
    return { ...user, desired: Math.min(user.desired, most ?? Infinity) };
  });
  const lackingOn = (agentId: string): Resources[] => [
    ...presentMembers(world, set.members).map((member) => {
      const spec = specs.find(({ name }, i) => name === member.name && member.ordinal < users[i]!.desired);
      const place = agentId === primary ? slotOf(world, member)! : placeOf(copyOn(set, agentId), member);
      // Count no growth for a shared or unused volume that has its disk here. Only a stateful instance waits for its volumes to
      // grow.
      if (spec === undefined && place !== undefined) return [];
      const disk = scalars({ disk: diskMbOf(world, member, spec) });
      const held = place === undefined ? [] : holdingOf(world, place).all;
      return take(held, add(disk, spec ? resourcesOf(requestOf(spec, storedGrant(world, spec))) : []))
        .missing;
    }),
    ...users.flatMap(({ spec, grant, tie, desired, instances }) => {
      const vacant =
        tie === 'volumes' ? 0 : desired - instances.filter((one) => one.agentId === agentId).length;
      const request = requestOf(spec, grant, findDirectPorts(world, spec, grant));
      return Array<Resources>(Math.max(0, vacant)).fill(resourcesOf(request));
    }),
  ];
  const scopes = specs.map(({ name }) => scopeOf(world, ownerOf('service', name), role));
  const elsewhere = lackingOn(NO_AGENT).reduce(add, []);
  return {
    role,
    sourceRole: specs.some(({ stateful }) => stateful) ? '*' : commonScope(role, scopes),
    priority: Math.max(0, ...specs.map(({ priority }) => priority)),
    preempt: specs.every(({ preempt }) => preempt),
    users: specs.map(({ name }) => name),
    ordinals: set.members.map(({ ordinal }) => ordinal),
    primary,
    sites: agentIds.map((agentId) => ({
      agentId,
      hasCopy: copyOn(set, agentId) !== undefined,
      lacking: agentId === primary || copyOn(set, agentId) ? lackingOn(agentId).reduce(add, []) : elsewhere,
    })),
  };
}

/**
 * Returns the agents among `agentIds` on which the services that use the copy set fit now. If there are none, returns at most one
 * agent on which they would fit once other tasks have left.
 */
export function capacitiesAmong(
  world: World,
  set: CopySet,
  agentIds: readonly string[],
): ForecastPlacement[] {
  const demand = capacityDemand(world, set, agentIds);
  const spaceOf = (facts: EngineAgent): AgentSpace => {
    const { unused = [], withheld = null } = world.capacities?.of(facts.id) ?? {};
    const freed = (agentIds.includes(facts.id) ? world.keysOn(facts.id) : [])
      .map((key) => world.record<Partial<Instance> & Pick<RecordClaim, 'givesWay'>>(key)!.value)
      .flatMap((one) =>
        (one.killAtMs ?? one.yieldsMs ?? one.givesWay) === undefined ? [] : liveTasks(world, one),
      );
    return { facts, withheld, unused: freed.reduce((sum, { resources }) => add(sum, resources), unused) };
  };
  const free = demand.sites.filter((one) =>
    fitsIn(world.capacities?.of(one.agentId)?.unused ?? [], demand, one.lacking),
  );
  if (free.length > 0 || agentIds.length === 0) return free.map(({ agentId }) => ({ agentId, leaving: [] }));
  const owners = new Set(agentIds.flatMap((id) => world.keysOn(id).map(ownerOfKey)).sort());
  const workloads = [...owners].flatMap((owner) => runningWorkload(world, owner) ?? []);
  return [findCapacity({ agents: world.agents().map(spaceOf), workloads }, demand) ?? []].flat();
}

/**
 * Returns the writes that find space for a copy set's services after a failover. Other services' instances are asked to leave the
 * new primary. If that would not be enough, the volumes move on to a copy whose agent has space.
 */
export function findCapacityForUsers(pass: Pass, set: CopySet): Write[] {
  const { world, nowMs } = pass;
  if (set.awaitsUsers !== true || !takesTasks(world.agent(set.primary))) return [];
  const { sites, users } = capacityDemand(world, set, [set.primary]);
  if (sites[0]!.lacking.length === 0) return [setWrite({ ...set, awaitsUsers: undefined })];
  // Poll for a while after the failover, since a service that begins to wait for an agent causes no step of the copy set.
  if (!pass.hasAged(set.lastFailover!.atMs, MOVE_RETRY_MS)) pass.stepAgainIn(1_000);
  const waits = users.some((name) => launchObstacle(new Pass(name, world, nowMs)) === 'room');
  if (!waits || !world.capacities?.of(set.primary) || set.members.some((one) => isMoving(world, one)))
    return [];
  const [space] = capacitiesAmong(world, set, [set.primary]);
  if (space !== undefined)
    return space.leaving.map(({ workload, id }) => {
      const key = new ServiceRecords(world, workload.name).keyOf('instance', id!);
      return { key, value: { ...world.record(key)!.value, yieldsMs: nowMs } };
    });
  const [next] = capacitiesAmong(world, set, readyCopies(world, set));
  const rests = set.failure && (set.failure.members || !pass.hasAged(set.failure.atMs, MOVE_RETRY_MS));
  if (next === undefined || rests) return [];
  return beginMove(world, set, { id: `room-${set.id}-${nowMs}`, to: next.agentId, nowMs, seeksRoom: true });
}
