import path from 'node:path';
import type { SpawnOrder } from '../../holder/port.js';

const QUOTA_FILES = new Set(['cpu.cfs_quota_us', 'cpu.max']);

/** It drains the runtime's message, and leaves a quota that the agent has set meanwhile for a grown executor. */
const SET_QUOTA = `
while read -r _; do :; done
read -r now < "$1" || exit
case $now in -1 | max*) echo "$2" > "$1" ;; esac`;

export interface OciHook {
  readonly path: string;
  readonly args: readonly string[];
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
    hooks.push({ path: '/bin/sh', args: ['sh', '-c', SET_QUOTA, 'sh', path.join(cgroup.path, file), value] });
    return { ...cgroup, settings: cgroup.settings.filter((one) => one !== quota) };
  });
  return { order: cgroups === undefined ? order : { ...order, cgroups }, hooks };
}
