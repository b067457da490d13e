// Extends a shared volume's placement request with the needs of the services and jobs that mount it. The volume is placed
// before them, so its agent must suit them too.
import { mergeAccess } from '../../../../base/primitives/index.js';
import { add, scalars, type Resources } from '../../../../base/resources/index.js';
import type { Spec } from '../../../../workloads/spec/index.js';
import type { Want } from '../../engine/core.js';
import { footprintOf } from '../../engine/amounts.js';
import type { World } from '../../engine/world.js';
import { copiesIn, demandOf, neededHostAccess, networkNeeds, storedGrant } from '../../launch/index.js';
import { declarationOf } from '../../compat/stored-volumes.js';

/** The constraint operators that test only the agent. The others compare an instance with the service's other instances. */
const VALUE_OPERATORS: ReadonlySet<string> = new Set(['IS', 'LIKE', 'UNLIKE', 'CLUSTER']);

export function valueConstraints({ constraints }: Pick<Spec, 'constraints'>): Spec['constraints'] {
  return constraints.filter(({ operator, value }) => VALUE_OPERATORS.has(operator) && value !== undefined);
}

/**
 * Returns a shared volume's request, extended so that its agent also has space for `volumes` and suits the specs in `users`. It
 * still reserves only the volume's own space.
 */
export function withCapacityFor(
  world: World,
  want: Want,
  { volumes, users }: { readonly volumes: readonly string[]; readonly users: readonly Spec[] },
): Want {
  const kept = volumes.flatMap((name) => declarationOf(world, name) ?? []);
  const space = scalars({ disk: kept.reduce((sum, spec) => sum + spec.size, 0) });
  const demands = users.flatMap((spec) =>
    Array<Resources>(spec.kind === 'job' ? 1 : Math.min(Number(spec.instances), 1000)).fill(
      demandWithVolumes(spec),
    ),
  );
  const constraints = [...kept, ...users].flatMap(valueConstraints);
  const capacity = footprintOf(demands.reduce(add, space));
  const disk = Math.max(capacity.scalars?.['disk'] ?? 0, want.request.scalars?.['disk'] ?? 0);
  const network =
    users.some((spec) => networkNeeds(spec).clusterNetwork) && ({ clusterNetwork: true } as const);
  const hasCopies = kept.some(({ copies = 1 }) => copies > 1) || users.some((spec) => copiesIn(spec) > 1);
  const access = users.flatMap((spec) => {
    const grant = storedGrant(world, spec);
    return neededHostAccess(spec, grant) ?? [];
  });
  return {
    ...want,
    request: {
      ...want.request,
      ...capacity,
      scalars: { ...capacity.scalars, disk },
      constraints,
      ...network,
      ...(hasCopies && { holdsCopies: true }),
      ...(access.length > 0 && { hostAccess: mergeAccess(access) }),
    },
  };
}

function demandWithVolumes(spec: Spec): Resources {
  const disk = spec.kind === 'job' ? 0 : spec.volumes.reduce((sum, { size }) => sum + size, 0);
  return add(demandOf(spec), scalars({ disk }));
}
