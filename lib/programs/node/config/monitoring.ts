import { z } from 'zod';
import { HOUR_MS } from '../../../base/primitives/index.js';
import { DEFAULT_MAX_SHARE_OUT } from '../../../cluster/master/health/index.js';

const MAX_CHECKS = 32;

export const logFileSchema = z.strictObject({
  maxFileMb: z
    .number()
    .min(0.01)
    .max(100_000)
    .default(50)
    .describe('The size at which `log.jsonl` is renamed to `log.jsonl.1`.'),
  maxFiles: z
    .number()
    .int()
    .min(1)
    .max(1000)
    .default(5)
    .describe('How many files are kept, including the current one.'),
});

export const hostHealthSchema = z.strictObject({
  maxShareOut: z
    .number()
    .min(0)
    .max(1)
    .default(DEFAULT_MAX_SHARE_OUT)
    .describe(
      "The largest share of the agents, from 0 to 1, that failing health checks may take out. The leader's value applies.",
    ),
});

const check = z.strictObject({
  command: z
    .string()
    .min(1)
    .describe("A shell command, which runs as the agent's user. Any exit code but 0 is a failure."),
  intervalMs: z
    .number()
    .int()
    .min(100)
    .max(24 * HOUR_MS)
    .default(10_000)
    .describe('The pause between two runs.'),
  timeoutMs: z
    .number()
    .int()
    .min(100)
    .max(HOUR_MS)
    .default(10_000)
    .describe('A run that takes longer is killed, and fails.'),
  failures: z
    .number()
    .int()
    .min(1)
    .max(1000)
    .default(3)
    .describe('Failures in a row that make the host unhealthy.'),
  successes: z
    .number()
    .int()
    .min(1)
    .max(1000)
    .default(2)
    .describe('Successes in a row that make it healthy again.'),
});

export const healthChecksSchema = z
  .record(
    z
      .string()
      .regex(/^[A-Za-z0-9][\w.-]{0,62}$/, 'must be letters, digits, ".", "_" or "-", at most 63 characters'),
    check,
  )
  .refine((checks) => Object.keys(checks).length <= MAX_CHECKS, `has more than ${MAX_CHECKS} checks`);

export const tracesSchema = z.strictObject({
  endpoint: z
    .url({ protocol: /^https?$/, error: 'must be a URL such as http://127.0.0.1:4318/v1/traces' })
    .describe('The OTLP/HTTP address of a collector, such as `http://127.0.0.1:4318/v1/traces`.'),
  sampleRatio: z
    .number()
    .min(0)
    .max(1)
    .default(1)
    .describe(
      'The share of calls that are traced, from 0 to 1. A call with a `traceparent` follows its decision.',
    ),
});

export type LogFileConfig = z.infer<typeof logFileSchema>;
export type HostHealthConfig = z.infer<typeof hostHealthSchema>;
export type HealthChecksConfig = z.infer<typeof healthChecksSchema>;
export type TracesConfig = z.infer<typeof tracesSchema>;
