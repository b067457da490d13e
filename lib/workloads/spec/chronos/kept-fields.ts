// Keeps in an annotation the posted fields that a job's spec would list differently or not at all, so that the job
// reads back as it was posted.
import { isRecord, isTooDeep } from '../../../base/documents/index.js';
import { canonicalJson } from '../canonical.js';
import type { JobSpec } from '../job.js';
import { CHRONOS_FIELDS, type ChronosJob } from './schema.js';

const KEPT = 'chronos/written';

/** The fields for which several spellings give the same spec. */
const RESPELT: ReadonlySet<string> = new Set<keyof ChronosJob>([
  'command',
  'shell',
  'arguments',
  'schedule',
  'scheduleTimeZone',
  'epsilon',
  'uris',
  'fetch',
  'environmentVariables',
  'container',
  'runAsUser',
]);

const WITHOUT_EFFECT: ReadonlySet<string> = new Set<keyof ChronosJob>([
  'async',
  'dataProcessingJobType',
  'executorFlags',
  'taskInfoData',
]);

function isInert(key: string): boolean {
  return WITHOUT_EFFECT.has(key) || !CHRONOS_FIELDS.includes(key);
}

/** Returns whether `whole` contains `part`: its objects may have more keys, but its lists must have the same length. */
export function covers(whole: unknown, part: unknown): boolean {
  if (Array.isArray(part))
    return (
      Array.isArray(whole) && whole.length === part.length && part.every((one, i) => covers(whole[i], one))
    );
  if (!isRecord(part)) return part === undefined || whole === part;
  return isRecord(whole) && Object.entries(part).every(([key, one]) => covers(whole[key], one));
}

/** Returns an annotation with the posted fields that differ from `listed`, the Chronos JSON made from the spec alone. */
export function keptAnnotations(
  job: ChronosJob,
  written: Record<string, unknown>,
  listed: Readonly<Record<string, unknown>>,
): Record<string, string> {
  const kept = Object.entries(job).filter(([key, value]) => {
    if ((written[key] ?? null) === null || !(RESPELT.has(key) || isInert(key))) return false;
    return !covers(listed[key] ?? (RESPELT.has(key) ? '' : undefined), value);
  });
  return kept.length === 0 ? {} : { [KEPT]: canonicalJson(Object.fromEntries(kept)) };
}

/**
 * Reads the kept fields from the annotation. The `inert` fields have no effect, so they are always listed. The
 * `respelt` fields are valid only while they still describe the spec.
 */
export function keptFields({ annotations }: JobSpec): { respelt: object; inert: object } {
  const entries = Object.entries(parseKept(annotations[KEPT]));
  return {
    respelt: Object.fromEntries(entries.filter(([key]) => RESPELT.has(key))),
    inert: Object.fromEntries(entries.filter(([key]) => isInert(key))),
  };
}

/**
 * Removes `environmentVariables` from the annotation of posted fields, and `container`, whose `parameters` can set
 * variables.
 */
export function withoutKeptVariables(spec: JobSpec): JobSpec {
  const { [KEPT]: text, ...annotations } = spec.annotations;
  const rest = Object.entries(parseKept(text)).filter(
    ([key]) => key !== 'environmentVariables' && key !== 'container',
  );
  if (rest.length > 0) annotations[KEPT] = canonicalJson(Object.fromEntries(rest));
  return { ...spec, annotations };
}

function parseKept(text = '{}'): object {
  try {
    const kept: unknown = JSON.parse(text);
    return isRecord(kept) && !isTooDeep(kept) && canonicalJson(kept) === text ? kept : {};
  } catch {
    // Ignore invalid JSON, since anybody who writes the spec can write the annotation.
    return {};
  }
}
