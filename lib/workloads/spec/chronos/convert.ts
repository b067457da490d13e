// Translates between Chronos's JSON and job specs.
import path from 'node:path';
import { TepuiError, editDistance, shellLine } from '../../../base/primitives/index.js';
import { isRecord, type Problem } from '../../../base/documents/index.js';
import type { JobInput, JobSpec } from '../index.js';
import { checkSpec } from '../parse.js';
import { durationOf } from '../schedules/iso-schedule.js';
import { scheduleFault } from '../schedules/schedule.js';
import { normalizeTimeZone, timeZoneFault } from '../schedules/time-zones.js';
import { chronosContainer, containerFields } from './container.js';
import { OWNER, OWNER_NAME } from './environment.js';
import { JAVA_ZONES } from './java-zones.js';
import { keptAnnotations, keptFields, covers } from './kept-fields.js';
import { CHRONOS_FIELDS, parseChronosJob, unknownKeys, refuse, type ChronosJob } from './schema.js';

/** Chronos's defaults. */
const DEFAULTS = { cpus: 0.1, mem: 128, disk: 256, retryDelay: 60 };
const NORMAL_PRIORITY = 50;
const HIGH_PRIORITY = 75;

/** Returns whether a document looks like a Chronos job: it has `schedule` or `parents`, and neither `kind` nor `id`. */
export function isChronosJob(json: unknown): boolean {
  return isRecord(json) && !('kind' in json) && !('id' in json) && ('schedule' in json || 'parents' in json);
}

const MAX_UNKNOWN_KEYS = 100;
/** Matches a command that is a URL. Chronos downloads and runs that file, and fetches none of the job's other files. */
const REMOTE_COMMAND = /^(?:http|ftp)s?:\/\/\S+$/;

export interface ChronosTranslation {
  readonly input: JobInput;
  /** Warnings about fields that have no effect, or another effect than in Chronos. Their paths are Chronos's fields. */
  readonly warnings: readonly Problem[];
}

/** Translates a Chronos job to the input of a spec, with warnings. Throws INVALID_ARGUMENT, which names the field. */
export function translateChronos(json: unknown): ChronosTranslation {
  const job = parseChronosJob(json);
  const written = json as Record<string, unknown>;
  const warnings = unknownKeyWarnings(job);
  const lacksTrigger = (written['schedule'] ?? written['parents'] ?? null) === null;
  if (lacksTrigger) refuseMisspeltTrigger(job);
  const input = specFields(job, warnings, lacksTrigger);
  // An invalid spec is not refused here, and just gets no annotation. The caller validates it later.
  const { spec } = checkSpec(input);
  const kept = spec?.kind === 'job' ? keptAnnotations(job, written, listedFields(spec)) : {};
  return { input: { ...input, annotations: { ...input.annotations, ...kept } }, warnings };
}

/** Translates a Chronos job like `translateChronos`, but returns no warnings. */
export function fromChronos(json: unknown): JobInput {
  return translateChronos(json).input;
}

function unknownKeyWarnings(job: ChronosJob): Problem[] {
  const paths = unknownKeys(job);
  if (paths.length > MAX_UNKNOWN_KEYS)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the job has ${paths.length} unknown keys; the limit is ${MAX_UNKNOWN_KEYS}`,
    );
  return paths.map((path) => {
    const meant =
      path.length === 1 ? CHRONOS_FIELDS.find((field) => resembles(String(path[0]), field)) : undefined;
    const hint = meant === undefined ? '' : `; did you mean ${meant}?`;
    return { path, text: `is not a field of Chronos. It is kept, and has no effect${hint}` };
  });
}

function resembles(key: string, field: string): boolean {
  return (
    key.length < 32 && editDistance(key.toLowerCase(), field.toLowerCase()) <= (field.length > 6 ? 2 : 1)
  );
}

/** Refuses a job with a misspelt `schedule` or `parents`, which would otherwise run at once. */
function refuseMisspeltTrigger(job: ChronosJob): void {
  for (const field of ['schedule', 'parents']) {
    const key = Object.keys(job).find((one) => one !== field && resembles(one, field));
    if (key !== undefined)
      refuse(field, `is missing, so the job would run at once; correct the key ${JSON.stringify(key)}`);
  }
}

/**
 * Maps a Chronos job's fields to the keys of a spec. With `isOneOff`, the spec gets no schedule or parents, so the job
 * runs at once, and again when its spec changes.
 */
function specFields(job: ChronosJob, warnings: Problem[], isOneOff = false): JobInput {
  if (job.async)
    warnings.push({
      path: ['async'],
      text: 'has no effect, as in Chronos 3: a run ends, and starts its children, when its command exits. A command that reports to /scheduler/task/ID later must wait for its work instead',
    });
  if (job.dataProcessingJobType)
    warnings.push({ path: ['dataProcessingJobType'], text: 'has no effect: progress is not tracked' });
  const isRemote = REMOTE_COMMAND.test(job.command);
  const fields: JobInput = {
    kind: 'job',
    name: job.name,
    ...(job.description === '' ? {} : { description: job.description }),
    annotations: { [OWNER]: job.owner, ...(job.ownerName === '' ? {} : { [OWNER_NAME]: job.ownerName }) },
    ...(!isOneOff && triggerOf(job)),
    ...(isRemote ? { command: shellLine([`./${path.posix.basename(job.command)}`]) } : commandOf(job)),
    ...(job.runAsUser === '' ? {} : { user: job.runAsUser }),
    ...(job.role === '' ? {} : { role: job.role }),
    ...(job.maxCompletionTime === 0 ? {} : { timeLimit: job.maxCompletionTime }),
    paused: job.disabled,
    ...(job.softError && { startChildrenOnFailure: true }),
    overlap: job.concurrent ? 'allow' : 'skip',
    priority: job.highPriority ? HIGH_PRIORITY : NORMAL_PRIORITY,
    retries: job.retries,
    retryDelay: DEFAULTS.retryDelay,
    cpus: job.cpus || DEFAULTS.cpus,
    mem: job.mem || DEFAULTS.mem,
    disk: job.disk || DEFAULTS.disk,
    env: Object.fromEntries(job.environmentVariables.map(({ name, value }) => [name, value])),
    uris: isRemote ? [{ uri: job.command, executable: true }] : urisOf(job),
    constraints: job.constraints.map(([field, operator, value]) => ({
      field,
      operator: operator === 'EQUALS' ? 'IS' : (operator as 'LIKE' | 'UNLIKE'),
      value,
    })),
  };
  return job.container === undefined ? fields : containerFields(fields, job, job.container, warnings);
}

function triggerOf({ schedule, scheduleTimeZone, parents, epsilon }: ChronosJob): Partial<JobInput> {
  if (schedule === '' && parents.length === 0)
    refuse('schedule', 'is empty. Give a schedule or parents, or leave both out to run the job once');
  if (schedule !== '' && parents.length > 0)
    refuse('schedule', 'a job has either a schedule or parents; remove one of them');
  if (schedule === '') return { parents: [...new Set(parents)] };
  const timeZone =
    JAVA_ZONES.get(scheduleTimeZone) ??
    offsetZone(scheduleTimeZone) ??
    normalizeTimeZone(scheduleTimeZone || 'UTC');
  const zoneFault = timeZoneFault(timeZone);
  if (zoneFault !== null) refuse('scheduleTimeZone', zoneFault);
  // Chronos reads the start's digits in the job's time zone, whatever offset follows them.
  const zoned = scheduleTimeZone === '' ? schedule : schedule.replace(/(T[\d:.]+)(Z|[+-][\d:]+)\//, '$1/');
  // Chronos accepts a zero period in a schedule that does not repeat. Replace it with a valid period, which is never
  // used.
  const local = zoned.replace(/^(R[01]\/[^/]*\/)PT?0[SMHD]$/, '$1PT24H');
  const fault = scheduleFault(local, timeZone);
  if (fault !== null) refuse('schedule', fault);
  const trigger = { schedule: timeZone === 'UTC' ? withZ(local) : local, timeZone };
  if (epsilon === '') return trigger;
  const ms = durationOf(epsilon)?.aboutMs ?? 0;
  if (ms <= 0) refuse('epsilon', `${JSON.stringify(epsilon)} is not a period such as PT15M`);
  return { ...trigger, missed: 'skip', startDeadline: ms / 1000 };
}

function withZ(schedule: string): string {
  return schedule.replace(/(T[\d:.]+)\//, '$1Z/');
}

function commandOf({ command, shell, arguments: args, container }: ChronosJob): Partial<JobInput> {
  if (command === '') {
    if (container === undefined) refuse('command', 'is required');
    return args.length === 0 ? {} : { args: [...args] };
  }
  if (shell) return { command };
  // Mesos takes the first argument for the program's name, so working jobs often repeat it there.
  const repeated = container === undefined && [command, path.posix.basename(command)].includes(args[0] ?? '');
  return { command: [command, ...args.slice(Number(repeated))] };
}

/** Merges `uris` and `fetch` without repeats, since a listing of jobs has each file in both. */
function urisOf({ uris, fetch }: ChronosJob): NonNullable<JobInput['uris']> {
  const plain = uris.filter((uri) => !fetch.some((one) => one.uri === uri));
  return [
    ...fetch.map(({ uri, executable, cache, extract, output_file }) => ({
      uri,
      executable,
      cache,
      extract,
      ...(output_file ? { path: output_file } : {}),
    })),
    ...plain.map((uri) => ({ uri })),
  ];
}

/** Translates a spec to Chronos's JSON, as far as that can express it, with each field spelled as it was posted. */
export function toChronos(spec: JobSpec): Partial<ChronosJob> {
  const listed = listedFields(spec);
  const { respelt, inert } = keptFields(spec);
  const isCurrent = Object.keys(respelt).length > 0 && describes({ ...listed, ...respelt }, spec);
  return { ...listed, ...inert, ...(isCurrent && respelt) };
}

/**
 * Returns whether Chronos's JSON still translates to the spec. The spec or its annotations may have been edited in
 * Tepui's own format since the job was posted.
 */
function describes(json: object, spec: JobSpec): boolean {
  try {
    const input = specFields(
      parseChronosJob(json),
      [],
      spec.schedule === undefined && spec.parents.length === 0,
    );
    const optional = ['command', 'args', 'image', 'schedule', 'user'] as const;
    return (
      covers(spec, input) && optional.every((key) => (input[key] !== undefined) === (spec[key] !== undefined))
    );
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return false;
  }
}

function listedFields(spec: JobSpec): Partial<ChronosJob> {
  const [command = '', ...args] = typeof spec.command === 'string' ? [spec.command] : (spec.command ?? []);
  const zone = { scheduleTimeZone: spec.timeZone === 'UTC' ? '' : spec.timeZone };
  return {
    name: spec.name,
    command,
    shell: typeof spec.command === 'string',
    arguments: spec.args ?? args,
    description: spec.description ?? '',
    owner: spec.annotations[OWNER] ?? '',
    ownerName: spec.annotations[OWNER_NAME] ?? '',
    // A job without a schedule or parents is listed with a schedule that has no repetitions left.
    ...(spec.parents.length > 0
      ? { parents: spec.parents }
      : { schedule: withZ(spec.schedule ?? 'R0//P1D'), ...zone }),
    ...(spec.missed === 'skip' ? { epsilon: `PT${spec.startDeadline}S` } : {}),
    retries: spec.retries,
    maxCompletionTime: Math.ceil(spec.timeLimit ?? 0),
    cpus: spec.cpus,
    mem: spec.mem,
    disk: spec.disk,
    disabled: spec.paused,
    concurrent: spec.overlap === 'allow',
    highPriority: spec.priority > NORMAL_PRIORITY,
    softError: spec.startChildrenOnFailure,
    async: false,
    dataProcessingJobType: false,
    executor: '',
    executorFlags: '',
    taskInfoData: '',
    runAsUser: spec.user ?? '',
    ...(spec.role === '*' ? {} : { role: spec.role }),
    uris: spec.uris.map(({ uri }) => uri),
    fetch: spec.uris.map(({ path, ...one }) => ({ ...one, output_file: path })),
    environmentVariables: Object.entries(spec.env).map(([name, value]) => ({ name, value })),
    constraints: spec.constraints.map(({ field, operator, value = '' }) => [
      field,
      operator === 'IS' ? 'EQUALS' : operator,
      value,
    ]),
    ...(spec.image === undefined ? {} : { container: chronosContainer(spec, spec.image) }),
  };
}

/** Converts Java's `GMT+2` or `GMT-08:00` to an `Etc/GMT` zone, whose sign is reversed. Only whole hours have one. */
function offsetZone(written: string): string | undefined {
  const [, sign, hours] = /^GMT([+-])(\d\d?)(?::?00)?$/.exec(written) ?? [];
  if (hours === undefined) return undefined;
  return Number(hours) === 0 ? 'UTC' : `Etc/GMT${sign === '+' ? '-' : '+'}${Number(hours)}`;
}
