// Converts between resources and the placer's numbers.
import type { PlacedTask } from '../../../client/placement/index.js';
import {
  add,
  makeResource,
  normalize,
  quantitiesByName,
  reservedRole,
  scalars,
  subtract,
  take,
  type ParsedResource,
  type Resources,
} from '../../../base/resources/index.js';
import type { PlacementGrant, Want } from './core.js';

export function scalarsOf({ cpus, memMb, scalars: others }: Want['request']): Resources {
  return scalars({ cpus, mem: memMb, ...others });
}

export function resourcesOf(request: Want['request']): Resources {
  const ports = typeof request.ports === 'object' ? request.ports : [];
  return add(scalarsOf(request), portResources(ports.filter((port) => port !== 0)));
}

export function portResources(ports: readonly number[]): Resources {
  return normalize(
    ports.map((port) => makeResource('ports', { type: 'RANGES', ranges: [{ begin: port, end: port }] })),
  );
}

/** Returns a function that takes resources out of `pool`, reserved resources first. */
export function resourceTaker(pool: Resources): PlacementGrant['take'] {
  let left = pool;
  return (wanted) => {
    const rank = (resource: ParsedResource): number => Number(reservedRole(resource) === null);
    const { taken, missing } = take(
      left.toSorted((a, b) => rank(a) - rank(b)),
      wanted,
    );
    left = subtract(left, taken);
    // Include what the pool lacks. The masters then refuse the launch with an error that gives the amounts.
    return add(taken, missing);
  };
}

export function footprintOf(resources: Resources): Pick<PlacedTask, 'cpus' | 'memMb' | 'scalars' | 'ports'> {
  const scalars: Record<string, number> = {};
  for (const [name, milli] of quantitiesByName(resources)) scalars[name] = milli / 1000;
  const ports: number[] = [];
  for (const { name, amount } of resources) {
    if (amount.type === 'RANGES' && name === 'ports')
      for (const { begin, end } of amount.ranges)
        for (let port = begin; port <= end; port++) ports.push(port);
  }
  const { cpus = 0, mem: memMb = 0, ...others } = scalars;
  return { cpus, memMb, scalars: others, ports };
}
