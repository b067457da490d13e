// Finds shortages that stop a drill, well before the agent would evict a task, refuse a launch or empty the trash.
import { formatSize } from '../../../base/primitives/index.js';
import { diskReserve, spaceShortage, type SpaceSettings } from '../backups/staging/space.js';
import { memoryGauges } from '../../tasks/eviction/memory.js';

const MEMORY_MARGIN = 1.5;

/** Resolves with why the host cannot spare this much more disk and memory, or with null if it can. */
export type ShortageFinder = (diskBytes?: number, memoryBytes?: number) => Promise<string | null>;

export function shortageFinder(directory: string, settings: SpaceSettings): ShortageFinder {
  const reserve = diskReserve(directory, settings);
  const minFreeMemMb = settings.eviction?.minFreeMemMb || undefined;
  const gauges = process.platform === 'linux' ? memoryGauges({ enabled: true, minFreeMemMb }, () => []) : [];
  return async (diskBytes = 0, memoryBytes = 0) => {
    if (spaceShortage(directory, reserve, diskBytes) !== null)
      return `the drill would leave too few inodes or less than ${formatSize(reserve.bytes)} on the disk. Free some space`;
    for (const gauge of gauges) {
      const { free, threshold } = await gauge.level();
      const keptBytes = threshold * MEMORY_MARGIN;
      if (free - memoryBytes < keptBytes)
        return `the drill would leave less than ${formatSize(keptBytes)} of memory. Free some, or lower \`backup.verifyMem\``;
    }
    return null;
  };
}
