import { z } from 'zod';
import { pathFault } from '../../base/index.js';
import { MASTER_LIMITS } from '../../master/index.js';

/** Settings for Mesos frameworks. */
export interface MesosConfig {
  readonly zkPath?: string | undefined;
  readonly offerTimeoutMs: number;
}

const MAX_PATH_LENGTH = 255;
const DAY_MS = 86_400_000;

const zkPath = z
  .string()
  .max(MAX_PATH_LENGTH)
  .refine((path) => pathFault(path) === null && path !== '/', {
    error: 'must be the path of a znode below the root, such as /mesos, without zk:// or a trailing slash',
    abort: true,
  })
  .refine((path) => !/^\/zookeeper(\/|$)/.test(path), 'must not be in /zookeeper, which is reserved');

export const mesosSchema: z.ZodType<MesosConfig> = z.strictObject({
  zkPath: zkPath
    .optional()
    .describe(
      'The znode under which the masters are published for `zk://` discovery, such as `/mesos`. Set the same path on every master. If absent, nothing is published.',
    ),
  offerTimeoutMs: z
    .number()
    .int()
    .min(1_000)
    .max(DAY_MS)
    .default(MASTER_LIMITS.offers.offerTimeoutMs)
    .describe("How long a framework may hold an offer before it is rescinded. The leader's value applies."),
});
