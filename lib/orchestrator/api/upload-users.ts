import type { Spec } from '../../spec/index.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';

/** The ids of the uploads that jobs name. */
export function uploadsInUse(world: World): Set<string> {
  const specs = world.owners().map((owner) => world.record<Desired<Spec>>(owner)?.value.spec);
  return new Set(specs.flatMap((spec) => (spec?.kind === 'job' ? (spec.upload ?? []) : [])));
}
