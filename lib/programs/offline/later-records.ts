import { equalBytes } from '../../base/primitives/index.js';
import { ANY_VERSION, lastGap, type RecordWrite, type StateMachine } from '../../consensus/state/index.js';

/** Returns the writes that give the `restored` state the changes that `later` has made to these records since. */
export function laterChanges(
  restored: StateMachine,
  later: StateMachine,
  namespace: string,
  prefix: string = '',
): RecordWrite[] {
  // If `later` was itself restored offline, from an older snapshot, it never had the changes in its gap.
  const gap = lastGap(later) ?? { after: 0, before: 0 };
  const isInGap = (revision: number): boolean => revision > gap.after && revision < gap.before;
  const records = [restored, later].flatMap(({ store }) => store.list(namespace, prefix));
  return [...new Set(records.map(({ key }) => key))].sort().flatMap((key) => {
    const [old, now] = [restored.store.get(namespace, key), later.store.get(namespace, key)];
    if (old !== null && now !== null && equalBytes(old.value, now.value)) return [];
    const isOutdated =
      now === null ? isInGap(old!.version) : now.version <= gap.after && isInGap(restored.revision);
    return isOutdated ? [] : { namespace, key, expectedVersion: ANY_VERSION, value: now?.value ?? null };
  });
}
