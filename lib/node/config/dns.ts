import { z } from 'zod';

export interface DnsConfig {
  readonly domains: readonly string[];
  readonly ttlSeconds: number;
}

const domain = z
  .string()
  .toLowerCase()
  .max(100)
  .overwrite((name) => name.replace(/\.$/, ''))
  .regex(
    /^[a-z\d][a-z\d-]{0,62}(?:\.[a-z\d][a-z\d-]{0,62})*$/,
    'must be a domain such as tepui or cluster.example.org',
  );

export const dnsSchema: z.ZodType<DnsConfig> = z.strictObject({
  domains: z
    .array(domain)
    .min(1)
    .max(16)
    .default(['tepui', 'mesos', 'consul'])
    .describe('The domains to answer for. Each has the same names.'),
  ttlSeconds: z
    .number()
    .int()
    .min(0)
    .max(86_400)
    .default(1)
    .describe('How long clients may cache an answer.'),
});
