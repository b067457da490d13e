// Computes the size of the btrfs file system that holds a set of volumes with copies. Agents allocate this size, and
// masters count it against quota.
import { MEGABYTE } from '../../base/primitives/index.js';

export const COPY_STEP_BYTES: number = 64 * MEGABYTE;

/** Returns the minimum free space that the file system needs in addition to the sizes of its volumes. */
export function copyHeadroomBytes(hasUnlimitedVolume: boolean): number {
  return (hasUnlimitedVolume ? 1024 : 256) * MEGABYTE;
}

/**
 * Returns the size of the file system for `filesBytes` of files, rounded up to `COPY_STEP_BYTES`. At least a quarter
 * stays free, so that btrfs can always allocate a block group for metadata.
 */
export function copySpaceBytes(filesBytes: number, headroomBytes: number): number {
  return (
    Math.ceil((filesBytes + Math.max(headroomBytes, filesBytes / 3)) / COPY_STEP_BYTES) * COPY_STEP_BYTES
  );
}
