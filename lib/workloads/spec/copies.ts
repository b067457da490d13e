import { z } from 'zod';
import { seconds } from './fields.js';
import { issueReporter } from './workload.js';

export const DEFAULT_MAX_LOSS = 60;
/** The lowest `maxLoss`, in seconds. A primary that is cut off writes until its lease ends, which takes half of this. */
const LEAST_MAX_LOSS = 30;

/** The keys of a volume that has copies on other agents. */
export const copyFields = {
  copies: z
    .int()
    .min(1)
    .max(3)
    .optional()
    .describe(
      'How many agents have the data, with the original. Copies are a few seconds behind. Volumes that are mounted together get the highest number among them. Default: 1.',
    ),
  failover: z
    .enum(['manual', 'automatic'])
    .optional()
    .describe(
      "With `automatic`, Tepui switches to a copy by itself when the volume's host is lost. Default: `manual`.",
    ),
  maxLoss: seconds
    .min(LEAST_MAX_LOSS)
    .optional()
    .describe(`An automatic failover may lose the writes of this much time. Default: ${DEFAULT_MAX_LOSS}s.`),
};

export function checkCopyFields(
  { copies = 1, failover, maxLoss }: z.output<z.ZodObject<typeof copyFields>>,
  context: z.RefinementCtx,
): void {
  const refuse = issueReporter(context);
  if (failover === 'automatic' && copies === 1)
    refuse(['failover'], 'needs a copy to switch to; add `copies: 2`, or set it to `manual`');
  if (maxLoss !== undefined && failover === undefined)
    refuse(['maxLoss'], 'limits only automatic failovers; add `failover: automatic`');
}
