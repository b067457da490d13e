import { constants, type StatsFs } from 'node:fs';
import fs from 'node:fs/promises';
import { MEGABYTE, formatSize } from '../../base/primitives/index.js';
import { DISK_PRESSURE, type DiskPressureSettings } from './host-settings.js';

export interface DiskFault {
  /** Describes the fault. It must not contain a number that keeps changing, since the masters record each new text. */
  readonly message: string;
  /** True if deleting files would help. */
  readonly isShortage: boolean;
}

/** Linux's O_TMPFILE: a file without a name, so that no probe leaves anything behind. */
const UNNAMED_FILE = 0o20000000 | constants.O_DIRECTORY | constants.O_WRONLY;

/** Returns the disk fault that keeps tasks from starting in `directory`, or null. `margin` multiplies the thresholds. */
export async function probeDisk(
  directory: string,
  settings: DiskPressureSettings,
  margin: number,
): Promise<DiskFault | null> {
  const [refusal, stats] = await Promise.all([
    tryToWrite(directory).catch(({ code }: NodeJS.ErrnoException) => code),
    fs.statfs(directory).catch(() => null),
  ]);
  const where = `the file system of ${directory}`;
  if (refusal === 'EROFS') return { message: `${where} is read-only`, isShortage: false };
  if (refusal === 'EIO') return { message: `${where} fails with I/O errors`, isShortage: false };
  const full = refusal === 'ENOSPC' || refusal === 'EDQUOT' ? 'is full' : null;
  const shortage = (stats && shortageIn(stats, settings, margin)) ?? full;
  return shortage === null ? null : { message: `${where} ${shortage}`, isShortage: true };
}

/**
 * Describes a lack of space or inodes, or returns null. A file system that reports a total of 0 does not count them,
 * and passes.
 */
export function shortageIn(
  { bsize, blocks, bavail, files, ffree }: Omit<StatsFs, 'type' | 'bfree'>,
  settings: DiskPressureSettings,
  margin: number,
): string | null {
  const { minFreeMb, minFreeInodes, largestShare } = DISK_PRESSURE;
  const bytes =
    MEGABYTE * (settings.minFreeMb ?? Math.min(minFreeMb, (largestShare * blocks * bsize) / MEGABYTE));
  const inodes = settings.minFreeInodes ?? Math.floor(Math.min(minFreeInodes, largestShare * files));
  if (blocks > 0 && bavail * bsize < margin * bytes)
    return `is low on space (diskPressure.minFreeMb is ${formatSize(bytes)})`;
  if (files > 0 && ffree < margin * inodes)
    return `is low on inodes (diskPressure.minFreeInodes is ${inodes})`;
  return null;
}

/** Writes a small file, since only a write reveals an exceeded quota, or a file system that has shut down after an error. */
async function tryToWrite(directory: string): Promise<undefined> {
  await fs.access(directory, constants.W_OK);
  if (process.platform !== 'linux') return;
  const file = await fs.open(directory, UNNAMED_FILE, 0o600);
  try {
    await file.write('probe');
  } finally {
    await file.close();
  }
}
