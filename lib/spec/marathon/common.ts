/** What Marathon's apps and pods have in common. Names and defaults follow the RAML files of Marathon 1.11. */
import path from 'node:path';
import { z } from 'zod';
import { isRecord, problemsOf, shapeOf, type KeyPath, type Problem } from '../../documents/index.js';
import { canonicalJson } from '../canonical.js';
import { checkSpec, sizeProblem } from '../parse.js';
import type { ServiceSpec } from '../service.js';
import type { Refuse } from '../workload.js';

/** A field that Tepui does not have. It passes only if it is empty or has one of the values that change nothing. */
export function unsupported(...harmless: unknown[]) {
  const allowed = new Set([[], {}, ...harmless].map(canonicalJson));
  const except = harmless.length === 0 ? '' : `, except as ${harmless.map(canonicalJson).join(' or ')}`;
  return z
    .unknown()
    .refine((value) => allowed.has(canonicalJson(value)), `is not supported${except}: remove it`)
    .optional();
}

/** A field that Marathon only reports, so that what a client read can be sent back. */
export const reported = z.unknown().optional();

export const labels = z.record(z.string(), z.string()).default({});
export const secrets = z.record(z.string(), z.strictObject({ source: z.string() })).default({});
export const variables = z
  .record(z.string(), z.union([z.string(), z.strictObject({ secret: z.string() })]))
  .default({});

export const artifacts = z
  .array(
    z
      .strictObject({
        uri: z.string(),
        extract: z.boolean().optional(),
        executable: z.boolean().optional(),
        cache: z.boolean().optional(),
        destPath: z.string().optional(),
      })
      .transform(({ destPath, ...rest }) => ({ ...rest, path: destPath })),
  )
  .default([]);

const limit = z.union([z.number(), z.literal('unlimited')]).optional();
export const resourceLimits = z.strictObject({ cpus: limit, mem: limit }).optional();

export const networks = z
  .array(
    z
      .strictObject({
        name: z.string().optional(),
        mode: z.enum(['host', 'container', 'container/bridge']).default('container'),
        labels: unsupported(),
      })
      .refine(
        ({ name, mode }) => mode !== 'container' || name !== undefined,
        'needs the name of a CNI network',
      )
      .transform(({ name, mode }) => (mode === 'container' ? name : mode.replace('container/', ''))),
  )
  .max(1, 'more than one network is not supported')
  .default([]);

export const upgrade = z
  .strictObject({ minimumHealthCapacity: z.number().default(1), maximumOverCapacity: z.number().default(1) })
  // Marathon's deployments have no deadline, and never turn back by themselves.
  .transform(({ minimumHealthCapacity: minHealthy, maximumOverCapacity: maxSurge }) => ({
    minHealthy,
    maxSurge,
    autoRollback: false,
    maxFailures: 0,
    deadline: 0,
  }))
  .prefault({});

export const unreachableStrategy = z
  .union([
    z.literal('disabled'),
    z.strictObject({
      inactiveAfterSeconds: z.number().default(0),
      expungeAfterSeconds: z.number().default(0),
    }),
  ])
  .transform((strategy) =>
    strategy === 'disabled'
      ? { replaceAfter: 'never', forgetAfter: 'never' }
      : { replaceAfter: strategy.inactiveAfterSeconds, forgetAfter: strategy.expungeAfterSeconds },
  )
  .prefault({});

export const persistent = z.strictObject({
  size: z.number(),
  type: unsupported('root'),
  maxSize: unsupported(),
  profileName: unsupported(),
  constraints: unsupported(),
});

export const checkTiming = {
  gracePeriodSeconds: z.number().default(300),
  intervalSeconds: z.number().default(60),
  maxConsecutiveFailures: z.number().default(3),
  timeoutSeconds: z.number().default(20),
  delaySeconds: z.number().optional(),
};

/** `delaySeconds` has a default only for the checks that Marathon leaves to Mesos. */
export function timingOf(check: z.output<z.ZodObject<typeof checkTiming>>, byMesos: boolean): object {
  return {
    grace: check.gracePeriodSeconds,
    interval: check.intervalSeconds,
    failures: check.maxConsecutiveFailures,
    timeout: check.timeoutSeconds,
    delay: check.delaySeconds ?? (byMesos ? 15 : 0),
  };
}

export const executorResources = unsupported({ cpus: 0.1, mem: 32, disk: 10 });
export const killSelection = unsupported('YOUNGEST_FIRST');

/** Mesos's default. */
export const STOP_GRACE_SECONDS = 3;

/** Instances use unreserved resources and those of their role; Marathon's narrower choices cannot be kept. */
export function checkAcceptedRoles(
  accepted: readonly string[],
  role: string | undefined,
  at: KeyPath,
  refuse: Refuse,
): void {
  const other = accepted.find((one) => one !== '*' && one !== role);
  if (other !== undefined)
    refuse(at, `is not supported, except as * or the role: set "role": ${JSON.stringify(other)}`);
}

/** Splits Marathon's variables into plain ones and secrets. */
export function environmentOf(
  all: z.output<typeof variables>,
  defined: z.output<typeof secrets>,
  at: KeyPath,
  refuse: Refuse,
): { env: Record<string, string>; secrets: Record<string, string> } {
  const entries = Object.entries(all);
  const hidden = entries.flatMap(([name, value]) => {
    if (typeof value === 'string') return [];
    const source = Object.hasOwn(defined, value.secret) ? defined[value.secret]?.source : undefined;
    if (source === undefined) refuse([...at, name, 'secret'], 'is not defined under secrets');
    return [[name, source?.replace(/^\//, '') ?? ''] as const];
  });
  const plain = entries.flatMap(([name, value]) =>
    typeof value === 'string' ? [[name, value] as const] : [],
  );
  return { env: Object.fromEntries(plain), secrets: Object.fromEntries(hidden) };
}

/** The name for an id, which may be relative to `group`. The root group's name is empty. */
export function resolveId(id: string, group: string): string {
  return path.posix.resolve('/', group, id).slice(1);
}

const MAX_DEPTH = 64;

/** Marathon reads null as absent. What is nested too deeply to be valid is left to the schema. */
export function withoutNulls(value: unknown, depth = 0): unknown {
  if (depth > MAX_DEPTH) return '(nested too deeply)';
  if (Array.isArray(value)) return value.map((one) => withoutNulls(one, depth + 1));
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([, one]) => one !== null && one !== undefined);
  return Object.fromEntries(entries.map(([key, one]) => [key, withoutNulls(one, depth + 1)]));
}

/** The paths of problems are in Marathon's terms. */
export type Translated =
  | {
      readonly spec: ServiceSpec;
      /** What was accepted, but has no effect or another one than in Marathon. */
      readonly warnings?: readonly Problem[];
      readonly problems?: never;
    }
  | { readonly spec?: never; readonly warnings?: never; readonly problems: readonly Problem[] };

/** Marathon's field for each key of a spec that has another name there. `key[]` is for a list with the same items. */
export type FieldNames = Readonly<Record<string, KeyPath>>;

const MAX_ISSUES = 100;

export function parsed<T extends z.ZodType>(
  schema: T,
  json: unknown,
): { value?: z.output<T>; problems: Problem[] } {
  const result = schema.safeParse(withoutNulls(json), { reportInput: true });
  return result.success
    ? { value: result.data, problems: [] }
    : { problems: problemsOf(result.error.issues.slice(0, MAX_ISSUES), shapeOf(schema)) };
}

export function marathonPath(path: KeyPath, names: FieldNames): KeyPath {
  const [key, index] = path;
  const named = names[path.slice(0, 2).join('.')] ?? names[String(key)];
  const items = typeof index === 'number' ? names[`${key}[]`] : undefined;
  return items === undefined ? (named ?? path) : [...items, ...path.slice(1)];
}

/** Checks the spec that `build` makes of Marathon's JSON. */
export function translate<T extends z.ZodType>(
  schema: T,
  json: unknown,
  names: FieldNames,
  build: (value: z.output<T>, refuse: Refuse) => object,
): Translated {
  const definition = isRecord(json) ? { ...json, tasks: undefined, readinessCheckResults: undefined } : {};
  const tooLarge = sizeProblem(JSON.stringify(definition));
  if (tooLarge !== undefined) return { problems: [tooLarge] };
  const { value, problems } = parsed(schema, json);
  if (value === undefined) return { problems };
  const input = build(value, (path, text) => problems.push({ path, text }));
  if (problems.length > 0) return { problems };
  const checked = checkSpec(withoutNulls(input));
  if (checked.spec !== undefined) return { spec: checked.spec as ServiceSpec };
  return { problems: checked.problems.map(({ path, text }) => ({ path: marathonPath(path, names), text })) };
}
