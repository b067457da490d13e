import {
  DEFAULT_REPLACE_AFTER,
  hasReplicas,
  writtenShares,
  type Spec,
} from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { withoutAutoReplacement } from '../api/digest.js';
import { liveRecord } from '../api/references.js';

/**
 * Returns the spec without the default `replaceWhenGone: auto` if the stored service predates that default, which is meant only for
 * new services. Applying an unchanged file then changes nothing.
 */
export function withKeptTiming(world: World, spec: Spec): Spec {
  if (spec.kind !== 'service' || spec.unreachable.replaceWhenGone !== 'auto') return spec;
  // Keep `auto` for a service that writes to a network share. Without it, the spec would seem to ask for replacing a lost writer.
  if (writtenShares(spec).length > 0) return spec;
  const stored = liveRecord(world, ownerOf('service', spec.name))?.spec;
  const before = stored?.kind === 'service' && hasReplicas(stored) ? stored.unreachable : undefined;
  const isDropped = before?.replaceWhenGone === undefined && before?.replaceAfter === DEFAULT_REPLACE_AFTER;
  return isDropped ? withoutAutoReplacement(spec) : spec;
}
