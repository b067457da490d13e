// Between Chronos's JSON and job specs.
import path from 'node:path';
import { TepuiError } from '../../base/index.js';
import { isRecord } from '../../documents/index.js';
import type { JobInput, JobSpec } from '../index.js';
import { durationOf } from '../schedules/iso-schedule.js';
import { scheduleFault } from '../schedules/schedule.js';
import { normalizeTimeZone, timeZoneFault } from '../schedules/time-zones.js';
import { OWNER, OWNER_NAME } from './environment.js';
import { parseChronosJob, type ChronosContainer, type ChronosJob } from './schema.js';

/** Chronos's defaults. */
const DEFAULTS = { cpus: 0.1, mem: 128, disk: 256, retryDelay: 60 };
const NORMAL_PRIORITY = 50;
const HIGH_PRIORITY = 75;

/** Java's abbreviations, which Chronos accepts. */
const JAVA_ZONES: ReadonlyMap<string, string> = new Map([
  ['PST', 'America/Los_Angeles'],
  ['MST', 'Etc/GMT+7'],
  ['CST', 'America/Chicago'],
  ['EST', 'Etc/GMT+5'],
  ['IST', 'Asia/Kolkata'],
  ['JST', 'Asia/Tokyo'],
]);

/** A document in Tepui's own format says `kind: job`, and one of Marathon has an `id`. */
export function isChronosJob(json: unknown): boolean {
  return isRecord(json) && !('kind' in json) && !('id' in json) && ('schedule' in json || 'parents' in json);
}

/** Throws INVALID_ARGUMENT, which names the field. */
export function fromChronos(json: unknown): JobInput {
  const job = parseChronosJob(json);
  return {
    kind: 'job',
    name: job.name,
    ...(job.description === '' ? {} : { description: job.description }),
    annotations: { [OWNER]: job.owner, ...(job.ownerName === '' ? {} : { [OWNER_NAME]: job.ownerName }) },
    ...triggerOf(job),
    ...commandOf(job),
    ...(job.container === undefined ? {} : containerOf(job.container)),
    ...(job.runAsUser === '' ? {} : { user: job.runAsUser }),
    ...(job.role === '' ? {} : { role: job.role }),
    ...(job.maxCompletionTime === 0 ? {} : { timeLimit: job.maxCompletionTime }),
    paused: job.disabled,
    overlap: job.concurrent ? 'allow' : 'skip',
    priority: job.highPriority ? HIGH_PRIORITY : NORMAL_PRIORITY,
    retries: job.retries,
    retryDelay: DEFAULTS.retryDelay,
    cpus: job.cpus || DEFAULTS.cpus,
    mem: job.mem || DEFAULTS.mem,
    disk: job.disk || DEFAULTS.disk,
    env: Object.fromEntries(job.environmentVariables.map(({ name, value }) => [name, value])),
    uris: urisOf(job),
    constraints: job.constraints.map(([field, operator, value]) => ({
      field,
      operator: operator === 'EQUALS' ? 'IS' : (operator as 'LIKE' | 'UNLIKE'),
      value,
    })),
  };
}

function refuse(field: string, why: string): never {
  throw new TepuiError('INVALID_ARGUMENT', `${field}: ${why}`);
}

function triggerOf({ schedule, scheduleTimeZone, parents, epsilon }: ChronosJob): Partial<JobInput> {
  if ((schedule === '') === (parents.length === 0))
    refuse('schedule', 'a job needs either a schedule or parents');
  if (schedule === '') return { parents: [...new Set(parents)] };
  const timeZone = JAVA_ZONES.get(scheduleTimeZone) ?? normalizeTimeZone(scheduleTimeZone || 'UTC');
  const zoneFault = timeZoneFault(timeZone);
  if (zoneFault !== null) refuse('scheduleTimeZone', zoneFault);
  // Chronos reads the start's digits in the job's time zone, whatever offset follows them.
  const local = scheduleTimeZone === '' ? schedule : schedule.replace(/(T[\d:.]+)(Z|[+-][\d:]+)\//, '$1/');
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

function containerOf(container: ChronosContainer): Partial<JobInput> {
  const named = container.networkInfos[0]?.name ?? container.networkName;
  if (container.network === 'USER' && named === undefined)
    refuse('container.network', 'USER needs networkInfos');
  return {
    image: container.image,
    pull: container.forcePullImage ? 'always' : 'missing',
    network: named ?? container.network.toLowerCase(),
    mounts: container.volumes.map(({ hostPath, containerPath, mode }, i) => {
      if (hostPath === '') refuse(`container.volumes.${i}.hostPath`, 'is required');
      return { source: hostPath, path: containerPath, readOnly: mode === 'RO' };
    }),
  };
}

/** A listing has each file in both `uris` and `fetch`. */
function urisOf({ uris, fetch }: ChronosJob): NonNullable<JobInput['uris']> {
  const plain = uris.filter((uri) => !fetch.some((one) => one.uri === uri));
  return [
    ...fetch.map(({ output_file, ...one }) => ({ ...one, ...(output_file ? { path: output_file } : {}) })),
    ...plain,
  ];
}

/** What Chronos's JSON can say of a spec. */
export function toChronos(spec: JobSpec): Partial<ChronosJob> {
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
    // A job that has no trigger appears as one whose repetitions are used up.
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

function chronosContainer({ network, pull, mounts }: JobSpec, image: string): ChronosContainer {
  const isNamed = network !== 'host' && network !== 'bridge';
  return {
    type: 'DOCKER',
    image,
    network: isNamed ? 'USER' : network.toUpperCase(),
    networkInfos: isNamed ? [{ name: network }] : [],
    volumes: mounts.map(({ source, path, readOnly }) => ({
      hostPath: source,
      containerPath: path,
      mode: readOnly ? 'RO' : 'RW',
    })),
    forcePullImage: pull === 'always',
  };
}
