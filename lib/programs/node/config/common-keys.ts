// The keys that masters and agents both have.
import { z } from 'zod';
import { localPath } from './fields.js';
import { logFileSchema } from './monitoring.js';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export const id = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
    'must be letters, digits, ".", "_" or "-", at most 63 characters',
  );

export const localUsers = z.array(z.string().min(1)).max(1_000);

export const dataDir = localPath.describe('The data directory. It also holds the log file, `log.jsonl`.');
export const logLevel = z
  .enum(['debug', 'info', 'warn', 'error'])
  .default('info')
  .describe('The lowest level that is written to `log.jsonl` in the data directory.');

export const logRotation = logFileSchema.prefault({}).describe('Rotation of `log.jsonl`.');
