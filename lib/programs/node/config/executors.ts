import { z } from 'zod';
import { EXECUTOR_TIMING, type ExecutorTiming } from '../../../agent/control/settings/index.js';
import { DAY_MS } from '../../../base/primitives/index.js';

export const executorsSchema: z.ZodType<ExecutorTiming> = z.strictObject({
  registrationTimeoutMs: z
    .number()
    .int()
    .min(100)
    .max(DAY_MS)
    .default(EXECUTOR_TIMING.registrationTimeoutMs)
    .describe('An executor that has not subscribed this long after its process started is killed.'),
  reregistrationTimeoutMs: z
    .number()
    .int()
    .min(100)
    .max(DAY_MS)
    .default(EXECUTOR_TIMING.reregistrationTimeoutMs)
    .describe('An executor that has not subscribed again this long after a restart of the agent is killed.'),
  shutdownGraceMs: z
    .number()
    .int()
    .min(0)
    .max(DAY_MS)
    .default(EXECUTOR_TIMING.shutdownGraceMs)
    .describe(
      'The time from SHUTDOWN to SIGKILL for an executor without a `shutdown_grace_period` of its own.',
    ),
});
