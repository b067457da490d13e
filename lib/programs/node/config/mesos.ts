import { z } from 'zod';
import { DAY_MS, TepuiError, pathFault } from '../../../base/primitives/index.js';
import { DEFAULT_MINIMUM, MASTER_LIMITS, parseMinimum } from '../../../cluster/master/index.js';

/** Settings for Mesos frameworks. */
export interface MesosConfig {
  readonly zkPath?: string | undefined;
  readonly offerTimeoutMs: number;
  readonly minAllocatableResources: string;
  readonly filterGpuResources: boolean;
  readonly fairSharingExcludedResources: readonly string[];
}

const MAX_PATH_LENGTH = 255;

const zkPath = z
  .string()
  .max(MAX_PATH_LENGTH)
  .refine((path) => pathFault(path) === null && path !== '/', {
    error: 'must be the path of a znode below the root, such as /mesos, without zk:// or a trailing slash',
    abort: true,
  })
  .refine((path) => !/^\/zookeeper(\/|$)/.test(path), 'must not be in /zookeeper, which is reserved');

const minimum = z.string().superRefine((text, context) => {
  try {
    parseMinimum(text);
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    context.addIssue({ code: 'custom', message: error.message });
  }
});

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
  minAllocatableResources: minimum
    .default(DEFAULT_MINIMUM)
    .describe(
      "The smallest offer that is made: `;` joins amounts that are all needed, and a vertical bar separates alternatives. Empty allows any offer. The leader's value applies.",
    ),
  filterGpuResources: z
    .boolean()
    .default(true)
    .describe(
      "Offer agents with GPUs only to frameworks with the capability `GPU_RESOURCES`. The leader's value applies.",
    ),
  fairSharingExcludedResources: z
    .array(z.string().min(1))
    .default([])
    .describe(
      "Resources that do not count towards fair shares, such as `gpus` where few agents have them. The leader's value applies.",
    ),
});
