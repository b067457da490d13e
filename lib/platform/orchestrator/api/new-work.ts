import type { Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import type { DesiredService } from '../services/records.js';

/** The fields of a main record that `addsWork` reads. A job's record has no instances, and is never stopped. */
type MainRecord = Pick<DesiredService, 'version' | 'deleted' | 'stopped'> & {
  readonly spec: { readonly instances?: unknown };
};

/**
 * Whether a write adds work. Stopping, scaling down, removing and replacing do not, so
 * masters accept them even when low on disk or memory.
 */
export function addsWork(world: World, { key, value }: Write): boolean {
  if (value === null || key.includes('#release/')) return false;
  const stored = world.record<object>(key);
  if (stored === null) return true;
  return !key.includes('#') && asksForMore(stored.value as MainRecord, value as MainRecord);
}

function asksForMore(before: MainRecord, after: MainRecord): boolean {
  if (after.deleted === true) return false;
  return (
    after.version !== before.version ||
    Number(after.spec.instances) > Number(before.spec.instances) ||
    (before.stopped !== undefined && after.stopped === undefined)
  );
}
