// Computes how much of a disk a staging copy must leave free.
import fs from 'node:fs';
import { MEGABYTE } from '../../../../base/primitives/index.js';
import {
  defaultMinFreeDiskMb,
  defaultMinFreeInodes,
  type EvictionSettings,
} from '../../../tasks/eviction/settings.js';
import type { DiskPressureSettings } from '../../../common/host-settings.js';
import type { VolumeSettings } from '../../volumes/settings.js';

/** Extra free space and inodes, for what tasks write between two checks. Each is capped at `largestShare` of the disk. */
const MARGIN = { mb: 512, inodes: 5000, largestShare: 0.05 } as const;

export interface SpaceSettings {
  readonly eviction?: EvictionSettings;
  readonly diskPressure?: DiskPressureSettings;
  readonly volumes?: Partial<VolumeSettings> | undefined;
}

export interface Reserve {
  readonly bytes: number;
  readonly inodes: number;
}

/**
 * Returns what must stay free on the disk: a margin above the levels at which the agent evicts tasks, refuses launches,
 * or empties the trash.
 */
export function diskReserve(directory: string, { eviction, diskPressure, volumes }: SpaceSettings): Reserve {
  const { blocks, bsize, files } = fs.statfsSync(directory);
  const totalMb = (blocks * bsize) / MEGABYTE;
  const levelMb = Math.max(
    eviction?.minFreeDiskMb ?? defaultMinFreeDiskMb(totalMb),
    diskPressure?.minFreeMb ?? 0,
    volumes?.trashMinFreeMb ?? 0,
  );
  const inodes = Math.max(
    eviction?.minFreeInodes ?? defaultMinFreeInodes(files),
    diskPressure?.minFreeInodes ?? 0,
  );
  return {
    bytes: (levelMb + Math.min(MARGIN.mb, totalMb * MARGIN.largestShare)) * MEGABYTE,
    // btrfs does not count inodes.
    inodes: files === 0 ? 0 : inodes + Math.min(MARGIN.inodes, files * MARGIN.largestShare),
  };
}

/** Returns why the disk cannot take `bytes` more, with the remedy, or null if it can. */
export function spaceShortage(directory: string, reserve: Reserve, bytes: number = 0): string | null {
  const { bavail, bsize, ffree } = fs.statfsSync(directory);
  const inMb = (count: number): string => `${Math.ceil(count / MEGABYTE)} MB`;
  if (ffree < reserve.inodes)
    return "the agent's disk has too few inodes for a staging copy. Delete files there, or set `backup.dump`";
  if (bavail * bsize - bytes >= reserve.bytes) return null;
  return `the agent's disk has no space for a staging copy${bytes > 0 ? ` of ${inMb(bytes)}` : ''}: ${inMb(bavail * bsize)} are free, and ${inMb(reserve.bytes)} must stay free. Free some space, or set \`backup.dump\``;
}

/** Returns whether at least a third of the disk's space and inodes is free, and at least twice the reserve. */
export function hasSpareSpace(directory: string, settings: SpaceSettings): boolean {
  const { blocks, bfree, bavail, bsize, files, ffree } = fs.statfsSync(directory);
  const reserve = diskReserve(directory, settings);
  return (
    bavail >= Math.max((blocks - bfree) / 2, (2 * reserve.bytes) / bsize) &&
    ffree >= Math.max(files / 3, 2 * reserve.inodes)
  );
}
