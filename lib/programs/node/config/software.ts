import { z } from 'zod';
import { TEAM_SHARES } from '../../../base/primitives/index.js';
import type { SoftwareConfig } from '../../../platform/store/index.js';

const megabytes = z.number().int().min(0);

export const softwareSchema: z.ZodType<SoftwareConfig, object> = z.strictObject({
  maxMb: megabytes.default(TEAM_SHARES.archiveMb.total).describe('The size of all archives together.'),
  maxMbPerPrincipal: megabytes
    .default(TEAM_SHARES.archiveMb.team)
    .describe('The size of the archives of one team, unless the caller has `backup.configure`.'),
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
