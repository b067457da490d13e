import type { JobSpec } from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { volumesOf } from '../compat/stored-volumes.js';

/** The volumes that a job reads through `volumesFrom`, with their agent, or the reason why its attempt fails. */
export type BorrowedVolumes =
  { readonly agentId: string; readonly ids: readonly string[] } | { readonly fault: string };

/** Returns the volumes that the job's `volumesFrom` names, or null if it has no such key. */
export function borrowedVolumes(world: World, { volumesFrom, role }: JobSpec): BorrowedVolumes | null {
  if (volumesFrom === undefined) return null;
  const { service, ordinal = 0 } = volumesFrom;
  // Check the role at each launch, since another team may have taken the service's name.
  const places = volumesOf(world, { name: service, ordinal }).flatMap(({ place }) =>
    place?.role === role ? place : [],
  );
  const ids = places.flatMap(({ id }) => id ?? []);
  if (ids.length > 0) return { agentId: places[0]!.agentId, ids };
  return { fault: `volumesFrom: instance ${ordinal} of ${service} has no volumes in the role ${role}` };
}
