import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { softwareNamedBy } from '../launch/software.js';

/** Returns all stored specs, including the versions to which a service can go back, and those that the runs of jobs use. */
export function storedSpecs(world: World): Spec[] {
  return world.owners().flatMap((owner): Spec[] => {
    const current = world.record<Desired<Spec>>(owner)?.value;
    if (current === undefined) return [];
    const versions = world.parts<Desired<Spec>>(owner, 'version/').map(({ value }) => value);
    return [current, ...versions].map(({ spec }) => spec);
  });
}

/** The checksums of the packages' archives that specs name. */
export function softwareInUse(world: World): Set<string> {
  return new Set(storedSpecs(world).flatMap(softwareNamedBy));
}

/** The ids of the uploads that specs name. */
export function uploadsInUse(world: World): Set<string> {
  const ids = storedSpecs(world).flatMap((spec) => [spec.bundle?.upload, spec.upload]);
  return new Set(ids.filter((id) => id !== undefined));
}
