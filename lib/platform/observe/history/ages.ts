// Compares how far back the history stores reach. A store that replaces a lost store begins empty.

interface Store {
  /** When the store was added. Absent for an installation's first stores, and for an outside server. */
  readonly addedMs?: number | undefined;
}

/** Returns when the oldest store began empty, or null unless that was after `sinceMs`. */
export function replacedAtMs(stores: readonly Store[], sinceMs: number): number | null {
  const oldestMs = Math.min(...stores.map(({ addedMs = 0 }) => addedMs));
  return stores.length > 0 && oldestMs > sinceMs ? oldestMs : null;
}

/**
 * Whether all other stores began empty after `store` did and after `keptSinceMs`, so that only `store` has the older lines.
 * False if there is no other store, so that a lost single store is replaced and recording resumes.
 */
export function isOnlyStoreWithPast(store: Store, all: readonly Store[], keptSinceMs: number): boolean {
  const others = all.filter((one) => one !== store);
  return replacedAtMs(others, Math.max(store.addedMs ?? 0, keptSinceMs)) !== null;
}
