import { stat, statfs } from 'node:fs/promises';
import { freemem, totalmem } from 'node:os';
import { MEGABYTE } from '../../../base/primitives/index.js';
import type { HostMemory, Measurements } from './shortages.js';

/**
 * Memory counts as low below this multiple of the eviction threshold, so that the warning comes well before the first
 * eviction.
 */
const MARGIN = 1.5;

export function defaultMinFreeMemMb(totalMb: number): number {
  return Math.floor(Math.min(Math.max(totalMb / 20, 256), 2048, totalMb / 8));
}

/**
 * Returns the memory figures, and whether available memory is low. Memory is never reported as low outside Linux,
 * because only there does `freemem` include the page cache.
 */
export function assessMemory(
  memory: HostMemory = { totalBytes: totalmem(), availableBytes: freemem() },
  evictsBelowMb: number = 0,
): Measurements['memory'] {
  const thresholdMb = evictsBelowMb || defaultMinFreeMemMb(memory.totalBytes / MEGABYTE);
  return {
    ...memory,
    isLow: process.platform === 'linux' && memory.availableBytes < MARGIN * thresholdMb * MEGABYTE,
  };
}

/**
 * Measures the file systems that hold `directories`. Each file system is reported once, under the first of its
 * directories. Unreadable directories are skipped.
 */
export async function measureDisks(directories: readonly string[]): Promise<Measurements['spaces']> {
  const disks = new Map<number, Measurements['spaces'][number]>();
  for (const directory of directories) {
    const found = await Promise.all([stat(directory), statfs(directory)]).catch(() => null);
    if (found === null || disks.has(found[0].dev)) continue;
    const [{ dev }, { blocks, bfree, bavail, bsize }] = found;
    disks.set(dev, {
      place: { directory, volume_id: '', volume_instance: 0 },
      usedBytes: (blocks - bfree) * bsize,
      capacityBytes: (blocks - bfree + bavail) * bsize,
    });
  }
  return [...disks.values()];
}
