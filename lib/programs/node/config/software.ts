import { z } from 'zod';
import type { SoftwareConfig } from '../../../platform/store/index.js';

const megabytes = z.number().int().min(0);

export const softwareSchema: z.ZodType<SoftwareConfig, object> = z.strictObject({
  maxMb: megabytes.default(8192).describe('The size of all archives together.'),
  maxMbPerPrincipal: megabytes
    .default(2048)
    .describe('The size of the archives of one principal without `backup.configure`.'),
  minFreeMb: megabytes
    .default(1024)
    .describe('The master takes no archive that would leave less free disk than this.'),
  keepUnusedMs: z
    .number()
    .int()
    .min(1000)
    .default(7_200_000)
    .describe('How long after `tepui install` an archive stays if no spec names it.'),
});
