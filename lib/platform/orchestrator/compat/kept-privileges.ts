import type { Spec } from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { jsonOf } from '../api/digest.js';
import { liveRecord } from '../api/references.js';

/**
 * Returns the spec without `noNewPrivileges` if that key is its only difference from a spec that release 0.2.0 stored. Such specs
 * behave as if the key were set, so applying an unchanged file must change nothing.
 */
export function withKeptPrivileges(world: World, spec: Spec): Spec {
  if (!spec.noNewPrivileges) return spec;
  const stored = liveRecord(world, ownerOf(spec.kind, spec.name));
  if (stored === null || stored.mayGainPrivileges === true) return spec;
  const earlier = { ...spec, noNewPrivileges: false };
  return jsonOf(earlier) === jsonOf(stored.spec) ? earlier : spec;
}
