// Builds the Mesos messages of a scheduler's framework and of its attempts.
import { NO_FAILOVER_TIMEOUT_MS, TepuiError } from '../../../base/primitives/index.js';
import { taskInfos, type ImageTaskSpec, type TaskSpec } from '../../../client/index.js';
import { teamOf } from '../../../cluster/master/index.js';
import { historyStart, type StateMachine } from '../../../consensus/state/index.js';
import { NOBODY, type Access } from '../../../protocol/auth/index.js';
import {
  emptyLaunch,
  toNanoseconds,
  withTaskLaunch,
  type api,
  type mesos,
} from '../../../protocol/wire/index.js';
import { fileFault } from '../../store/index.js';
import { hexDigest, readNote, type SchedulerHead, type TaskRecord } from '../records.js';
import { checkAgainstSettings } from '../spec.js';
import type { SchedulerPorts } from './ports.js';
import type { TagAnswer } from './tag-lookup.js';

/** The bytes reserved in a TaskInfo for what only an attempt has: its agent, reservations, ports, uid and digest. */
const ATTEMPT_BYTES = 1_024;

export function frameworkInfo(
  { name, principal, settings }: SchedulerHead,
  user: string,
): mesos.FrameworkInfo {
  const capabilities = [
    ...(['MULTI_ROLE', 'PARTITION_AWARE', 'TASK_KILLING_STATE'] as const),
    ...(settings.gpus ? (['GPU_RESOURCES'] as const) : []),
    ...(settings.region_aware ? (['REGION_AWARE'] as const) : []),
  ];
  const labels = Object.entries(settings.labels).map(([key, value]) => ({ key, value }));
  return {
    name,
    user,
    roles: settings.roles,
    failover_timeout: NO_FAILOVER_TIMEOUT_MS / 1000,
    checkpoint: true,
    capabilities: capabilities.map((type) => ({ type })),
    ...(principal !== '' && { principal }),
    ...(settings.webui_url !== '' && { webui_url: settings.webui_url }),
    ...(labels.length > 0 && { labels: { labels } }),
  };
}

/**
 * Returns the Mesos task id of a task's next attempt. The task's own id is sanitized if needed, since Mesos allows few
 * characters and 255 bytes. A task may run again after it is forgotten or the state is restored, so the id includes the
 * revision of the scheduler's latest such event.
 */
export function attemptId(
  state: StateMachine,
  head: SchedulerHead,
  { spec: { id }, attempts }: TaskRecord,
): string {
  const isPlain = /^\w[\w.@:+=,-]{0,199}$/.test(id);
  const stem = isPlain ? id : `${id.replaceAll(/[^\w.]+/g, '_').slice(0, 160)}~${hexDigest(id, 16)}`;
  const restored = head.czxid < historyStart(state) ? historyStart(state) : 0;
  const generation = Math.max(readNote(state, head.id, 'forgotten')?.version ?? 0, restored);
  return `${stem}${generation === 0 ? '' : `~${generation.toString(36)}`}.${attempts + 1}`;
}

/** A task with its submitter's present rights. */
export interface AuthorizedTask {
  readonly record: TaskRecord;
  readonly access: Access;
  readonly roles: readonly string[];
}

export function withRights(
  { master }: SchedulerPorts,
  head: SchedulerHead,
  record: TaskRecord,
): AuthorizedTask {
  const access = master.authority.accessOfStored(record.origin, 'task.launch', `scheduler ${head.name}`);
  return { record, access, roles: record.spec.role === '' ? head.settings.roles : [record.spec.role] };
}

export interface PlannedAttempt extends AuthorizedTask {
  readonly taskId: string;
  readonly ports: readonly number[];
  readonly build: TagAnswer;
}

/** Returns the TaskInfo of each attempt, with its share of the offer. */
export function attemptInfos(offer: mesos.Offer, attempts: readonly PlannedAttempt[]): mesos.TaskInfo[] {
  return taskInfos(offer, attempts.map(taskSpecOf)).map((info, i) => {
    const { record, access, build } = attempts[i]!;
    const { timeout_ms: timeoutMs, kill_grace_ms: graceMs, inputs, outputs } = record.spec;
    const limited = {
      ...info,
      // The task's own agent may have a login that the others lack. It must not take an old build from its cache.
      ...(build.kind === 'refused' && {
        container: { ...info.container!, docker: { ...info.container!.docker!, force_pull_image: true } },
      }),
      ...(timeoutMs > 0 && { max_completion_time: toNanoseconds(timeoutMs) }),
      ...(graceMs !== undefined && { kill_policy: { grace_period: toNanoseconds(graceMs) } }),
    };
    return withTaskLaunch(limited, {
      ...emptyLaunch(),
      work: { inputs, outputs, team: teamOf(access) ?? '' },
    });
  });
}

function taskSpecOf(attempt: PlannedAttempt): TaskSpec | ImageTaskSpec {
  const { record, taskId, ports, build } = attempt;
  const { spec } = record;
  const {
    shell,
    arguments: argv,
    image,
    container_ports: containerPorts,
    cpus,
    env,
    secrets,
    scalars,
    volumes,
  } = spec;
  return {
    id: taskId,
    name: spec.name || (Buffer.byteLength(spec.id) <= 255 ? spec.id : taskId),
    cpus,
    memMb: spec.mem_mb,
    env,
    secrets,
    scalars,
    ports,
    volumes,
    command: shell || (argv.length > 0 ? argv : undefined),
    image: build.kind === 'digest' ? `${image}@${build.digest}` : image || undefined,
    user: spec.user || (image === '' ? defaultUser(attempt) : userInImage(attempt)),
    containerPorts: containerPorts.length > 0 ? containerPorts : undefined,
  } as TaskSpec | ImageTaskSpec;
}

function defaultUser({ record: { origin }, access, roles }: AuthorizedTask): string {
  const { user, process_user: own } = origin;
  return user || (own !== '' && access.allows('task.launch', { role: roles, user: own }) ? own : NOBODY);
}

/** Returns undefined, for the image's own user, if the submitter may run as root in an image, and otherwise `nobody`. */
function userInImage({ access, roles }: AuthorizedTask): string | undefined {
  const target = { role: roles, user: '', privileged: false, imageOnly: true, inImage: true };
  return access.allows('task.launch', target) ? undefined : NOBODY;
}

/** Throws unless each input file of the task is stored, and the submitter has permission to give it to a task. */
export function checkInputs(state: StateMachine, { record, access }: AuthorizedTask): void {
  for (const [path, file] of Object.entries<api.FileReference>(record.spec.inputs)) {
    const fault = fileFault(state, access, file);
    if (fault !== null) throw new TepuiError(fault.code, `the input ${path}: ${fault.message}`);
  }
}

/**
 * Validates a task's launch against the settings, its submitter's rights and the size limit, and throws if it would be
 * refused on every agent.
 */
export function checkLaunchable(ports: SchedulerPorts, head: SchedulerHead, record: TaskRecord): void {
  const state = ports.replica.stateMachine;
  const { spec } = record;
  checkAgainstSettings(spec, head.settings);
  const task = withRights(ports, head, { ...record, spec: { ...spec, volumes: [] } });
  checkInputs(state, task);
  const anyAgent = { id: { value: '' }, framework_id: { value: '' }, agent_id: { value: '' }, hostname: '' };
  const hostPorts = spec.ports.map((_, i) => 30_000 + i);
  const [info] = attemptInfos(anyAgent, [
    { ...task, taskId: attemptId(state, head, record), ports: hostPorts, build: { kind: 'unknown' } },
  ]);
  const launch = ports.master.hosted.check(task.access, head.framework_id, task.roles, info!);
  const limit = state.limits.specBytes - ATTEMPT_BYTES;
  if (launch.spec.length > limit) {
    const message = `its launch would have ${launch.spec.length} bytes; the limit is ${limit}, so pass the data in a file`;
    throw new TepuiError('TOO_LARGE', message);
  }
}
