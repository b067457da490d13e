/** The schemas of values that several keys share. The reader of files converts `10s`, `4G` and `75%` by their `unit`. */
import { z } from 'zod';
import { PLAIN_ISSUES } from '../../base/documents/index.js';

const YEAR_SECONDS = 366 * 86_400;

/** A duration. Every duration of a spec is in seconds. */
export const seconds = z.number().min(0).max(YEAR_SECONDS).meta({ unit: 'seconds' });

/** A size in megabytes, the unit of every size in a spec. */
export const megabytes = z.number().min(0).max(1e9).meta({ unit: 'megabytes' });

export const cpus = z.number().min(0.001).max(1e6).meta({ unit: 'cpus' });

/** A part of a whole, from 0 to 1. */
export const share = z.number().min(0).max(1).meta({ unit: 'share' });

export const portNumber = z.int().min(1).max(65_535);

/** Text that is passed to a process, and so cannot contain a NUL. */
export const text = z
  .string()
  .max(100_000)
  .refine((value) => !value.includes('\0'), 'contains a NUL character');

export const line = z
  .string()
  .min(1)
  .max(4096)
  .refine((value) => !/\p{Cc}/u.test(value), 'must be one line without control characters');

const LABEL = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;
const NAME_PART = /^[a-z\d](?:[a-z\d.-]{0,61}[a-z\d])?$/;
const JOB_NAME_PART = /^\w(?:[\w.-]{0,126})$/;

/** The name of a port or a container: one DNS label. */
export const label = z
  .string()
  .regex(LABEL, 'must be lower-case letters, digits and dashes, at most 63, such as http or admin-api');

function hierarchical(part: RegExp, rule: string) {
  return z
    .string()
    .max(200)
    .overwrite((name) => name.replace(/^\//, ''))
    .refine((name) => name.split('/').every((one) => part.test(one) && !one.includes('..')), rule);
}

/** The name of a service, such as `shop/web`. Marathon's leading slash is dropped. */
export const serviceName = hierarchical(
  NAME_PART,
  'must be lower-case letters, digits, dashes and dots, with slashes between groups, such as web or shop/web',
);

/** The name of a job. Jobs have no DNS names, so they may have the capitals and underscores that Chronos allows. */
export const jobName = hierarchical(
  JOB_NAME_PART,
  'must be letters, digits, dashes, underscores and dots, with slashes between groups, such as db/backup',
);

/** The prefix that marks a job in a list of services. It is unambiguous, since no service has a colon in its name. */
export const JOB_PREFIX = 'job:';

/** A reference to a service or a job, such as `db` or `job:migrate`. */
export const dependency = z
  .string()
  .max(200 + JOB_PREFIX.length)
  .overwrite((entry) => entry.replace(/^\//, '').replace(`${JOB_PREFIX}/`, JOB_PREFIX))
  .refine(
    (entry) =>
      entry.startsWith(JOB_PREFIX)
        ? jobName.safeParse(entry.slice(JOB_PREFIX.length)).data === entry.slice(JOB_PREFIX.length)
        : serviceName.safeParse(entry).success,
    'must be the name of a service, such as shop/db, or job: and the name of a job, such as job:migrate',
  );

export const variableName = z.string().regex(
  // oxlint-disable-next-line no-control-regex -- some validators of the JSON Schema do not know \p{Cc}
  /^[^\s=\x00-\x1f\x7f-\x9f]{1,256}$/u,
  'must be the name of an environment variable, without = or spaces',
);

export const labels = z.record(line, text);

export const sandboxPath = line.refine(
  (path) => path.split('/').every((part) => part !== '' && part !== '.' && part !== '..'),
  'must be a path inside the sandbox, such as conf/app.yaml, without a leading slash, . or ..',
);

/** Returns the schema of a list whose items may contain commas. A single value is read as a list of one item. */
export function listOf<T extends z.ZodType>(item: T, max: number) {
  return z.array(item).max(max).meta({ wholeItems: true });
}

/**
 * Returns the schema of a section that also has a one-line form. `expand` converts the line to the section, or refuses
 * it.
 */
export function withShortForm<T extends z.ZodType>(
  section: T,
  expand: (short: string, refuse: (message: string) => void) => unknown,
) {
  return z.union([z.string(), section]).transform((value, context): z.output<T> => {
    if (typeof value !== 'string') return value;
    const expanded = expand(value, (message) => context.addIssue({ code: 'custom', message }));
    if (expanded === undefined) return z.NEVER;
    const result = section.safeParse(expanded, PLAIN_ISSUES);
    for (const issue of result.error?.issues ?? []) context.issues.push(issue as z.core.$ZodRawIssue);
    return result.data ?? z.NEVER;
  });
}

export const command = z.union([text.min(1), z.array(text).min(1).max(1000)]);
