/** Checks and prepares the host paths that containers bind-mount. */
import fs from 'node:fs';
import path from 'node:path';
import { isCommonHostPath, isPathWithin, type HostAccess } from '../../base/primitives/index.js';
import { makeDirectories } from '../common/confined/index.js';
import type { BindMount } from '../tasks/supervisor/port.js';
import { CONTAINER_SETTINGS, type ContainerSettings } from '../common/container-settings.js';
import { mountableShareTypes } from './runtime/shares.js';

type Source = Omit<BindMount, 'target'>;

/** Returns the host paths, devices and privileges that the agent allows containers. A symlink allows its target too. */
export function allowedHostAccess(settings: Partial<ContainerSettings> | undefined): HostAccess {
  const { hostPaths, readOnlyHostPaths, allowedCapabilities, allowPrivileged, devices } = {
    ...CONTAINER_SETTINGS,
    ...settings,
  };
  const withTargets = (paths: readonly string[]): string[] => [
    ...new Set([...paths, ...paths.map(withoutLinks)]),
  ];
  return {
    hostPaths: withTargets(hostPaths),
    readOnlyHostPaths: withTargets(readOnlyHostPaths),
    allowedCapabilities,
    allowPrivileged,
    devices,
    shareTypes: mountableShareTypes(),
  };
}

/** Returns the mount sources that are host paths allowed by the agent's configuration. */
export function allowedHostPaths(mounts: readonly Source[], settings: ContainerSettings): string[] {
  const { hostPaths, readOnlyHostPaths } = allowedHostAccess(settings);
  return mounts
    .map(({ source }) => source)
    .filter((source) => path.isAbsolute(source))
    .filter((source) => [...hostPaths, ...readOnlyHostPaths].some((one) => isPathWithin(one, source)));
}

/**
 * Resolves a mount's host path, and creates a missing one if an admin launched the task. Throws if the path is not
 * allowed. Returns null for a common path that this host lacks, such as /etc/timezone.
 */
export function prepareHostPath(
  { source: written, readOnly }: Source,
  settings: ContainerSettings,
  byAdmin: boolean,
): Source | null {
  const { hostPaths, readOnlyHostPaths } = allowedHostAccess(settings);
  const source = withoutLinks(written);
  const isUnder = (directories: readonly string[]): boolean =>
    [written, source].every((file) => directories.some((directory) => isPathWithin(directory, file)));
  const isAllowed = isUnder([...hostPaths, ...(readOnly ? readOnlyHostPaths : [])]);
  const exists = fs.existsSync(source);
  if (byAdmin && isCommonHostPath(written))
    return exists ? { source, readOnly: readOnly || !isAllowed } : null;
  if (!isAllowed) {
    const keys = `containers.hostPaths${readOnly ? ' or containers.readOnlyHostPaths' : ''}`;
    throw new Error(`the host path ${written} is not under ${keys} of the agent's configuration`);
  }
  if (!exists) {
    if (!byAdmin || !isUnder(hostPaths))
      throw new Error(`the host path ${written} does not exist; create it on the agent's host`);
    // `makeDirectories` follows no symlink, since a running container could have added one after the check.
    makeDirectories('/', path.relative('/', source), { uid: 0, gid: 0 });
  }
  return { source, readOnly };
}

/** Resolves the links in the part of the path that exists. */
function withoutLinks(written: string): string {
  const file = path.resolve(written);
  if (fs.existsSync(file)) return fs.realpathSync(file);
  return path.join(withoutLinks(path.dirname(file)), path.basename(file));
}
