import type { Spec } from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { jsonOf } from '../api/digest.js';
import { liveRecord } from '../api/references.js';

/**
 * Returns the spec without `noNewPrivileges` if that is its only difference from a spec of release 0.2.0. That release stored no
 * such key, since it held for every container. It still holds for those specs, so an unchanged file changes nothing.
 */
export function withKeptPrivileges(world: World, spec: Spec): Spec {
  if (!spec.noNewPrivileges) return spec;
  const stored = liveRecord(world, ownerOf(spec.kind, spec.name));
  if (stored === null || stored.mayGainPrivileges === true) return spec;
  const earlier = { ...spec, noNewPrivileges: false };
  return jsonOf(earlier) === jsonOf(stored.spec) ? earlier : spec;
}
