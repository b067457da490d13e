// Stops the instances on a host that shuts down, whatever the disruption budget says. The masters stop the instances whose clients
// can go elsewhere, and the agent stops the rest.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { isActive, isDeferred, type ServiceMember } from './pass.js';
import type { ServiceRecords } from './records.js';
import type { Rollout } from './rollout.js';
import { instancesInTraffic } from './traffic.js';

export function isOnStoppingHost(world: World, { instance }: Pick<ServiceMember, 'instance'>): boolean {
  return world.agent(instance.agentId)?.shutdown !== undefined;
}

/**
 * Whether the service has a serving instance on a host that stays up. Never for a per-agent
 * service without routes, which serves its own host.
 */
export function isServedElsewhere(world: World, records: ServiceRecords, spec: ServiceSpec): boolean {
  if (spec.instances === 'per-agent' && spec.ports.every(({ lb }) => lb === undefined)) return false;
  return instancesInTraffic(world, records).some((instance) => !isOnStoppingHost(world, { instance }));
}

/** Stops the `members` on hosts that shut down, after giving a replacement `waitMs`, if the service also runs on another host. */
export function leaveStoppingHosts(
  rollout: Rollout,
  members: readonly ServiceMember[],
  waitMs: number = 0,
): void {
  const { pass, spec } = rollout;
  const leaving = members.filter(
    (one) => isActive(one) && isOnStoppingHost(pass.world, one) && !isDeferred(one.instance),
  );
  if (leaving.length === 0 || !isServedElsewhere(pass.world, pass.records, spec)) return;
  for (const member of leaving)
    if (waitMs === 0 || pass.hasAged(member.instance.evictedMs ?? pass.nowMs, waitMs)) rollout.stop(member);
}
