/** The thresholds for eviction. An absent threshold gets a default that depends on the host's size, and 0 turns it off. */
export interface EvictionSettings {
  readonly enabled: boolean;
  readonly minFreeMemMb?: number | undefined;
  readonly minFreeDiskMb?: number | undefined;
  readonly minFreeInodes?: number | undefined;
}

/** Returns the default disk threshold. Unless the disk is tiny, it is above the 384 MB that a master needs to accept work. */
export function defaultMinFreeDiskMb(totalMb: number): number {
  return Math.floor(Math.min(Math.max(totalMb / 10, 1024), 4096, totalMb / 3));
}

export function defaultMinFreeInodes(total: number): number {
  return Math.floor(Math.min(total / 20, 50_000));
}
