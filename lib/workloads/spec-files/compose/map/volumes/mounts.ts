import { posix } from 'node:path';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { withBindSource } from './bind-sources.js';
import type { MountUse } from './use.js';

/** The most mounts of one service, which is more than a spec can hold. It stops `volumes_from` from multiplying them. */
const MOST_USES = 256;

/**
 * Returns each service's mounts, including those of its `volumes_from`. The services named there come before it in the
 * result. The loader has refused cycles.
 */
export function usesByWorkload(frame: ComposeFrame): Map<ComposeWorkload, MountUse[]> {
  const workloads = [...frame.workloads.values()];
  const known = new Map<ComposeWorkload, MountUse[]>();
  // Use a stack, because a chain of `volumes_from` can be too long for recursion.
  const pending = workloads.toReversed();
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (known.has(next)) continue;
    const lenders = new Set(
      (next.service.volumes_from ?? []).flatMap((entry) => lenderOf(frame, entry) ?? []),
    );
    const unknown = [...lenders].filter((one) => !known.has(one));
    if (unknown.length > 0) pending.push(next, ...unknown);
    else known.set(next, collectUses(frame, next, known));
  }
  return known;
}

export function lenderOf({ workloads }: ComposeFrame, entry: string): ComposeWorkload | undefined {
  return entry.startsWith('container:') ? undefined : workloads.get(entry.split(':')[0]!);
}

/** Returns one service's mounts sorted by target, so that reordering them in the file does not change the spec. */
function collectUses(
  frame: ComposeFrame,
  workload: ComposeWorkload,
  known: ReadonlyMap<ComposeWorkload, MountUse[]>,
): MountUse[] {
  const { service, at } = workload;
  const byTarget = new Map<string, MountUse>();
  for (const [i, entry] of (service.volumes_from ?? []).entries()) {
    const [name = '', mode] = entry.split(':');
    const other = lenderOf(frame, entry);
    const theirs = other === undefined ? [] : known.get(other)!;
    if (theirs.length === 0)
      frame.error(
        [...at, 'volumes_from', i],
        other === undefined
          ? 'can name only a service of this project. Mount a volume with `external: true` instead'
          : `${name} lists no volumes. Add the paths that its image declares to its \`volumes\``,
      );
    for (const use of theirs)
      if (use.mount.type !== 'tmpfs')
        byTarget.set(use.target, mode === 'ro' ? { ...use, readOnly: true } : use);
  }
  const own = (service.volumes ?? []).map((mount, i) => ({
    mount,
    at: [...at, 'volumes', i],
    owner: workload,
    target: posix.resolve('/', mount.target),
    readOnly: mount.read_only === true,
  }));
  for (const use of own) byTarget.set(use.target, withBindSource(frame, use));
  if (byTarget.size > MOST_USES)
    frame.error(
      at,
      `has more than ${MOST_USES} mounts, counting those of \`volumes_from\`. Mount a directory that holds several of them`,
    );
  return [...byTarget.values()].slice(0, MOST_USES).sort((a, b) => (a.target < b.target ? -1 : 1));
}
