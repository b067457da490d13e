/**
 * Below either threshold, the agent takes no tasks. The defaults are in `DISK_PRESSURE`, and are lower on a small file
 * system.
 */
export interface DiskPressureSettings {
  readonly minFreeMb?: number | undefined;
  readonly minFreeInodes?: number | undefined;
}

export const DISK_PRESSURE = { minFreeMb: 256, minFreeInodes: 1000, largestShare: 0.05 } as const;

export const START_TIMEOUT_MS = 300_000;
