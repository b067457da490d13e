import { z } from 'zod';
import { FETCHER_LIMITS, type FetcherLimits } from '../../../agent/control/settings/index.js';
import { DAY_MS } from '../../../base/primitives/index.js';

/** The `fetcher` section of an agent's configuration. */
export const fetcherSchema: z.ZodType<FetcherLimits, object> = z.strictObject({
  maxDownloadMb: z
    .number()
    .positive()
    .default(FETCHER_LIMITS.maxDownloadMb)
    .describe("The largest file that one URI may yield, and the largest output of a scheduler's task."),
  maxExtractedMb: z
    .number()
    .positive()
    .default(FETCHER_LIMITS.maxExtractedMb)
    .describe('The most that the archives of one task may unpack to, together.'),
  maxEntries: z
    .number()
    .int()
    .min(1)
    .max(1_000_000)
    .default(FETCHER_LIMITS.maxEntries)
    .describe('The most files, directories and links in the archives of one task, together.'),
  timeoutMs: z
    .number()
    .int()
    .min(1)
    .max(DAY_MS)
    .default(FETCHER_LIMITS.timeoutMs)
    .describe(
      'The time allowed for all URIs or inputs of one task, including the wait for a free fetcher process.',
    ),
  stallTimeoutMs: z
    .number()
    .int()
    .min(1)
    .max(DAY_MS)
    .default(FETCHER_LIMITS.stallTimeoutMs)
    .describe('A download fails when the server sends nothing for this long.'),
  cacheMb: z
    .number()
    .min(0)
    .default(FETCHER_LIMITS.cacheMb)
    .describe(
      "The size of the cache for URIs with `cache: true`, and for the inputs of schedulers' tasks; 0 turns the cache off.",
    ),
  concurrency: z
    .number()
    .int()
    .min(1)
    .max(256)
    .default(FETCHER_LIMITS.concurrency)
    .describe(
      'How many fetcher processes run at once, and how many outputs are stored at once. Further tasks wait.',
    ),
});
