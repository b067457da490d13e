import fs from 'node:fs';
import { COMMON_CAPABILITIES, DEFAULT_CAPABILITIES } from '../../../base/primitives/index.js';
import type { ValidatedContainer } from '../../../protocol/wire/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import type { ContainerSettings } from '../../common/container-settings.js';

/** A container's capability sets. The names have no `CAP_` prefix. */
export interface Capabilities {
  readonly effective: readonly string[];
  readonly bounding: readonly string[];
}

/** All Linux capabilities, in the order of their numbers in linux/capability.h. */
export const CAPABILITIES: readonly string[] =
  `CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID
  SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO
  SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE
  AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF
  CHECKPOINT_RESTORE`.split(/\s+/);

/** Throws if the container asks for more than the agent's configuration allows. */
export function checkPrivileges(
  spec: ValidatedContainer,
  settings: ContainerSettings,
  byAdmin: boolean,
): void {
  if (settings.allowPrivileged) return;
  const asked = {
    'docker.privileged': spec.privileged,
    'linux_info.seccomp.unconfined': spec.unconfined,
    'linux_info.share_pid_namespace': spec.hostPid,
    'linux_info.ipc_mode SHARE_PARENT': spec.hostIpc,
  };
  for (const [field, set] of Object.entries(asked))
    if (set) throw new Error(`${field} needs containers.allowPrivileged in the agent's configuration`);
  for (const name of [...(spec.effectiveCapabilities ?? []), ...(spec.boundingCapabilities ?? [])]) {
    if (byAdmin && COMMON_CAPABILITIES.includes(name)) continue;
    if (!DEFAULT_CAPABILITIES.includes(name) && !settings.allowedCapabilities.includes(name))
      throw new Error(
        `the capability ${name} is not in containers.allowedCapabilities of the agent's configuration`,
      );
  }
}

/** Returns the container's capability sets. Unless the spec names effective ones, only root gets any. */
export function capabilitiesOf(
  spec: ValidatedContainer,
  { uid = 0, imageOnly }: SpawnOrder,
  onHostNetwork: boolean,
): Capabilities {
  const withheld = imageOnly === true ? reachingHost(onHostNetwork) : [];
  const asked = spec.privileged
    ? ownCapabilities()
    : (spec.boundingCapabilities ?? spec.effectiveCapabilities ?? DEFAULT_CAPABILITIES);
  const bounding = asked.filter((name) => !withheld.includes(name));
  return { bounding, effective: spec.effectiveCapabilities ?? (uid === 0 ? bounding : []) };
}

/** Returns the default capabilities that can leave privileged files on the host, or bind the host's ports below 1024. */
function reachingHost(onHostNetwork: boolean): string[] {
  return ['SETFCAP', 'FSETID', ...(onHostNetwork ? ['NET_BIND_SERVICE'] : [])];
}

function ownCapabilities(): string[] {
  const bits = BigInt(`0x${/^CapBnd:\s*(\w+)/m.exec(fs.readFileSync('/proc/self/status', 'utf8'))![1]}`);
  return CAPABILITIES.filter((_, i) => ((bits >> BigInt(i)) & 1n) === 1n);
}
