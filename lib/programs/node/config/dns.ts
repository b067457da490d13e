import { isIP } from 'node:net';
import { z } from 'zod';
import type { AgentDnsSettings } from '../../../agent/control/settings/index.js';

export interface DnsConfig {
  readonly domains: readonly string[];
  readonly ttlSeconds: number;
  readonly maxStaleSeconds: number;
  readonly clients: 'any' | 'cluster';
  readonly allow: readonly string[];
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

const zone = {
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
};

const subnets = z
  .array(z.string().refine(isSubnet, 'must be a subnet, such as 10.90.0.0/20'))
  .max(256)
  .default([]);

export const dnsSchema: z.ZodType<DnsConfig> = z.strictObject({
  ...zone,
  clients: z
    .enum(['any', 'cluster'])
    .default('cluster')
    .describe(
      'Who is answered: `any` client, or only the hosts and tasks of the `cluster`. `tepui join` copies the setting.',
    ),
  allow: subnets.describe('Further subnets that are answered with `clients: cluster`.'),
  maxStaleSeconds: z
    .number()
    .int()
    .min(0)
    .max(31_536_000)
    .default(30)
    .describe(
      'How long a master that has lost its leader still gives its last answers. After that it answers SERVFAIL.',
    ),
});

function isSubnet(text: string): boolean {
  return z.cidrv4().or(z.cidrv6()).safeParse(text).success;
}

function isIpAndPort(text: string): boolean {
  const [, v4, v6, port] = /^(?:([\d.]+)|\[(.+)\]):(\d{1,5})$/.exec(text) ?? [];
  return isIP(v4 ?? v6 ?? '') === (v4 === undefined ? 6 : 4) && Number(port) > 0 && Number(port) <= 65_535;
}

export const agentDnsAddress: z.ZodString = z
  .string()
  .refine(isIpAndPort, 'must be an IP address and a port, such as 0.0.0.0:53');

export const agentDnsSchema: z.ZodType<AgentDnsSettings> = z.strictObject({
  ...zone,
  forwarders: z
    .array(
      z
        .string()
        .refine(
          (text) => isIP(text) !== 0 || isIpAndPort(text),
          'must be an IP address, such as 10.0.0.2 or 10.0.0.2:5353',
        ),
    )
    .max(8)
    .optional()
    .describe(
      'The resolvers for all other names. With an empty list, those are refused. Default: the ones in `/etc/resolv.conf`.',
    ),
  allow: subnets.describe(
    'Subnets that may ask, besides this host and `containers.bridgeSubnet`. List those of further CNI networks.',
  ),
});
