// A store that replaces another begins empty, so the stores of one installation may have different pasts.

interface Store {
  /** Absent for the first stores of an installation, and for an outside server. */
  readonly addedMs?: number | undefined;
}

/** When the oldest of the stores began empty, if that was after `sinceMs`. Otherwise null. */
export function replacedAtMs(stores: readonly Store[], sinceMs: number): number | null {
  const oldestMs = Math.min(...stores.map(({ addedMs = 0 }) => addedMs));
  return stores.length > 0 && oldestMs > sinceMs ? oldestMs : null;
}

/** Whether it has lines from `keptSinceMs` on that the other stores lack. A single store is no such case: without a successor, nothing would be recorded. */
export function isOnlyStoreWithPast(store: Store, all: readonly Store[], keptSinceMs: number): boolean {
  const others = all.filter((one) => one !== store);
  return replacedAtMs(others, Math.max(store.addedMs ?? 0, keptSinceMs)) !== null;
}
