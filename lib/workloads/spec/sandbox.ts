/**
 * Finds the paths in a sandbox that an agent cannot set up. The agent fetches `uris` and `files` first, then adds
 * volumes and a pod's shared directories, and last the secret files. It never replaces a file or follows a link.
 */
import path from 'node:path';
import type { KeyPath, Problem } from '../../base/documents/index.js';
import type { ContainerSpec } from './container.js';
import { fetchedName, isArchive } from './mounts.js';
import type { Spec } from './parse.js';
import { containerPath, containersOf, volumePaths } from './views.js';

/** A volume or mount in a container's sandbox. A container has at most 80, so comparing each path with all is cheap. */
interface Attached {
  readonly path: string;
  readonly noun: 'volume' | 'mount';
  /** Whether the directory is a symbolic link. Otherwise it is a mount point, below which more can be mounted. */
  readonly isLink: boolean;
}

function isInside(inner: string, outer: string): boolean {
  return inner[outer.length] === '/' && inner.startsWith(outer);
}

function plainPath(written: string): string {
  return path.posix.normalize(written).replace(/(?<=.)\/$/, '');
}

function attachedTo({ image, mounts }: ContainerSpec, volumes: string[], isPod: boolean): Attached[] {
  const isLink = image === undefined;
  const own = isPod ? mounts : [];
  return [
    // In a pod, a mount at the path of a volume takes its place.
    ...volumes
      .filter((volume) => !own.some((mount) => mount.path === volume))
      .map((volume): Attached => ({ path: volume, noun: 'volume', isLink })),
    ...own
      .filter((mount) => !mount.source.startsWith('/') && !mount.path.startsWith('/'))
      .map((mount): Attached => ({ path: mount.path, noun: 'mount', isLink: isLink && !mount.readOnly })),
  ];
}

function fileClashes(one: ContainerSpec, at: KeyPath, attached: readonly Attached[]): Problem[] {
  const clash = (key: KeyPath, file: string, isSecret = false): Problem[] => {
    const found = attached.find(
      (other) =>
        file === other.path ||
        isInside(other.path, file) ||
        (isInside(file, other.path) && (!isSecret || other.isLink)),
    );
    if (found === undefined) return [];
    const subject = `the ${found.noun} ${JSON.stringify(found.path)}`;
    const text = isInside(file, found.path)
      ? `is inside ${subject}, so the instance could not start. Write a path outside it, such as ${JSON.stringify(path.posix.basename(file))}, and let the command copy or link the file if it must be there`
      : `is needed as a directory for ${subject}, so the instance could not start. Give the file another path`;
    return [{ path: [...at, ...key], text: `${JSON.stringify(file)} ${text}` }];
  };
  return [
    ...one.files.flatMap((file, i) => clash(['files', i, 'path'], file.path)),
    // Skip a cached archive, which is unpacked straight from the cache and so needs no path in the sandbox.
    ...one.uris.flatMap((uri, i) =>
      uri.cache && isArchive(uri) ? [] : clash(['uris', i], fetchedName(uri)),
    ),
    ...Object.keys(one.secretFiles ?? {}).flatMap((file) =>
      clash(['secretFiles', file], plainPath(file), true),
    ),
  ];
}

/**
 * Reports mounts that have the same target. Two identical mounts are allowed, unless the target is a relative path in a
 * pod.
 */
function mountClashes({ mounts }: ContainerSpec, at: KeyPath, isPod: boolean): Problem[] {
  const byPath = new Map<string, ContainerSpec['mounts'][number]>();
  return mounts.flatMap((mount, i) => {
    const target = plainPath(mount.path);
    const first = byPath.get(target);
    if (first === undefined) byPath.set(target, mount);
    const isRepeat = first?.source === mount.source && first.readOnly === mount.readOnly;
    if (first === undefined || (isRepeat && (!isPod || target.startsWith('/')))) return [];
    const text = `${JSON.stringify(first.source)} is already mounted at ${JSON.stringify(target)}, and a path shows one mount only. Remove one, or give it another path`;
    return { path: [...at, 'mounts', i], text };
  });
}

/**
 * Reports each volume inside another for which `check` returns a text. `isFirst` says that the inner one is listed
 * first.
 */
function eachNestedVolume(spec: Spec, check: (isFirst: boolean) => string | false): Problem[] {
  const volumes = volumePaths(spec);
  const ownCount = volumes.length - spec.sharedVolumes.length;
  return volumes.flatMap((inner, i) => {
    const outer = volumes.findLastIndex((other) => isInside(inner, other));
    const outcome = outer >= 0 && check(i < outer);
    if (outcome === false) return [];
    const beside = JSON.stringify(inner.replaceAll('/', '-'));
    const text = `${JSON.stringify(inner)} is inside the volume ${JSON.stringify(volumes[outer])}, ${outcome}. Write a path beside it, such as ${beside}`;
    return { path: i < ownCount ? ['volumes', i, 'path'] : ['sharedVolumes', i - ownCount, 'path'], text };
  });
}

/** Returns whether the spec's volumes are mounted, as for a single container with an image. Otherwise they are links. */
function mountsVolumes(spec: Spec): boolean {
  return spec.image !== undefined && containersOf(spec).length === 1;
}

export function sandboxRefusals(spec: Spec): Problem[] {
  const containers = containersOf(spec);
  const isPod = containers.length > 1;
  return [
    ...eachNestedVolume(spec, () => !mountsVolumes(spec) && 'so the instance could not start'),
    ...containers.flatMap((one, i) => [
      ...fileClashes(one, containerPath(i), attachedTo(one, volumePaths(spec), isPod)),
      ...mountClashes(one, containerPath(i), isPod),
    ]),
  ];
}

/**
 * Warns of a nested volume that may be mounted before its outer volume. Agents mount volumes in the order of their
 * creation, which a spec does not show.
 */
export function sandboxWarnings(spec: Spec): Problem[] {
  return eachNestedVolume(
    spec,
    (isFirst) =>
      isFirst && mountsVolumes(spec) && 'and an instance that mounts the inner one first cannot start',
  );
}
