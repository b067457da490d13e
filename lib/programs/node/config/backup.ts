import { z } from 'zod';
import { localPath } from './fields.js';

export interface BackupConfig {
  readonly dir: string;
  readonly everyMinutes: number;
  /** Newest files that stay. */
  readonly keep: number;
  /** `leader`: whoever leads takes them; `each`: every master for itself. */
  readonly by: 'leader' | 'each';
}

export const backupSchema: z.ZodType<BackupConfig, object> = z.strictObject({
  dir: localPath.describe('The directory that snapshot files are written to.'),
  everyMinutes: z.number().min(1).max(44_640).default(60).describe('The time between two backups.'),
  keep: z.number().int().min(1).max(10_000).default(24).describe('How many of the newest backups are kept.'),
  by: z
    .enum(['leader', 'each'])
    .default('leader')
    .describe('Who takes backups: the current leader, or each master.'),
});
