/** Detects whether a document is in Tepui's, Marathon's or Chronos's format, and reads it as specs. */
import { TepuiError } from '../../../base/primitives/index.js';
import {
  Unquoted,
  coerce,
  definedKeys,
  isRecord,
  keyed,
  shapeOf,
  type KeyPath,
  type Problem,
} from '../../../base/documents/index.js';
import { CHRONOS_FIELDS, FieldsError, isChronosJob, translateChronos } from '../../spec/chronos/index.js';
import {
  POD_FIELDS,
  appFields,
  appSchema,
  fromApp,
  fromGroupApp,
  fromPod,
  marathonPath,
  marathonWarnings,
  podSchema,
  readGroup,
  type Translated,
} from '../../spec/marathon/index.js';
import { checkSpec, shapeOfKind, shareWarnings, type CheckedSpec, type Spec } from '../../spec/index.js';
import { foreignDocument } from './foreign.js';
import { readNative, type ReadIncluded } from './native.js';

export interface FoundSpec {
  readonly spec: Spec;
  /** Whether the spec was written in Marathon's format, in which dependencies may name groups. */
  readonly marathon: boolean;
  /** Returns the path in the document at which a key of the spec was written. */
  readonly placeOf: (path: KeyPath) => KeyPath;
  /** The warnings about how the spec was written. Their paths are keys of the spec. */
  readonly warnings: readonly Problem[];
}

export interface Contents {
  readonly found: readonly FoundSpec[];
  readonly problems: readonly Problem[];
}

function refused(text: string): Contents {
  return { found: [], problems: [{ path: [], text }] };
}

function single(
  checked: CheckedSpec,
  marathon: boolean,
  placeOf: FoundSpec['placeOf'],
  warnings: readonly Problem[] = [],
): Contents {
  return checked.spec === undefined
    ? { found: [], problems: checked.problems }
    : { found: [{ spec: checked.spec, marathon, placeOf, warnings }], problems: [] };
}

function joined(parts: readonly Contents[]): Contents {
  return { found: parts.flatMap(({ found }) => found), problems: parts.flatMap(({ problems }) => problems) };
}

function under(step: string | number, { found, problems }: Contents): Contents {
  return {
    found: found.map((one) => ({ ...one, placeOf: (path) => [step, ...one.placeOf(path)] })),
    problems: problems.map(({ text, path, at = path }) => ({
      text,
      path: [step, ...path],
      at: [step, ...at],
    })),
  };
}

/** Converts parsed YAML to plain JSON values, by replacing each `Unquoted` with its value. */
export function toPlainJson(content: unknown): unknown {
  return JSON.parse(
    JSON.stringify(content, (_, one: unknown) => (one instanceof Unquoted ? one.value : one)),
  );
}

/**
 * Returns the warnings that need the Marathon file itself, such as those about older fields. The others are left out,
 * since `specWarnings` finds them in the translated spec.
 */
function fileWarnings({ spec, warnings = [] }: Translated): Problem[] {
  const found = new Set(spec && warnings.length > 0 ? marathonWarnings(spec).map(keyed) : []);
  return warnings.filter((one) => !found.has(keyed(one)));
}

function readApp(content: unknown, group = '', finish = (app: Translated) => app): Contents {
  const json = toPlainJson(coerce(content, shapeOf(appSchema)).value);
  const app = fromApp(json, group);
  return single(finish(app), true, (path) => marathonPath(path, appFields(json)), fileWarnings(app));
}

function readMarathon(content: Record<string, unknown>): Contents {
  if ('containers' in content) {
    const pod = fromPod(toPlainJson(coerce(content, shapeOf(podSchema)).value));
    return single(pod, true, (path) => marathonPath(path, POD_FIELDS), fileWarnings(pod));
  }
  const has = (...keys: string[]): boolean => keys.some((key) => key in content);
  if (!has('apps', 'groups') || has('cmd', 'args', 'container')) return readApp(content);
  const { apps, problems, warnings } = readGroup(toPlainJson(content));
  const each = apps.map((app, i): Contents => {
    const { found, problems } = readApp(app.json, app.group, (one) => fromGroupApp(app, one));
    return {
      problems,
      found: found.map((one) => ({
        ...one,
        // The first app also carries the groups' warnings, whose paths begin at the top of the document.
        warnings: i === 0 ? [...warnings, ...one.warnings] : one.warnings,
        placeOf: (path) =>
          warnings.some((own) => own.path === path) ? path : [...app.at, ...one.placeOf(path)],
      })),
    };
  });
  return joined([{ found: [], problems }, ...each]);
}

/**
 * Returns whether a document is a Chronos job. One with a cron expression, `env` or `image` is taken for a Tepui job
 * that lacks its `kind`.
 */
function isChronos(content: Record<string, unknown>): boolean {
  const { schedule = '', env, image } = content;
  const isInterval = typeof schedule !== 'string' || /^(?:R|$)/.test(schedule);
  return isChronosJob(content) && isInterval && env === undefined && image === undefined;
}

/** Warns if a Chronos job has only keys that Tepui's jobs have too, since it may be a Tepui job that lacks its `kind`. */
function chronosWarnings(content: Record<string, unknown>): Problem[] {
  const shared = definedKeys(shapeOfKind('job'));
  if (!Object.keys(content).every((key) => shared.includes(key))) return [];
  const defaults = [
    'retries' in content ? '60 s between retries' : '2 retries, 60 s apart',
    ...('disk' in content ? [] : ['256 MB of disk']),
  ];
  const text = `has no \`kind\`, so it is read as a Chronos job, with Chronos's defaults: ${defaults.join(', and ')}. Add \`kind: job\` for Tepui's format, or an \`owner\` for Chronos's`;
  return [{ path: [], text }];
}

/**
 * Refuses Tepui's own keys in a Chronos job. Chronos would ignore them, but they more likely mean that `kind` was
 * forgotten.
 */
function nativeKeyProblems(content: Record<string, unknown>): Problem[] {
  const native = definedKeys(shapeOfKind('job'));
  const keys = Object.keys(content);
  if (keys.some((key) => CHRONOS_FIELDS.includes(key) && !native.includes(key))) return [];
  return keys
    .filter((key) => native.includes(key) && !CHRONOS_FIELDS.includes(key))
    .map((key) => ({
      path: [],
      at: [key],
      text: `${key} is a key of Tepui's jobs, so add \`kind: job\`: without it this is read as a Chronos job`,
    }));
}

function readChronos(content: Record<string, unknown>): Contents {
  const native = nativeKeyProblems(content);
  if (native.length > 0) return { found: [], problems: native };
  try {
    const { input, warnings } = translateChronos(toPlainJson(content));
    return single(checkSpec(input), false, (path) => path, [...chronosWarnings(content), ...warnings]);
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    const found = error instanceof FieldsError ? error.problems : [{ path: [], text: error.message }];
    const problems = found.map(({ path, text }) => ({
      path,
      text: `${text} (read as a Chronos job, since it has no \`kind: job\`)`,
    }));
    return { found: [], problems };
  }
}

function readOne(content: unknown, read: ReadIncluded): Contents {
  if (!isRecord(content))
    return refused('a service or job is a section of `key: value` lines, such as `name: web`');
  const has = (key: string): boolean => key in content;
  const foreign = foreignDocument(content);
  if (foreign !== undefined) return refused(foreign);
  if (isChronos(content)) return readChronos(content);
  const isNative = has('name') || has('kind');
  // Unwrap `{app: …}`, which is Marathon's answer to GET /v2/apps/ID.
  if (!isNative && isRecord(content['app'])) return under('app', readMarathon(content['app']));
  if (!isNative && (has('id') || has('apps') || has('groups'))) return readMarathon(content);
  const native = readNative(content, read);
  return single(native, false, (path) => path, [...native.warnings, ...shareWarnings(content)]);
}

/** Reads the specs of one document, which is a service, job, app, pod or group, or a list of them. */
export function readContents(content: unknown, read: ReadIncluded): Contents {
  if (!Array.isArray(content)) return readOne(content, read);
  return joined(content.map((one, i) => under(i, readOne(one, read))));
}
