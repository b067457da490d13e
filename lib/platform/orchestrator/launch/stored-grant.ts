import type { AuthorGrant } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';

/** Returns what the author of a stored service or job may launch. Without a record, that is neither root nor privileges. */
export function storedGrant(world: World, { kind, name }: Spec): AuthorGrant {
  return world.record<Desired<Spec>>(ownerOf(kind, name))?.value.grant ?? { root: false, privileged: false };
}
