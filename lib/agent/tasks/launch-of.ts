import { LONGEST_GRACE_MS, type ExecutorId, type TaskId } from '../../base/primitives/index.js';
import {
  UPLOAD_DIRECTORY,
  decodeTaskSpec,
  findAuthorizedLaunch,
  hasImage,
  hasUpload,
  isSecretVolume,
  mesosCodecs,
  toMilliseconds,
  readTaskLaunch,
  readTaskWork,
  restartPolicyOf,
  splitPodTask,
  type WireMasterMessage,
  type VolumeUse,
  type api,
  type mesos,
} from '../../protocol/wire/index.js';
import { SANDBOX, isSamePath } from '../common/names.js';
import type { LaunchOrder } from '../common/link.js';
import {
  runOf,
  type AttachedVolume,
  type CommandToRun,
  type ExecutorToRun,
  type ResourceAmounts,
  type TaskToRun,
  type Unrunnable,
} from '../common/types.js';
import { withBalancerMark } from './lb-package.js';
import { largeInputs } from './work/inputs.js';

type WireLaunch = Extract<WireMasterMessage, { kind: 'launch' }> & Pick<TaskToRun, 'authorized'>;

/** Mesos's default from SIGTERM to SIGKILL (`KillPolicy` of mesos.proto). */
const KILL_GRACE_MS = 3000;

const PAUSE: CommandToRun = { shell: true, value: 'exec sleep 2147483647', arguments: [], environment: {} };

/**
 * Converts a launch message to the agent's order. A feature that this release lacks makes the command unrunnable
 * instead of being ignored.
 */
export function launchOf(given: WireLaunch): LaunchOrder {
  const spec = mesosCodecs.taskInfo.encode(given.task);
  const message = withoutTrailer(given, spec);
  const { task: info, framework, revision } = message;
  if (info.executor === undefined || framework === null)
    return { kind: 'launch', task: commandTaskOf(message), revision };
  const executor = executorOf(message, info.executor, framework);
  if (info.executor.type === 'DEFAULT') return podLaunchOf(message, executor);
  const task = taskOf(message);
  const run = runOf(executor);
  const taskInfo = (message === given ? spec : mesosCodecs.taskInfo.encode(info)).toString('base64');
  return { kind: 'launch', task: { ...task, executor: { run, taskInfo } }, executor, revision };
}

/** Moves the authorization that the masters appended to the TaskInfo into `authorized`, so executors get the original. */
function withoutTrailer(message: WireLaunch, spec: Uint8Array): WireLaunch {
  const authorized = findAuthorizedLaunch(spec);
  return authorized === null ? message : { ...message, task: decodeTaskSpec(spec)!, authorized };
}

export function clampGrace(graceMs: number): number {
  return Math.min(Math.max(0, graceMs), LONGEST_GRACE_MS);
}

function commandTaskOf(message: WireLaunch): TaskToRun {
  const { data: _, ...kept } = message.task;
  const launch = readTaskLaunch(message.frameworkId, kept);
  const checked = (kept.check ?? kept.health_check ?? launch.unrouted_ports) !== undefined;
  const restartPolicy = restartPolicyOf(launch);
  const work = readTaskWork(message.authorized, kept);
  // The paths of inputs and outputs are relative to the sandbox, so an image's WORKDIR does not count.
  const workingDir =
    launch.working_dir ?? uploadDir(kept) ?? (work && hasImage(kept.container) ? SANDBOX : undefined);
  return withBalancerMark({
    ...taskOf(message, launch.shared_volumes),
    info: mesosCodecs.taskInfo.encode(kept).toString('base64'),
    ...(checked ? { checked } : {}),
    ...(restartPolicy && { restartPolicy }),
    ...(workingDir !== undefined && { workingDir }),
    ...(work && {
      work: {
        hasInputs: Object.keys(work.inputs).length > 0,
        outputs: work.outputs,
        largeInputs: largeInputs(work),
      },
    }),
    ...(launch.barrier && { held: true }),
  });
}

function uploadDir({ command, container }: mesos.TaskInfo): string | undefined {
  if (!hasUpload(command)) return undefined;
  return hasImage(container) ? `${SANDBOX}/${UPLOAD_DIRECTORY}` : UPLOAD_DIRECTORY;
}

/** Builds the launch of a pod's task. The executor's process runs as the agent's user, so that no task can change its sandbox. */
function podLaunchOf(message: WireLaunch, given: ExecutorToRun): LaunchOrder {
  const { frameworkUser: _, authorized: __, ...executor } = given;
  const { task, shared } = splitPodTask(message.task);
  const { shared_volumes: ofExecutor } = readTaskLaunch(message.frameworkId, message.task.executor);
  const volumes = shared.map(({ source, container_path: containerPath, mode }) => {
    const path = source?.sandbox_path?.path ?? '';
    const readOnly = mode === 'RO' || ofExecutor.some((one) => one.read_only && isSamePath(one.path, path));
    return { path, containerPath, readOnly, inImage: hasImage(task.container) };
  });
  const missing = findMissingVolume(ofExecutor, message.executorVolumes);
  return {
    kind: 'launch',
    task: {
      ...commandTaskOf({ ...message, task }),
      ...(missing && { command: missing }),
      pod: { run: runOf(executor), group: message.group, volumes },
    },
    executor: { ...executor, command: PAUSE, builtin: true },
    revision: message.revision,
  };
}

function taskOf(message: WireLaunch, shared: readonly api.TaskLaunchSharedVolume[] = []): TaskToRun {
  const { task: info, framework } = message;
  const grace = info.kill_policy?.grace_period;
  return {
    ...frameworkPart(message),
    taskId: info.task_id.value as TaskId,
    name: info.name,
    command: findMissingVolume(shared, message.volumes) ?? commandOf(info, 'task'),
    resources: amountsOf(info.resources ?? []),
    killGraceMs: grace === undefined ? KILL_GRACE_MS : clampGrace(toMilliseconds(grace)),
    ...(message.volumes.length === 0
      ? {}
      : { volumes: attachedVolumes(message.volumes, info.resources, shared) }),
    launchRevision: message.revision,
    reportsStarting: message.reportStarting,
    reportsKilling: framework?.capabilities?.some(({ type }) => type === 'TASK_KILLING_STATE') ?? false,
  };
}

/** Refuses a launch whose shared volume is missing. The task would otherwise mount an empty directory of the sandbox. */
function findMissingVolume(
  shared: readonly api.TaskLaunchSharedVolume[],
  uses: readonly VolumeUse[],
): Unrunnable | undefined {
  const missing = shared.find(({ id }) => !uses.some(({ volume }) => volume.id === id));
  return missing && { problem: `the shared volume ${missing.id} no longer exists` };
}

function executorOf(
  message: WireLaunch,
  info: mesos.ExecutorInfo,
  framework: mesos.FrameworkInfo,
): ExecutorToRun {
  const id = { value: message.frameworkId };
  const grace = info.shutdown_grace_period;
  const { shared_volumes: shared } = readTaskLaunch(message.frameworkId, info);
  return {
    ...frameworkPart(message),
    executorId: info.executor_id.value as ExecutorId,
    revision: message.executorRevision,
    ...(message.executorVolumes.length === 0
      ? {}
      : { volumes: attachedVolumes(message.executorVolumes, info.resources, shared) }),
    command: commandOf(info, 'executor'),
    ...(grace === undefined ? {} : { shutdownGraceMs: clampGrace(toMilliseconds(grace)) }),
    executorInfo: mesosCodecs.executorInfo.encode({ ...info, framework_id: id }).toString('base64'),
    frameworkInfo: mesosCodecs.frameworkInfo.encode({ ...framework, id }).toString('base64'),
  };
}

/**
 * Adds sharing and size limits to a launch's volumes. A read-only volume that is not among the resources counts as
 * shared: it belongs to another task, and a job reads it meanwhile.
 */
function attachedVolumes(
  uses: readonly VolumeUse[],
  resources: readonly mesos.Resource[] = [],
  shared: readonly api.TaskLaunchSharedVolume[] = [],
): AttachedVolume[] {
  return uses.map((use): AttachedVolume => {
    const sharing = shared.find(({ id }) => id === use.volume.id);
    if (sharing !== undefined) {
      const { lock, limit_mb: limitMb } = sharing;
      const limit = !use.readOnly && limitMb !== undefined && { limitMb };
      return { ...use, shared: true, keepsOwner: true, ...(lock !== undefined && { lock }), ...limit };
    }
    const held = resources.find(({ disk }) => disk?.persistence?.id === use.volume.id);
    const isShared = held === undefined ? use.readOnly : held.shared !== undefined;
    // A MOUNT disk is a whole file system, so it needs no limit.
    const limitMb = use.readOnly || held?.disk?.source?.type === 'MOUNT' ? undefined : held?.scalar?.value;
    return { ...use, ...(isShared && { shared: true }), ...(limitMb !== undefined && { limitMb }) };
  });
}

function frameworkPart({
  frameworkId,
  frameworkUser,
  framework,
  authorized,
  role,
}: WireLaunch): Pick<
  TaskToRun,
  'frameworkId' | 'frameworkUser' | 'authorized' | 'checkpoint' | 'role' | 'launchedBy'
> {
  const checkpoint = framework?.checkpoint ?? false;
  return {
    frameworkId,
    checkpoint,
    ...(frameworkUser === '' ? {} : { frameworkUser }),
    ...(authorized && { authorized }),
    ...(role === '' ? {} : { role }),
    ...(framework && { launchedBy: { framework: framework.name, owner: framework.principal ?? '' } }),
  };
}

export function commandOf(
  { command, container }: Pick<mesos.TaskInfo, 'command' | 'container'>,
  owner: 'task' | 'executor',
): CommandToRun | Unrunnable {
  const inImage = hasImage(container);
  const refusal =
    container === undefined || inImage ? undefined : unsupported(unsupportedOfContainer(container));
  if (refusal !== undefined) return refusal;
  if (command === undefined) return { problem: `the ${owner} has no command` };
  const variables = command.environment?.variables ?? [];
  const odd = variables.find(({ type, value }) => type !== 'SECRET' && value === undefined);
  if (odd !== undefined) return { problem: `environment variable ${odd.name} has no value` };
  const uris = command.uris ?? [];
  return {
    shell: command.shell ?? true,
    value: command.value ?? '',
    arguments: command.arguments ?? [],
    // A secret's variable stays empty until the start, since this record is written to the agent's log.
    environment: Object.fromEntries(variables.map(({ name, value }) => [name, value ?? ''])),
    ...(command.user === undefined ? {} : { user: command.user }),
    ...(uris.length === 0 ? {} : { uris }),
    ...(inImage ? { inImage } : {}),
  };
}

function unsupported(part: string | undefined): Unrunnable | undefined {
  return part === undefined ? undefined : { problem: `this release does not support ${part}` };
}

/**
 * Returns the first unsupported field of a container without an image. An empty MESOS container, which Spark gives to
 * every task, runs as a plain process.
 */
function unsupportedOfContainer(container: mesos.ContainerInfo): string | undefined {
  if (!(container.volumes ?? []).every(isSecretVolume)) return 'container.volumes';
  for (const field of ['hostname', 'linux_info', 'tty_info'] as const) {
    if (Object.keys(container[field] ?? {}).length > 0) return `container.${field}`;
  }
  return undefined;
}

function amountsOf(resources: readonly mesos.Resource[]): ResourceAmounts {
  const sum = (name: string): number =>
    resources.reduce((total, one) => total + (one.name === name ? (one.scalar?.value ?? 0) : 0), 0);
  return { cpus: sum('cpus'), memMb: sum('mem'), diskMb: sum('disk') };
}
