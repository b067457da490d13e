import { isUnreservedScalar } from '../../../base/resources/index.js';
import { RESERVATION_LABEL } from '../engine/capacities.js';
import type { StrandedResources } from '../engine/stranded-quota.js';
import type { World } from '../engine/world.js';
import type { Instance, ReleaseRecord } from '../services/records.js';
import { isUnderWay, type VolumeMove } from '../volumes/core/move-records.js';

/** Returns the reservations on unreachable agents, and the resources of the tasks there that mount their shared volumes. */
export function findStranded(world: World): StrandedResources[] {
  const lost = new Set(world.agents().flatMap(({ id, status }) => (status === 'unreachable' ? id : [])));
  if (lost.size === 0) return [];
  const places = new Map<string, ReleaseRecord>();
  for (const owner of world.owners()) {
    for (const { value: slot } of world.parts<ReleaseRecord>(owner, 'slot/'))
      if (lost.has(slot.agentId)) places.set(slot.reservation, slot);
    for (const { value: move } of world.parts<VolumeMove>(owner, 'move/')) {
      if (!isUnderWay(move) || !lost.has(move.from.agentId)) continue;
      // Stop counting the old reservation of a restore, which needs that quota now for its new one. Keep counting that of any other
      // move, whose users ask for their resources only once it has ended.
      if ('restore' in move) places.delete(move.from.reservation);
      else places.set(move.from.reservation, move.from);
    }
  }
  const reservations = [...places.values()].map(({ role, agentId, reservation }) => ({
    role,
    resources: world
      .agent(agentId)!
      .resources.filter(({ traits }) =>
        traits?.reservations
          .at(-1)
          ?.labels.some(({ key, value }) => key === RESERVATION_LABEL && value === reservation),
      ),
  }));
  const users = [...lost]
    .flatMap((id) => world.keysOn(id))
    .map((key) => world.record<Partial<Instance>>(key)!.value)
    .filter(({ shares = [] }) => shares.some(({ reservation }) => places.has(reservation)))
    .flatMap(({ taskIds = [] }) => taskIds.flatMap((id) => world.task(id) ?? []))
    .map(({ role, resources }) => ({ role, resources: resources.filter(isUnreservedScalar) }));
  return [...reservations, ...users];
}
