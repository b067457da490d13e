import { volumeId } from '../../resources/index.js';
import type { JobSpec } from '../../spec/index.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';
import { holdingOf } from '../volumes/core/reservations.js';

/** The volumes that a job reads, and their agent; or why its attempt fails. */
export type Borrowed =
  { readonly agentId: string; readonly ids: readonly string[] } | { readonly fault: string };

/** Null for a job without `volumesFrom`. */
export function borrowedVolumes(world: World, { volumesFrom, role }: JobSpec): Borrowed | null {
  if (volumesFrom === undefined) return null;
  const { service, ordinal = 0 } = volumesFrom;
  // The role is checked at each launch, since another team may have taken the service's name.
  const slot = new ServiceRecords(world, service)
    .slots()
    .find((one) => one.ordinal === ordinal && one.role === role);
  const ids = slot === undefined ? [] : holdingOf(world, slot).volumes.map((one) => volumeId(one)!);
  if (slot !== undefined && ids.length > 0) return { agentId: slot.agentId, ids };
  return { fault: `volumesFrom: instance ${ordinal} of ${service} has no volumes in the role ${role}` };
}
