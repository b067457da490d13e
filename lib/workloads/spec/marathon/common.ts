/**
 * The schemas and translations that Marathon's apps and pods share. Names and defaults follow Marathon 1.11's RAML
 * files.
 */
import path from 'node:path';
import { z } from 'zod';
import type { KeyPath } from '../../../base/documents/index.js';
import { DAY_SECONDS } from '../../../base/primitives/index.js';
import { canonicalJson } from '../canonical.js';
import { type Refuse } from '../workload.js';
import { isEmpty } from './reading.js';
import { defaultRole } from '../default-roles.js';

export interface MarathonNotes {
  readonly refuse: Refuse;
  /** Reports a field that is accepted, but has no effect or another effect than in Marathon. */
  readonly warn: Refuse;
}

/** Returns the schema of an unsupported field that a task may depend on. It accepts only empty and `harmless` values. */
export function unsupportedField(remedy: string, ...harmless: unknown[]) {
  const allowed = new Set([[], {}, ...harmless].map(canonicalJson));
  return z
    .unknown()
    .refine((value) => allowed.has(canonicalJson(value)), `is not supported: ${remedy}`)
    .optional();
}

/** The schema of a field that Marathon only reports. It is accepted so that a client can send back what it has read. */
export const reportedField = z.unknown().optional();

/** The schema of a section that has no effect. It is stored only so that Marathon's API can return it. */
export const ignoredSection = z.record(z.string(), z.unknown()).optional();

export const executorResources = z
  .looseObject({ cpus: z.number().optional(), mem: z.number().optional(), disk: z.number().optional() })
  .optional();

export const labels = z.record(z.string(), z.string()).default({});
export const secrets = z.record(z.string(), z.looseObject({ source: z.string() })).default({});
export const variables = z
  .record(z.string(), z.union([z.string(), z.looseObject({ secret: z.string() })]))
  .default({});

export const artifacts = z
  .array(
    z.looseObject({
      uri: z.string(),
      extract: z.boolean().default(true),
      executable: z.boolean().default(false),
      cache: z.boolean().default(false),
      destPath: z.string().optional(),
    }),
  )
  .default([]);

export function urisOf(all: z.output<typeof artifacts>, at: KeyPath, { warn }: MarathonNotes): object[] {
  return all.flatMap(({ uri, extract, executable, cache, destPath }, i) => {
    if (uri !== '') return { uri, extract, executable, cache, path: destPath };
    warn([...at, i], 'has no effect, since its URI is empty');
    return [];
  });
}

const limit = z.union([z.number(), z.literal('unlimited')]).optional();
export const resourceLimits = z.looseObject({ cpus: limit, mem: limit }).optional();

export function limitsOf(limits: z.output<typeof resourceLimits>): object {
  return { cpus: limits?.cpus, mem: limits?.mem };
}

export const upgrade = z
  .looseObject({ minimumHealthCapacity: z.number().default(1), maximumOverCapacity: z.number().default(1) })
  .prefault({});

/** Translates an upgrade strategy to `update`. As in Marathon, a deployment has no deadline and no automatic rollback. */
export function updateOf({ minimumHealthCapacity, maximumOverCapacity }: z.output<typeof upgrade>): object {
  return {
    minHealthy: minimumHealthCapacity,
    maxSurge: maximumOverCapacity,
    autoRollback: false,
    maxFailures: 0,
    deadline: 0,
  };
}

export const unreachableStrategy = z
  .union([
    z.literal('disabled'),
    z.looseObject({
      inactiveAfterSeconds: z.number().default(0),
      expungeAfterSeconds: z.number().default(0),
    }),
  ])
  .prefault({});

export function unreachableOf(strategy: z.output<typeof unreachableStrategy>): object {
  return strategy === 'disabled'
    ? { replaceAfter: 'never', forgetAfter: 'never' }
    : { replaceAfter: strategy.inactiveAfterSeconds, forgetAfter: strategy.expungeAfterSeconds };
}

export const persistent = z.looseObject({
  size: z.number(),
  type: z.enum(['root', 'path', 'mount']).default('root'),
  maxSize: z.int().optional(),
  profileName: z.string().optional(),
  constraints: z.array(z.array(z.string())).optional(),
});

export function volumeOf(
  name: string,
  volume: z.output<typeof persistent>,
  at: KeyPath,
  { warn }: MarathonNotes,
): object {
  const choices = (['maxSize', 'profileName', 'constraints'] as const).filter((key) => !isEmpty(volume[key]));
  for (const key of [...(volume.type === 'root' ? [] : ['type']), ...choices])
    warn(
      [...at, 'persistent', key],
      "has no effect: the volume is made on the agent's root disk, with its size",
    );
  return { path: name, size: volume.size };
}

export const checkTiming = {
  gracePeriodSeconds: z.number().default(300),
  intervalSeconds: z.number().default(60),
  maxConsecutiveFailures: z.number().default(3),
  timeoutSeconds: z.number().default(20),
  delaySeconds: z.number().optional(),
};

const SHORTEST_INTERVAL_SECONDS = 0.1;

/** Translates the timing of a health check. In Mesos a timeout of 0 means none, so it becomes a day. */
export function timingOf(check: z.output<z.ZodObject<typeof checkTiming>>): object {
  return {
    grace: check.gracePeriodSeconds,
    interval: check.intervalSeconds || SHORTEST_INTERVAL_SECONDS,
    failures: check.maxConsecutiveFailures,
    timeout: check.timeoutSeconds || DAY_SECONDS,
    delay: check.delaySeconds,
  };
}

/** The default grace period for stopping a task, as in Mesos. */
export const STOP_GRACE_SECONDS = 3;

/**
 * Returns an app's or pod's role: the given one, or else the first besides `*` in `acceptedResourceRoles`. Tepui has no
 * such list, since instances always use unreserved resources and those of their role.
 */
export function roleOf(
  accepted: readonly string[],
  given: string | undefined,
  at: KeyPath,
  { refuse, warn }: MarathonNotes,
): string | undefined {
  const role = given ?? accepted.find((one) => one !== '*');
  const other = accepted.find((one) => one !== '*' && one !== role);
  if (other !== undefined)
    refuse(at, `may hold only * and the role, as in Marathon: set "role": ${JSON.stringify(other)}`);
  else if (accepted.length > 0 && !accepted.includes('*'))
    warn(
      at,
      `does not keep instances off other agents: they have the role ${role}, and use unreserved resources too. Add a constraint, such as ["public_ip", "IS", "true"]`,
    );
  else if (
    accepted.length > 0 &&
    role !== undefined &&
    role !== defaultRole(true) &&
    !accepted.includes(role)
  )
    warn(at, `has no effect: instances also use what is reserved for the role ${role}`);
  return role;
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

/** Converts a Marathon id, which may be relative to `group`, to a service's name. The root group's name is empty. */
export function resolveId(id: string, group: string): string {
  return path.posix.resolve('/', group, id).slice(1);
}
