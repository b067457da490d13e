// Implements options of `docker run`: the init process, sysctls, the stop signal, tmpfs and /dev/shm.
import {
  MEGABYTE,
  ORCHESTRATOR_ID,
  isOptionFault,
  parseSignal,
  type Tmpfs,
} from '../../../base/primitives/index.js';
import { findTool, toolPath } from '../../../base/tools/index.js';
import type { ValidatedContainer } from '../../../protocol/wire/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Container } from '../../tasks/isolation/types.js';

/** The path of the init program in a container. `/dev` is a tmpfs, so the mount point does not change the image's files. */
export const INIT_PATH = '/dev/init';

/**
 * The usable init programs. Each is static, so it runs in any image. tini, which Docker uses, is preferred, because
 * catatonit leaves job control signals blocked.
 */
export const INITS: readonly string[] = ['tini-static', 'docker-init', 'catatonit'];
/** The init programs that can just wait, without a child process. */
const WAITING_INITS: readonly string[] = ['catatonit'];
/** The directories in which Docker's and Podman's packages install their init programs. */
export const INIT_DIRECTORIES: readonly string[] = ['/usr/libexec/docker', '/usr/libexec/podman'];
const SIGTERM = 15;
/** The size of /dev/shm that any container may have, whatever its memory limit. */
const LEAST_SHM_MB = 64;
/**
 * The network sysctls that any caller may set. Others, such as socket buffer sizes, can take kernel memory that no
 * limit counts.
 */
const HARMLESS_NETWORK_SYSCTL =
  /^net\.(?:core\.somaxconn|ipv4\.(?:ip_local_port_range|ip_local_reserved_ports|ip_unprivileged_port_start|ping_group_range|tcp_(?:syncookies|fin_timeout|tw_reuse|keepalive_(?:time|intvl|probes)))|ipv6\.conf\.\w+\.disable_ipv6)$/;

const NO_INIT = "a container with an init process needs catatonit or tini; install one on the agent's host";

export function installedInit(names: readonly string[] = INITS): string | undefined {
  const directories = [...toolPath().split(':'), ...INIT_DIRECTORIES];
  return names.map((name) => findTool(name, directories)).find((one) => one !== undefined);
}

/** Returns the path of an init program, or throws if the host has none. */
export function findInit(isIdle: boolean = false): string {
  const file = installedInit(isIdle ? [...WAITING_INITS, ...INITS] : INITS);
  if (file === undefined) throw new Error(NO_INIT);
  return file;
}

/** Returns the command line that keeps an idle container alive. */
export function idleArgs(): string[] {
  return installedInit(WAITING_INITS) !== undefined ? [INIT_PATH, '-P'] : ['sleep', '2147483647'];
}

export function initObstacle(): string | undefined {
  return installedInit() === undefined ? NO_INIT : undefined;
}

/** Returns whether the container was launched by a caller who must not gain root's rights on the host. */
export function isRestricted({ limited, imageOnly }: SpawnOrder): boolean {
  return limited === true || imageOnly === true;
}

/** Returns whether setuid programs and file capabilities take effect in the container. */
export function gainsPrivileges({ launch }: Container, spec: ValidatedContainer, order: SpawnOrder): boolean {
  return !isRestricted(order) && (launch.new_privileges ?? spec.privileged);
}

/** Throws if a sysctl would reach beyond the container. */
export function checkSysctls(
  spec: ValidatedContainer,
  onHostNetwork: boolean,
  { limited }: SpawnOrder,
): void {
  for (const { name, namespace } of spec.sysctls) {
    if ((namespace === 'network' && onHostNetwork) || (namespace === 'ipc' && spec.hostIpc))
      throw new Error(
        `the sysctl ${name} would change the host, whose ${namespace} namespace the container shares`,
      );
    if (namespace === 'network' && limited === true && !HARMLESS_NETWORK_SYSCTL.test(name))
      throw new Error(
        `the sysctl ${name} needs \`privileged\` in the policy of whoever launches it; docs/reference/containers.md lists those that do not`,
      );
  }
}

/**
 * Returns how the supervisor stops the container, or undefined for SIGTERM to all its processes. As in Docker, only
 * process 1 gets the signal, unless it is a shell, which would not pass it on. Frameworks' shell commands and MESOS
 * containers keep Mesos's rule, by which the whole process tree gets the signal.
 */
export function stopSignalRule(
  { frameworkId }: Container,
  spec: ValidatedContainer,
  ofImage: string | undefined,
  isShell: boolean,
): SpawnOrder['stop'] {
  const parsed = parseSignal(ofImage ?? '');
  const signal = spec.stopSignal ?? (isOptionFault(parsed) ? undefined : parsed);
  if (spec.init) return { signal: signal ?? SIGTERM, all: false };
  if (frameworkId !== ORCHESTRATOR_ID && (isShell || spec.type === 'MESOS'))
    return signal === undefined ? undefined : { signal, all: isShell };
  // `all` is still set because a supervisor of release 0.2.0 does not read `shell`.
  return {
    signal: signal ?? SIGTERM,
    all: isShell || signal === undefined,
    shell: isShell ? 'line' : 'script',
  };
}

/** Returns a tmpfs's mount options. Its size is capped at the memory limit, since its files count towards that limit. */
export function tmpfsMountOptions({ bytes = Infinity, options }: Tmpfs, memoryMb: number): string {
  const size = Math.min(bytes, Math.max(1, Math.ceil(memoryMb)) * MEGABYTE);
  return ['mode=1777', ...options, ...(Number.isSafeInteger(size) ? [`size=${size}`] : [])].join();
}

export function shmMbOf({ shmMb }: ValidatedContainer, memoryMb: number, { limited }: SpawnOrder): number {
  return limited === true ? Math.min(shmMb, Math.max(LEAST_SHM_MB, Math.ceil(memoryMb))) : shmMb;
}
