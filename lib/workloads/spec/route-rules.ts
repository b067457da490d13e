// The keys of a route that say what the load balancer does with its requests.
import { z } from 'zod';
import { line } from './fields.js';

const MOST_HEADERS = 32;
/** The most bytes of a route's `headers`. HAProxy has one buffer of 16 KiB for these and the application's own headers. */
export const MOST_HEADER_BYTES = 4096;
const FRAMING_HEADERS = /^(?:content-length|transfer-encoding|connection|keep-alive|upgrade|te|trailer)$/i;
const RATE = /^([1-9]\d{0,6})\/([smh])$/;
const PERIOD_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600 };

const HEADER_NAME = /^[A-Za-z][\w-]{0,99}$/;
const HEADER_VALUE = /^[ -~]*$/;

const subnet = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);

function isSubnet(text: string): boolean {
  return /^[\da-f:.]+(?:\/\d+)?$/i.test(text) && subnet.safeParse(text).success;
}

const headers = z
  .record(z.string(), z.string().regex(HEADER_VALUE, 'must be one line of printable ASCII'))
  .superRefine((all, context) => {
    const refuse = (path: string[], message: string): void =>
      context.addIssue({ code: 'custom', path, message });
    const entries = Object.entries(all);
    if (entries.length > MOST_HEADERS) return refuse([], `may have at most ${MOST_HEADERS} headers`);
    const seen = new Set<string>();
    for (const [name] of entries) {
      if (!HEADER_NAME.test(name)) refuse([name], 'must be the name of a header, such as X-Frame-Options');
      else if (FRAMING_HEADERS.test(name)) refuse([name], 'is set by HTTP itself; remove it');
      else if (seen.has(name.toLowerCase())) refuse([name], 'is given twice; names of headers ignore case');
      seen.add(name.toLowerCase());
    }
  });

export const ruleFields = {
  allow: z
    .array(z.string().refine(isSubnet, 'must be an IP address or a subnet, such as 203.0.113.0/24'))
    .min(1, 'must have an address; leave it out to allow all')
    .max(200)
    .optional()
    .describe('Only clients with these addresses or subnets are served. Others get 403.'),
  basicAuth: line
    .refine((name) => !/[:\s]/.test(name), 'must be the name of a secret that has lines of user:password')
    .optional()
    .describe('A secret with lines of `user:password`. Requests without one of them get 401.'),
  stripAuthorization: z
    .boolean()
    .optional()
    .describe(
      'With `false`, instances get the passwords of `basicAuth`. With `true`, they get no header `Authorization` at all. Default: only those passwords are removed.',
    ),
  rateLimit: z
    .string()
    .regex(RATE, 'must be 1 to 9999999 requests per second, minute or hour, such as 10/s, 100/m or 1000/h')
    .optional()
    .describe('A rate such as `100/m`, for each client at each load balancer. Further requests get 429.'),
  sticky: z.boolean().optional().describe('With `true`, a cookie keeps each client on one instance.'),
  headers: headers.optional().describe('Headers to set on responses. An empty value removes the header.'),
  stripPath: z.boolean().optional().describe('With `true`, instances get requests without `path`.'),
  compress: z.boolean().optional().describe('With `true`, text responses are compressed with gzip.'),
  timeout: z
    .number()
    .min(0.1)
    .max(86_400)
    .meta({ unit: 'seconds' })
    .optional()
    .describe('How long an instance may be silent during a request, which then gets 504. Default: 5m.'),
};

type RuleKey = keyof typeof ruleFields;
export const RULE_KEYS = Object.keys(ruleFields) as RuleKey[];
/** The rules that can deny a request. */
export const GUARD_KEYS = ['allow', 'basicAuth', 'rateLimit'] as const;

export function parseRate(text: string): { requests: number; seconds: number } {
  const [, requests, unit] = RATE.exec(text)!;
  return { requests: Number(requests), seconds: PERIOD_SECONDS[unit!]! };
}
