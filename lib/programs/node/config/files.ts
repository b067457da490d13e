import { z } from 'zod';
import { TEAM_SHARES } from '../../../base/primitives/index.js';
import type { FilesConfig } from '../../../platform/store/index.js';

const megabytes = z.number().int().min(0);
const milliseconds = z.number().int().min(1000);

export const filesSchema: z.ZodType<FilesConfig, object> = z.strictObject({
  // The header of an archive's entry cannot hold a size of 8 GiB.
  maxFileMb: megabytes.max(8191).default(4096).describe("The size of one file, or of a directory's archive."),
  maxMb: megabytes
    .default(TEAM_SHARES.fileMb.total)
    .describe('The size of all files together. A file counts as at least 64 KiB.'),
  maxMbPerTeam: megabytes
    .default(TEAM_SHARES.fileMb.team)
    .describe("The size of one team's files, where policies are enforced."),
  minFreeMb: megabytes
    .default(1024)
    .describe('The master takes no file that would leave less free disk than this.'),
  leaseMs: milliseconds
    .default(86_400_000)
    .describe('How long after its upload a file stays if no task names it.'),
  graceMs: milliseconds
    .default(3_600_000)
    .describe(
      "How long a file stays after the last task that named it is gone, and after the leader's start or a restore.",
    ),
});
