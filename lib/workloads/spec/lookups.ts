/**
 * The keys `lookups`, which gives templates the endpoints of other services, and `onChange`, which says what happens
 * when those or a secret change.
 */
import { z } from 'zod';
import { label, seconds, serviceName, withShortForm } from './fields.js';

const MOST_LOOKUPS = 16;

const lookup = withShortForm(
  z.strictObject({
    service: serviceName.describe('The full name of the service.'),
    port: label.optional().describe('The name of its port. Default: its first.'),
    optional: z
      .boolean()
      .default(false)
      .describe('Whether tasks start, and are given an empty list, while it has no ready instance.'),
  }),
  (short, refuse) => {
    const [service, port, ...more] = short.split(':');
    if (more.length > 0 || /^\d+$/.test(port ?? ''))
      return refuse('must be SERVICE or SERVICE:PORT with the name of a port, such as shop/db:sql');
    return { service, ...(port !== undefined && { port }) };
  },
);

export type LookupSpec = z.output<typeof lookup>;

export const lookups = z
  .record(z.string().regex(/^[a-z][\w-]{0,62}$/i, 'must be a name such as db, for {{ lookups.db }}'), lookup)
  .refine((all) => Object.keys(all).length <= MOST_LOOKUPS, `must have at most ${MOST_LOOKUPS} entries`);

const reaction = z.enum(['restart', 'signal', 'ignore']);

export const onChange = z.strictObject({
  lookups: reaction
    .default('restart')
    .describe(
      'When endpoints change: `restart` replaces the instances in turn, `signal` rewrites their files and signals them, and `ignore` leaves them alone.',
    ),
  secrets: reaction
    .default('ignore')
    .describe('The same when a secret is set again. With `signal`, a secret in a variable causes a restart.'),
  secretVariables: z.enum(['ignore']).optional().describe('Limits `onChange.secrets` to `secretFiles`.'),
  signal: z
    .enum(['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'])
    .default('SIGHUP')
    .describe('What the first process of a container is sent once its files are rewritten.'),
  delay: seconds.default(5).describe('How long a change must last before instances are given it.'),
});

export type OnChange = z.output<typeof onChange>;
