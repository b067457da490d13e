/** The free space and inodes below which the agent takes no tasks. A small file system gets lower defaults. */
export interface DiskPressureSettings {
  readonly minFreeMb?: number | undefined;
  readonly minFreeInodes?: number | undefined;
}

export const DISK_PRESSURE = { minFreeMb: 256, minFreeInodes: 1000, largestShare: 0.05 } as const;

export const START_TIMEOUT_MS = 300_000;
