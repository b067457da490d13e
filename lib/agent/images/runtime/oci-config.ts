import fs from 'node:fs';
import type { ValidatedContainer } from '../../../protocol/wire/index.js';
import type { BindMount, SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Rlimit } from '../../common/platform/rlimits.js';
import { cdiMounts, withCdiDevices, withCdiHooks } from '../cdi/oci-edits.js';
import type { CdiEdits } from '../cdi/specs.js';
import type { Capabilities } from './capabilities.js';
import { deviceOf, hostDevices } from './devices.js';
import type { OciHook } from './hooks.js';
import { seccompProfile } from './seccomp.js';

/** The `process` object of the OCI runtime specification's `config.json`. */

export interface OciProcess {
  readonly args: readonly string[];
  readonly env: readonly string[];
  readonly cwd: string;
  readonly user: { readonly uid: number; readonly gid: number; readonly additionalGids: readonly number[] };
  readonly capabilities: Readonly<Record<string, readonly string[]>>;
  readonly noNewPrivileges: boolean;
}

export interface OciInput {
  readonly spec: ValidatedContainer;
  readonly process: OciProcess & { readonly terminal?: boolean };
  readonly capabilities: Capabilities;
  /** Whether the container is kept from making set-user-id and set-group-id files. */
  readonly refusesSetId: boolean;
  readonly hostname: string;
  /** The bind mounts. No task may be able to replace their sources. */
  readonly binds: readonly (BindMount & { readonly noExec?: boolean })[];
  /** The `createRuntime` hooks, which run on the host before any code of the container. */
  readonly hooks: readonly OciHook[];
  /** The path of each existing namespace to join, by its OCI type, such as `network`. */
  readonly joined: Readonly<Partial<Record<string, string>>>;
  readonly devices: readonly string[];
  readonly cdi: CdiEdits;
  readonly cgroupsPath: string;
  readonly oomScoreAdj?: number | undefined;
}

const SAFE = ['nosuid', 'noexec', 'nodev'];
/** The paths that are hidden from a container, because they expose or change the host despite the namespaces. */
const MASKED =
  `/proc/acpi /proc/asound /proc/kcore /proc/keys /proc/latency_stats /proc/sched_debug /proc/scsi
  /proc/timer_list /proc/timer_stats /sys/firmware /sys/devices/virtual/powercap`.split(/\s+/);
const READ_ONLY = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

export function ociProcess(
  command: Pick<OciProcess, 'args' | 'env' | 'cwd'>,
  { uid = 0, gid = 0, groups = [], limited, imageOnly }: SpawnOrder,
  capabilities: Capabilities,
  noNewPrivileges: boolean,
): OciProcess {
  const effective = capabilities.effective.map((name) => `CAP_${name}`);
  const bounding = capabilities.bounding.map((name) => `CAP_${name}`);
  // Only ambient capabilities survive the exec of a user other than root.
  const ambient = uid === 0 ? [] : effective;
  return {
    ...command,
    // Drop the extra groups if the caller is not allowed to become root (`limited` without `imageOnly`). runc looks
    // them up in the container's /etc/group, where a group named `1` may have gid 0.
    user: { uid, gid, additionalGids: limited === true && imageOnly !== true ? [] : groups },
    capabilities: { bounding, effective, permitted: effective, inheritable: ambient, ambient },
    noNewPrivileges,
  };
}

/**
 * Serializes the process with its rlimits. They are written by hand, since one may be too large for a JavaScript
 * number.
 */
export function processJson(process: object, rlimits: readonly Rlimit[] = []): string {
  const unlimited = 2n ** 64n - 1n;
  const entries = rlimits.map(
    ({ name, soft, hard }) =>
      `{"type":"RLIMIT_${name}","soft":${BigInt(soft ?? unlimited)},"hard":${BigInt(hard ?? unlimited)}}`,
  );
  return `${JSON.stringify(process).slice(0, -1)},"rlimits":[${entries.join()}]}`;
}

export function ociConfig(input: OciInput, rlimits: readonly Rlimit[] | undefined): string {
  const { spec, hostname, joined, cgroupsPath, capabilities } = input;
  const files = spec.privileged ? hostDevices() : input.devices;
  const devices = withCdiDevices(files.flatMap(deviceOf), input.cdi, input.process.user);
  const rules = devices.flatMap(({ type, major, minor, access = 'rw' }) =>
    access === '' ? [] : { allow: true, type, major, minor, access },
  );
  const rest = JSON.stringify({
    ociVersion: '1.0.2',
    root: { path: 'rootfs', readonly: spec.readOnlyRoot },
    hooks: withCdiHooks({ createRuntime: input.hooks }, input.cdi),
    ...(joined['uts'] === undefined ? { hostname } : {}),
    mounts: [...mountsOf(input), ...cdiMounts(input.cdi, input.binds)],
    linux: {
      namespaces: namespacesOf(input),
      cgroupsPath,
      sysctl: {
        ...(spec.network.kind === 'none' && openToUsers()),
        ...Object.fromEntries(spec.sysctls.map(({ name, value }) => [name, value])),
      },
      devices: devices.map(({ access: _access, ...device }) => device),
      resources: { devices: [{ allow: spec.privileged, access: 'rwm' }, ...(spec.privileged ? [] : rules)] },
      ...(spec.privileged ? {} : { maskedPaths: MASKED, readonlyPaths: READ_ONLY }),
      ...(spec.privileged || spec.unconfined
        ? {}
        : { seccomp: seccompProfile(capabilities.bounding, input.refusesSetId) }),
    },
  });
  return `{"process":${processJson({ ...input.process, oomScoreAdj: input.oomScoreAdj }, rlimits)},${rest.slice(1)}`;
}

/** Returns the sysctls that let any user listen on a low port and ping, as in a CNI network. */
function openToUsers(): Record<string, string> {
  // Set the ping range only if the agent's user namespace maps all groups, or the kernel would refuse it.
  const map = '/proc/self/gid_map';
  const hasAllGroups = !fs.existsSync(map) || fs.readFileSync(map, 'utf8').includes('4294967295');
  return {
    'net.ipv4.ip_unprivileged_port_start': '0',
    ...(hasAllGroups && { 'net.ipv4.ping_group_range': '0 2147483647' }),
  };
}

function namespacesOf({ spec, joined }: OciInput): object[] {
  const own = {
    mount: true,
    uts: true,
    cgroup: true,
    pid: !spec.hostPid,
    ipc: !spec.hostIpc,
    network: spec.network.kind !== 'host',
  };
  return Object.entries(own)
    .filter(([type, isOwn]) => isOwn || joined[type] !== undefined)
    .map(([type]) => ({ type, path: joined[type] }));
}

function mountsOf({ spec, binds }: OciInput): object[] {
  const mount = (destination: string, type: string, options: readonly string[], source = type): object => ({
    destination,
    type,
    source,
    options,
  });
  const system = [...SAFE, spec.privileged ? 'rw' : 'ro'];
  return [
    mount('/proc', 'proc', SAFE),
    mount('/dev', 'tmpfs', ['nosuid', 'mode=755', 'size=64m']),
    mount('/dev/pts', 'devpts', ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5']),
    spec.hostIpc
      ? mount('/dev/shm', 'bind', ['rbind', ...SAFE], '/dev/shm')
      : mount('/dev/shm', 'tmpfs', [...SAFE, 'mode=1777', `size=${spec.shmMb}m`]),
    mount('/dev/mqueue', 'mqueue', SAFE),
    mount('/sys', 'sysfs', system),
    mount('/sys/fs/cgroup', 'cgroup', system),
    // A read-only mount is not recursive, since the mounts below it would stay writable.
    ...binds.map(({ source, target, readOnly, noExec = false }) =>
      mount(
        target,
        'bind',
        [...(readOnly ? ['bind', 'ro'] : ['rbind']), 'rprivate', ...(noExec ? SAFE : ['nosuid', 'nodev'])],
        source,
      ),
    ),
  ];
}
