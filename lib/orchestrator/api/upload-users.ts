import type { Spec } from '../../spec/index.js';
import type { Desired } from '../engine/core.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';

/** The ids of the uploads that specs name, including the versions to which a service can go back. */
export function uploadsInUse(world: World): Set<string> {
  const specs = world.owners().flatMap((owner): Spec[] => {
    const { kind, name } = splitOwner(owner);
    const current = world.record<Desired<Spec>>(owner)?.value;
    if (current === undefined) return [];
    const versions = kind === 'service' ? new ServiceRecords(world, name).versions() : [];
    return [current, ...versions].map(({ spec }) => spec);
  });
  const ids = specs.flatMap((spec) => [spec.bundle?.upload, spec.kind === 'job' ? spec.upload : undefined]);
  return new Set(ids.filter((id) => id !== undefined));
}
