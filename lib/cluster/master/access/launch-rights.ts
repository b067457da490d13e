// Derives the rights that a Mesos TaskInfo or ExecutorInfo needs, such as its user and access to the host. These rules
// must match how agents start the process.
import {
  addsCapabilities,
  hasImage,
  isHostFileUri,
  type AuthorizedLaunch,
  type mesos,
} from '../../../protocol/wire/index.js';

/** The fields of a TaskInfo or ExecutorInfo that determine the rights it needs. */
export interface ProcessInfo {
  readonly command?: mesos.CommandInfo;
  readonly container?: mesos.ContainerInfo;
  readonly executor?: ProcessInfo;
}

export type ProcessRights = Pick<AuthorizedLaunch, 'user' | 'uidOwner' | 'privileged' | 'imageOnly'>;

export function rightsOf(process: ProcessInfo, frameworkUser: string): ProcessRights {
  return { user: userOf(process, frameworkUser), privileged: isPrivileged(process) };
}

/**
 * Returns whether the process runs in an image, is unprivileged and fetches no file from the host. Only then can a
 * policy's `rootInImages` allow its launch.
 */
export function staysInImage(process: ProcessInfo): boolean {
  const { command, container } = startedProcess(process);
  const readsHost = (command?.uris ?? []).some(({ value }) => isHostFileUri(value));
  return hasImage(container) && !isPrivileged(process) && !readsHost;
}

export function runsInImage(process: ProcessInfo): boolean {
  return hasImage(startedProcess(process).container);
}

/** Returns the process that the agent actually starts. For a task with a custom executor, that is the executor. */
function startedProcess(process: ProcessInfo): ProcessInfo {
  return process.command === undefined ? (process.executor ?? process) : process;
}

/** Returns the Unix user that the process runs as, or '' if the agent or the image chooses the user. */
function userOf(process: ProcessInfo, frameworkUser: string): string {
  const { command, container } = startedProcess(process);
  return command?.user ?? (hasImage(container) ? '' : frameworkUser);
}

function isPrivileged({ container, executor }: ProcessInfo): boolean {
  return (
    (container !== undefined && reachesHost(container)) || (executor !== undefined && isPrivileged(executor))
  );
}

function reachesHost({ docker, linux_info: linux = {}, volumes = [] }: mesos.ContainerInfo): boolean {
  const capabilities = [linux.effective_capabilities, linux.capability_info, linux.bounding_capabilities];
  return (
    docker?.privileged === true ||
    addsCapabilities(docker?.parameters) ||
    linux.seccomp?.unconfined === true ||
    linux.share_pid_namespace === true ||
    linux.ipc_mode === 'SHARE_PARENT' ||
    capabilities.some((set) => (set?.capabilities?.length ?? 0) > 0) ||
    volumes.some(
      ({ host_path, source }) => host_path?.startsWith('/') === true || source?.type === 'HOST_PATH',
    )
  );
}
