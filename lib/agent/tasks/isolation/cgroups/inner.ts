// A container with an image runs in a cgroup below the one that enforces its limits, and sees only that inner cgroup.
// Node, the JVM and Go size their heaps and thread pools from it, so it has a copy of the limits.
import path from 'node:path';
import { readControl, writeControl, type Cgroup } from '../../../common/platform/cgroup-files.js';

/** The child cgroup that holds an image's runtime with version 2, so that the runtime can add cgroups beside it. */
export const LEAF = 'leaf';

/** The control files that are not copied to the inner cgroup. Older JVMs would take a small CPU weight for a limit. */
const WEIGHTS = new Set(['cpu.shares', 'cpu.weight']);

/** Returns the name of the child cgroup that runc creates. */
export function runtimeCgroup(containerId: string): string {
  return `oci-${containerId}`;
}

/** Returns the paths of the two possible inner cgroups: the OCI runtime's and `LEAF`. Either may be missing. */
export function innerCgroups(cgroup: string, containerId: string): string[] {
  return [runtimeCgroup(containerId), LEAF].map((name) => path.join(cgroup, name));
}

export function copiedSettings(settings: Cgroup['settings']): Cgroup['settings'] {
  return settings.filter(([file]) => !WEIGHTS.has(file));
}

export function writeCopies(inner: readonly string[], settings: Cgroup['settings']): void {
  for (const cgroup of inner)
    for (const [file, value] of copiedSettings(settings))
      if (readControl(cgroup, file) !== undefined) writeControl(cgroup, file, value);
}
