// A job in Chronos's JSON, versions 2 and 3.
import { z } from 'zod';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  PLAIN_ISSUES,
  childOf,
  definedKeys,
  isRecord,
  keyPathOf,
  keyed,
  problemsOf,
  shapeOf,
  type KeyPath,
  type Problem,
  type Shape,
} from '../../../base/documents/index.js';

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
  readonly softError: boolean;
  readonly async: boolean;
  readonly dataProcessingJobType: boolean;
  readonly executor?: unknown;
  readonly executorFlags: string;
  readonly taskInfoData: string;
  readonly runAsUser: string;
  /** The job's role. This field is Tepui's extension, since Chronos runs all jobs in one role. */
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
  readonly networkInfos: readonly {
    readonly name: string;
    readonly labels: readonly Pair[];
    readonly portMappings: readonly {
      readonly hostPort: number;
      readonly containerPort: number;
      readonly protocol?: string | undefined;
    }[];
  }[];
  readonly volumes: readonly {
    readonly hostPath: string;
    readonly containerPath: string;
    readonly mode: string;
  }[];
  readonly forcePullImage: boolean;
  readonly parameters: readonly Pair[];
}

interface Pair {
  readonly key: string;
  readonly value: string;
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
const pairs = z
  .array(z.looseObject({ key: z.string(), value: word }))
  .max(256)
  .default([]);
const readOnly = z.unknown().optional();

function oneOf(...values: [string, ...string[]]) {
  return z.preprocess((value) => (typeof value === 'string' ? value.toUpperCase() : value), z.enum(values));
}

/** Returns the schema of an unsupported field. It accepts an empty value, because Chronos lists every field of a job. */
function unsupported(remedy: string) {
  const isUnused = (value: unknown): boolean =>
    Array.isArray(value) ? value.length === 0 : [undefined, false, 'false', ''].includes(value as string);
  return z.unknown().refine(isUnused, `is not supported: ${remedy}`).optional();
}

const container = z.looseObject({
  type: oneOf('DOCKER', 'MESOS').default('DOCKER'),
  image: z.string(),
  network: oneOf('HOST', 'BRIDGE', 'USER').default('HOST'),
  networkName: z.string().optional(),
  networkInfos: z
    .array(
      z.looseObject({
        name: z.string(),
        protocol: z
          .string()
          .regex(/^IPv4$/i, 'must be IPv4')
          .optional(),
        labels: pairs,
        portMappings: z
          .array(z.looseObject({ hostPort: number, containerPort: number, protocol: z.string().optional() }))
          .max(256)
          .default([]),
      }),
    )
    .max(1)
    .default([]),
  volumes: z
    .array(
      z.looseObject({
        hostPath: text,
        containerPath: z.string(),
        mode: oneOf('RW', 'RO').default('RW'),
        external: unsupported('mount the volume on the agents, and use hostPath'),
      }),
    )
    .default([]),
  forcePullImage: flag.default(false),
  parameters: pairs,
});

const job = z.looseObject({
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
      z.looseObject({
        uri: z.string(),
        executable: flag.default(false),
        cache: flag.default(false),
        extract: flag.default(true),
        output_file: z.string().optional(),
      }),
    )
    .default([]),
  environmentVariables: z.array(z.looseObject({ name: z.string(), value: text })).default([]),
  constraints: z.array(z.tuple([z.string(), oneOf('EQUALS', 'LIKE', 'UNLIKE'), word])).default([]),
  container: container.optional(),
  successCount: readOnly,
  errorCount: readOnly,
  errorsSinceLastSuccess: readOnly,
  lastSuccess: readOnly,
  lastError: readOnly,
  softError: flag.default(false),
  async: flag.default(false),
  executor: unsupported('jobs run as commands or containers'),
  // Chronos passes these two fields only to a custom executor, so they have no effect here.
  executorFlags: text,
  taskInfoData: text,
  dataProcessingJobType: flag.default(false),
});

export const CHRONOS_FIELDS: readonly string[] = Object.keys(job.shape);

/** Returns the paths of a parsed job's keys, at any depth, that Chronos would ignore. */
export function unknownKeys(value: unknown, shape: Shape | undefined = shapeOf(job)): KeyPath[] {
  const below = (step: string | number, child: unknown): KeyPath[] => {
    const inner = childOf(shape, step);
    return inner === undefined ? [] : unknownKeys(child, inner).map((path) => [step, ...path]);
  };
  if (Array.isArray(value)) return value.flatMap((item, i) => below(i, item));
  const known = definedKeys(shape);
  if (!isRecord(value) || known.length === 0) return [];
  return Object.entries(value).flatMap(([key, child]) => (known.includes(key) ? below(key, child) : [[key]]));
}

const MAX_DEPTH = 32;

/** An error that refuses a Chronos job, with one problem for each bad field. */
export class FieldsError extends TepuiError {
  readonly problems: readonly Problem[];

  constructor(problems: readonly Problem[]) {
    super('INVALID_ARGUMENT', problems.map(keyed).join('; '));
    this.problems = problems;
  }
}

/** Removes the keys whose value is null, which Chronos treats as absent. */
function withoutNulls(value: unknown, depth: number): unknown {
  if (depth === MAX_DEPTH)
    throw new TepuiError('INVALID_ARGUMENT', `the job is nested more than ${MAX_DEPTH} levels deep`);
  if (Array.isArray(value)) return value.map((item) => withoutNulls(item, depth + 1));
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== null);
  return Object.fromEntries(entries.map(([key, item]) => [key, withoutNulls(item, depth + 1)]));
}

/**
 * Validates a Chronos job and fills in its defaults. Throws INVALID_ARGUMENT, which names each bad or unsupported
 * field.
 */
export function parseChronosJob(json: unknown): ChronosJob {
  const result = job.safeParse(withoutNulls(json, 0), PLAIN_ISSUES);
  if (result.success) return result.data;
  const problems = problemsOf(result.error.issues.slice(0, 20), shapeOf(job)).slice(0, 20);
  throw new FieldsError(problems);
}

export function refuse(field: string, why: string): never {
  throw new FieldsError([{ path: keyPathOf(field), text: why }]);
}
