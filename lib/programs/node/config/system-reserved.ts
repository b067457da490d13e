// What an agent leaves to the system, to a master on its host, and to itself.
import { existsSync, statfsSync } from 'node:fs';
import { totalmem } from 'node:os';
import path from 'node:path';
import { z } from 'zod';
import { defaultMinFreeDiskMb } from '../../../agent/control/settings/index.js';
import { MEGABYTE } from '../../../base/primitives/index.js';

export interface SystemReserved {
  readonly memMb: number;
  readonly diskMb: number;
}

export interface HostSize {
  readonly memMb: number;
  readonly diskMb: number;
  readonly freeDiskMb: number;
}

const RESERVED_MEM_MB = { least: 512, most: 4096 } as const;
const LEAST_OFFERED_MEM_MB = 512;

export const systemReservedSchema: z.ZodType<SystemReserved, object> = z.strictObject({
  memMb: z
    .number()
    .min(0)
    .default(RESERVED_MEM_MB.least)
    .describe(
      'Memory. `tepui join agent` sets a quarter of the first 4 GB and a tenth of the rest, from 512 to 4096.',
    ),
  diskMb: z
    .number()
    .min(0)
    .default(0)
    .describe(
      'Disk space. `tepui join agent` sets the default of `eviction.minFreeDiskMb`, or half of what is free if that is less.',
    ),
});

/** The data directory need not exist yet. */
export function measureHost(dataDir: string): HostSize {
  let directory = path.resolve(dataDir);
  while (!existsSync(directory)) directory = path.dirname(directory);
  const { bavail, blocks, bsize } = statfsSync(directory);
  return {
    memMb: Math.floor(totalmem() / MEGABYTE),
    diskMb: (blocks * bsize) / MEGABYTE,
    freeDiskMb: (bavail * bsize) / MEGABYTE,
  };
}

/** It always allows for a master, which may join the host later. */
export function reservationFor({ memMb, diskMb, freeDiskMb }: HostSize): SystemReserved {
  const shareMb = Math.floor(Math.min(memMb, 4096) / 4 + Math.max(0, memMb - 4096) / 10);
  return {
    memMb: Math.min(Math.max(shareMb, RESERVED_MEM_MB.least), RESERVED_MEM_MB.most),
    diskMb: Math.min(defaultMinFreeDiskMb(diskMb), Math.floor(freeDiskMb / 2)),
  };
}

export function offeredByDefault(host: HostSize, reserved: SystemReserved): { mem: number; disk: number } {
  return {
    mem: Math.max(LEAST_OFFERED_MEM_MB, host.memMb - reserved.memMb),
    disk: Math.floor(Math.max(0, host.freeDiskMb - reserved.diskMb) / 2),
  };
}
