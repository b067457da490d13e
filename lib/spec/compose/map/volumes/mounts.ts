import { posix } from 'node:path';
import type { KeyPath } from '../../../../documents/index.js';
import type { Mount } from '../../load/index.js';
import type { Frame, Workload } from '../frame.js';

export interface Use {
  readonly mount: Mount;
  readonly at: KeyPath;
  /** The service that lists it. With `volumes_from`, that is another one. */
  readonly owner: Workload;
  readonly target: string;
  readonly readOnly: boolean;
}

/** A service's mounts and those of its `volumes_from`, by target, so that their order in the file changes no spec. */
export function usesOf(frame: Frame, workload: Workload, trail: readonly string[] = []): Use[] {
  const { service, at, key } = workload;
  const inherited = (service.volumes_from ?? []).flatMap((entry, i) => {
    const [name = '', mode] = entry.split(':');
    const other = frame.workloads.get(name);
    if (other === undefined && trail.length === 0)
      frame.error(
        [...at, 'volumes_from', i],
        'can name only a service of this project. Mount a volume with `external: true` instead',
      );
    if (other === undefined || name === key || trail.includes(name)) return [];
    const theirs = usesOf(frame, other, [...trail, key]);
    if (theirs.length === 0 && trail.length === 0)
      frame.error(
        [...at, 'volumes_from', i],
        `${name} lists no volumes, and those that only its image declares are not shared. Add their paths to its \`volumes\``,
      );
    return theirs
      .filter(({ mount }) => mount.type !== 'tmpfs')
      .map((use) => ({ ...use, readOnly: use.readOnly || mode === 'ro' }));
  });
  const own = (service.volumes ?? []).map((mount, i) => ({
    mount,
    at: [...at, 'volumes', i],
    owner: workload,
    target: posix.resolve('/', mount.target),
    readOnly: mount.read_only === true,
  }));
  const byTarget = new Map([...inherited, ...own].map((use) => [use.target, use]));
  return [...byTarget.values()].sort((a, b) => (a.target < b.target ? -1 : 1));
}
