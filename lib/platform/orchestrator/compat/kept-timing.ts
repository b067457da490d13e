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
 * Returns the spec without `replaceWhenGone: auto` if the stored service predates that default,
 * which is only for new services. Earlier releases stored their default `replaceAfter` as if it
 * had been written, and that value holds, so an unchanged file changes nothing.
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
