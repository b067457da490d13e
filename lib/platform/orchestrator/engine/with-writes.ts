import type { Write } from './core.js';
import { ownerOfKey, type Owner } from './records.js';
import type { StoredRecord, World } from './world.js';

/** Returns a view of the world whose records are as they would be after the writes. `keysOn` ignores the writes. */
export function withWrites(world: World, writes: readonly Write[]): World {
  const byOwner = new Map<Owner, Map<string, StoredRecord | null>>();
  for (const { key, value } of writes) {
    const own = byOwner.get(ownerOfKey(key)) ?? new Map<string, StoredRecord | null>();
    byOwner.set(ownerOfKey(key), own.set(key, value && { key, value, version: Infinity }));
  }
  return Object.assign(Object.create(world) as World, {
    owners: (): Owner[] => [...new Set([...world.owners(), ...byOwner.keys()])],
    record(key: string): StoredRecord | null {
      const written = byOwner.get(ownerOfKey(key))?.get(key);
      return written === undefined ? world.record(key) : written;
    },
    parts(owner: Owner, prefix: string): StoredRecord[] {
      const own = byOwner.get(owner);
      return [
        ...world.parts(owner, prefix).filter(({ key }) => own?.has(key) !== true),
        ...[...(own?.values() ?? [])].flatMap((one) =>
          one?.key.startsWith(`${owner}#${prefix}`) ? one : [],
        ),
      ];
    },
  });
}
