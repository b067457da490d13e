// A job in Chronos's JSON, versions 2 and 3.
import { z } from 'zod';
import { TepuiError } from '../../base/index.js';
import { isRecord, keyed, problemsOf, shapeOf } from '../../documents/index.js';

export interface ChronosJob {
  readonly name: string;
  readonly command: string;
  readonly shell: boolean;
  readonly arguments: readonly string[];
  readonly description: string;
  readonly owner: string;
  readonly ownerName: string;
  readonly schedule: string;
  readonly scheduleTimeZone: string;
  readonly epsilon: string;
  readonly parents: readonly string[];
  readonly retries: number;
  readonly maxCompletionTime: number;
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly disabled: boolean;
  readonly concurrent: boolean;
  readonly highPriority: boolean;
  readonly runAsUser: string;
  /** An extension: Chronos runs all jobs in one role. */
  readonly role: string;
  readonly uris: readonly string[];
  readonly fetch: readonly ChronosFetch[];
  readonly environmentVariables: readonly { readonly name: string; readonly value: string }[];
  readonly constraints: readonly (readonly [field: string, operator: string, value: string])[];
  readonly container?: ChronosContainer | undefined;
}

interface ChronosFetch {
  readonly uri: string;
  readonly executable: boolean;
  readonly cache: boolean;
  readonly extract: boolean;
  readonly output_file?: string | undefined;
}

export interface ChronosContainer {
  readonly type: string;
  readonly image: string;
  readonly network: string;
  readonly networkName?: string | undefined;
  readonly networkInfos: readonly { readonly name: string }[];
  readonly volumes: readonly {
    readonly hostPath: string;
    readonly containerPath: string;
    readonly mode: string;
  }[];
  readonly forcePullImage: boolean;
}

// Chronos reads "0.5" and "true" as it reads 0.5 and true, and its own examples rely on that.
const number = z.preprocess(
  (value) =>
    typeof value === 'string' && value.trim() !== '' && !Number.isNaN(Number(value)) ? Number(value) : value,
  z.number().min(0),
);
const flag = z.preprocess(
  (value) => (value === 'true' || value === 'false' ? value === 'true' : value),
  z.boolean(),
);
const word = z.preprocess(
  (value) => (typeof value === 'number' || typeof value === 'boolean' ? String(value) : value),
  z.string(),
);
const text = word.default('');
const readOnly = z.unknown().optional();

function oneOf(...values: [string, ...string[]]) {
  return z.preprocess((value) => (typeof value === 'string' ? value.toUpperCase() : value), z.enum(values));
}

/** Chronos lists every field, so each is accepted as long as it is not used. */
function unsupported(remedy: string) {
  const isUnused = (value: unknown): boolean =>
    Array.isArray(value) ? value.length === 0 : [undefined, false, 'false', ''].includes(value as string);
  return z.unknown().refine(isUnused, `is not supported: ${remedy}`).optional();
}

const container = z.strictObject({
  type: oneOf('DOCKER', 'MESOS').default('DOCKER'),
  image: z.string(),
  network: oneOf('HOST', 'BRIDGE', 'USER').default('HOST'),
  networkName: z.string().optional(),
  networkInfos: z
    .array(
      z.strictObject({
        name: z.string(),
        protocol: oneOf('IPV4').optional(),
        labels: unsupported('remove it'),
        portMappings: unsupported("use `ports` in Tepui's own format"),
      }),
    )
    .max(1)
    .default([]),
  volumes: z
    .array(
      z.strictObject({
        hostPath: text,
        containerPath: z.string(),
        mode: oneOf('RW', 'RO').default('RW'),
        external: unsupported('mount the volume on the agents, and use hostPath'),
      }),
    )
    .default([]),
  forcePullImage: flag.default(false),
  parameters: unsupported('there is no Docker daemon to pass them to'),
});

const job = z.strictObject({
  name: z.string(),
  command: text,
  shell: flag.default(true),
  arguments: z.array(word).default([]),
  description: text,
  owner: text,
  ownerName: text,
  schedule: text,
  scheduleTimeZone: text,
  epsilon: text,
  parents: z.array(z.string()).default([]),
  retries: number.default(2),
  maxCompletionTime: number.default(0),
  cpus: number.default(0),
  mem: number.default(0),
  disk: number.default(0),
  disabled: flag.default(false),
  concurrent: flag.default(false),
  highPriority: flag.default(false),
  runAsUser: text,
  role: text,
  uris: z.array(z.string()).default([]),
  fetch: z
    .array(
      z.strictObject({
        uri: z.string(),
        executable: flag.default(false),
        cache: flag.default(false),
        extract: flag.default(true),
        output_file: z.string().optional(),
      }),
    )
    .default([]),
  environmentVariables: z.array(z.strictObject({ name: z.string(), value: text })).default([]),
  constraints: z.array(z.tuple([z.string(), oneOf('EQUALS', 'LIKE', 'UNLIKE'), word])).default([]),
  container: container.optional(),
  successCount: readOnly,
  errorCount: readOnly,
  errorsSinceLastSuccess: readOnly,
  lastSuccess: readOnly,
  lastError: readOnly,
  async: unsupported('a run ends when its command exits'),
  executor: unsupported('jobs run as commands or containers'),
  executorFlags: unsupported('jobs run as commands or containers'),
  taskInfoData: unsupported('pass data in environmentVariables'),
  softError: unsupported('end the command with `|| true` to start its children after a failure'),
  dataProcessingJobType: unsupported('progress is not tracked'),
  dataJob: unsupported('progress is not tracked'),
});

const MAX_DEPTH = 6;

/** Chronos takes null for absent. */
function withoutNulls(value: unknown, depth: number): unknown {
  if (depth === MAX_DEPTH) return value;
  if (Array.isArray(value)) return value.map((item) => withoutNulls(item, depth + 1));
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== null);
  return Object.fromEntries(entries.map(([key, item]) => [key, withoutNulls(item, depth + 1)]));
}

/** Throws INVALID_ARGUMENT, which names each bad or unsupported field. */
export function parseChronosJob(json: unknown): ChronosJob {
  const result = job.safeParse(withoutNulls(json, 0), { reportInput: true });
  if (result.success) return result.data;
  const problems = problemsOf(result.error.issues.slice(0, 20), shapeOf(job)).slice(0, 20);
  throw new TepuiError('INVALID_ARGUMENT', problems.map(keyed).join('; '));
}
