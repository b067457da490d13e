// A shared volume is placed before its users, so it asks for an agent that suits them too.
import { add, scalars, type Resources } from '../../../resources/index.js';
import type { ServiceSpec, Spec } from '../../../spec/index.js';
import type { Want } from '../../engine/core.js';
import { footprintOf } from '../../engine/amounts.js';
import type { World } from '../../engine/world.js';
import { demandOf, networkNeeds } from '../../launch/index.js';
import { volumeSpec } from './users.js';

/** The other operators compare an instance with its siblings. */
const VALUE_OPERATORS: ReadonlySet<string> = new Set(['IS', 'LIKE', 'UNLIKE', 'CLUSTER']);

/** What a shared volume reserves: no more than its space. */
export function spaceOnly(spec: ServiceSpec): ServiceSpec {
  return { ...spec, cpus: 0, mem: 0, disk: 0, gpus: 0, resources: {} };
}

/** The want of the volume that chooses the agent for all its companions. It reserves only its own space. */
export function withRoomFor(
  world: World,
  want: Want,
  { volumes, users }: { readonly volumes: readonly string[]; readonly users: readonly Spec[] },
): Want {
  const kept = volumes.flatMap((name) => volumeSpec(world, name) ?? []);
  const space = scalars({ disk: kept.reduce((sum, spec) => sum + spec.volumes[0]!.size, 0) });
  const demands = users.flatMap((spec) =>
    Array<Resources>(spec.kind === 'job' ? 1 : Math.min(Number(spec.instances), 1000)).fill(demandOf(spec)),
  );
  const constraints = [...kept, ...users]
    .flatMap((spec) => spec.constraints)
    .filter(({ operator, value }) => VALUE_OPERATORS.has(operator) && value !== undefined);
  const room = footprintOf(demands.reduce(add, space));
  const disk = Math.max(room.scalars?.['disk'] ?? 0, want.request.scalars?.['disk'] ?? 0);
  const network =
    users.some((spec) => networkNeeds(spec).clusterNetwork) && ({ clusterNetwork: true } as const);
  return {
    ...want,
    request: { ...want.request, ...room, scalars: { ...room.scalars, disk }, constraints, ...network },
  };
}
