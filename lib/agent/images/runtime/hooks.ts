// The runtime's `createRuntime` hooks. They run on the host, before any code of the container.
import path from 'node:path';
import { toolPath } from '../../../base/tools/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import { LEAF, copiedSettings, runtimeCgroup } from '../../tasks/isolation/cgroups/inner.js';

const QUOTA_FILES = new Set(['cpu.cfs_quota_us', 'cpu.max']);

/** The script that writes the CPU quota `$2` to the cgroup file `$1`, unless the agent has set a quota there meanwhile. */
const SET_QUOTA = `
while read -r _; do :; done
read -r now < "$1" || exit
case $now in -1 | max*) echo "$2" > "$1" ;; esac`;

/**
 * The script that copies limits into the container's own cgroup. It reads each limit anew, since an executor may have
 * grown. crun creates no cgroup and enables no controller, so the script then uses the leaf cgroup and enables the
 * controller.
 */
const COPY_LIMITS = `
while read -r _; do :; done
child=$1; pids=$2; shift 2
for control; do
  cd "\${control%/*}"; file=\${control##*/}
  if [ -d "$child" ]; then inner=$child; elif [ -d ${LEAF} ]; then inner=${LEAF}; else continue; fi
  [ -e "$inner/$file" ] || echo "+\${file%%.*}" > cgroup.subtree_control
  read -r value < "$file"
  if [ "$file" = pids.max ] && [ -n "$pids" ] && [ "$pids" -lt "$value" ]; then value=$pids; fi
  echo "$value" > "$inner/$file"
done`;

/** The script that lets all users open the container's standard pipes. It reads the container's pid from its input. */
const OPEN_STREAMS = `
pid=$(sed -n 's/.*"pid": *\\([0-9]*\\).*/\\1/p')
for fd in 0 1 2; do [ ! -p "/proc/$pid/fd/$fd" ] || set -- "$@" "/proc/$pid/fd/$fd"; done
[ $# = 0 ] || chmod a+rw "$@"`;

export interface OciHook {
  readonly path: string;
  readonly args: readonly string[];
  readonly env: readonly string[];
}

/**
 * Moves the CPU quota from the order to a `createRuntime` hook, so that it does not slow down the runtime's own work. The
 * hook runs before any code of the container, which does not start if the hook fails.
 */
export function withLateQuota(order: SpawnOrder): { order: SpawnOrder; hooks: OciHook[] } {
  const hooks: OciHook[] = [];
  const cgroups = order.cgroups?.map((cgroup) => {
    const quota = cgroup.settings.find(([file, value]) => QUOTA_FILES.has(file) && /^\d/.test(value));
    if (quota === undefined) return cgroup;
    const [file, value] = quota;
    hooks.push(shellHook(SET_QUOTA, path.join(cgroup.path, file), value));
    return { ...cgroup, settings: cgroup.settings.filter((one) => one !== quota) };
  });
  return { order: cgroups === undefined ? order : { ...order, cgroups }, hooks };
}

/** Returns a hook that copies the limits to the cgroup that the container sees. Put it after `withLateQuota`'s hooks. */
export function visibleLimitsHook(
  { cgroups = [] }: SpawnOrder,
  containerId: string,
  maxPids?: number,
): OciHook {
  const controls = cgroups.flatMap((cgroup) =>
    copiedSettings(cgroup.settings).map(([file]) => path.join(cgroup.path, file)),
  );
  return shellHook(COPY_LIMITS, runtimeCgroup(containerId), String(maxPids ?? ''), ...controls);
}

/** Returns a hook that lets a program open /dev/stdout after dropping root. Other users have no path to those pipes. */
export function openStreamsHook(): OciHook {
  return shellHook(OPEN_STREAMS);
}

function shellHook(script: string, ...words: readonly string[]): OciHook {
  return { path: '/bin/sh', args: ['sh', '-ec', script, 'sh', ...words], env: [`PATH=${toolPath()}`] };
}
