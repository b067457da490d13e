import { TepuiError, precomputed } from '../../base/primitives/index.js';
import {
  PLAIN_ISSUES,
  isRecord,
  keyed,
  problemsOf,
  shapeOf,
  type Problem,
  type Shape,
} from '../../base/documents/index.js';
import { jobName, line, serviceName } from './fields.js';
import { jobSchema, type JobSpec } from './job.js';
import { serviceSchema, type ServiceSpec } from './service.js';
import { withoutLaterDefaults } from './compat/defaults.js';
import { withoutRemovedKeys } from './compat/removed-keys.js';
import { toStoredForm } from './compat/volumes.js';
import { volumeSchema } from './volume.js';
import { defaultRole } from './default-roles.js';

export type Spec = ServiceSpec | JobSpec;

const MAX_SPEC_BYTES = 256 * 1024;

const MAX_ISSUES = 100;

const SCHEMAS = { service: serviceSchema, job: jobSchema, volume: volumeSchema };

export function shapeOfKind(kind: keyof typeof SCHEMAS): Shape {
  return (precomputed(`shape-${kind}`) as Shape | undefined) ?? shapeOf(SCHEMAS[kind]);
}

export type CheckedSpec =
  | { readonly spec: Spec; readonly problems?: never }
  | { readonly spec?: never; readonly problems: readonly Problem[] };

function withRoutesAdvice(problem: Problem): Problem {
  const { path, found, text } = problem;
  if (path[0] !== 'ports' || path.length !== 3 || path[2] !== 'lb' || found !== 'other-type') return problem;
  return { ...problem, text: `${text}. Several routes to one port go in \`lb.routes\`` };
}

/** Validates a spec and fills in its defaults. Checking the result again changes nothing. */
export function checkSpec(value: unknown): CheckedSpec {
  const kind = (isRecord(value) ? value['kind'] : undefined) ?? 'service';
  if (kind !== 'service' && kind !== 'job' && kind !== 'volume')
    return { problems: [{ path: ['kind'], text: 'must be service, job or volume' }] };
  const result = SCHEMAS[kind].safeParse(isRecord(value) ? withoutRemovedKeys(value) : value, PLAIN_ISSUES);
  if (!result.success)
    return {
      problems: problemsOf(result.error.issues.slice(0, MAX_ISSUES), shapeOfKind(kind)).map(withRoutesAdvice),
    };
  if (result.data.kind === 'volume') return checkSpec(toStoredForm(result.data));
  // The limit applies to the stored form, which is smaller but slower to make. So make it only if the full form is too
  // large.
  const tooLarge =
    sizeProblem(JSON.stringify(result.data)) &&
    sizeProblem(JSON.stringify(withoutLaterDefaults(result.data)));
  return tooLarge === undefined ? { spec: result.data } : { problems: [tooLarge] };
}

export function sizeProblem(json: string): Problem | undefined {
  const bytes = Buffer.byteLength(json);
  if (bytes <= MAX_SPEC_BYTES) return undefined;
  return {
    path: [],
    text: `the spec has ${bytes} bytes; the limit is ${MAX_SPEC_BYTES}. Move large files to uris`,
  };
}

const MAX_PROBLEMS_SHOWN = 20;
const UNIT_ADVICE = /, or a (?:size|duration) such as \w+/;

/** Validates an object or its JSON text like {@link checkSpec}, but throws INVALID_ARGUMENT, which names every bad key. */
export function parseSpec(input: unknown): Spec {
  const value = typeof input === 'string' ? fromJson(input) : input;
  const { spec, problems } = checkSpec(value);
  if (spec !== undefined) return spec;
  const name =
    isRecord(value) && typeof value['name'] === 'string'
      ? JSON.stringify(value['name'].slice(0, 200))
      : 'the spec';
  const shown = problems
    .slice(0, MAX_PROBLEMS_SHOWN)
    .map((one) => keyed({ ...one, text: one.text.replace(UNIT_ADVICE, ' (only files take units)') }));
  throw new TepuiError('INVALID_ARGUMENT', `${name}: ${shown.join('; ')}`, { fields: { problems: shown } });
}

/**
 * Returns the kind, name and role in a spec's JSON without validating the rest, or null if those are invalid. Throws
 * INVALID_ARGUMENT for a text that is too long or not JSON.
 */
export function parseSpecIdentity(text: string): Pick<Spec, 'kind' | 'name' | 'role'> | null {
  const given = fromJson(text);
  if (!isRecord(given)) return null;
  const value = given['kind'] === 'volume' ? { ...given, kind: 'service', stateful: true } : given;
  const { kind = 'service', volumes, stateful = Array.isArray(volumes) && volumes.length > 0 } = value;
  if (kind !== 'service' && kind !== 'job') return null;
  const name = (kind === 'job' ? jobName : serviceName).safeParse(value['name']).data;
  const hasShared = Array.isArray(value['sharedVolumes']) && value['sharedVolumes'].length > 0;
  const role = line.safeParse(
    value['role'] ?? defaultRole(hasShared || (kind === 'service' && stateful === true)),
  ).data;
  return name === undefined || role === undefined ? null : { kind, name, role };
}

function fromJson(text: string): unknown {
  const tooLarge = sizeProblem(text);
  if (tooLarge !== undefined) throw new TepuiError('INVALID_ARGUMENT', tooLarge.text);
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new TepuiError('INVALID_ARGUMENT', `the spec is not JSON: ${(cause as Error).message}`, { cause });
  }
}
