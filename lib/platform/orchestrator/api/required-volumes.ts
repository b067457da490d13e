// Decides which services must have a mount at each VOLUME of their images.
import { parseTmpfs } from '../../../base/primitives/index.js';
import {
  KEEPS_IMAGE_VOLUMES,
  containersOf,
  unkeptVolumes,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { isPackageManager } from '../rights/packages.js';
import { ServiceRecords } from '../services/records.js';

/**
 * Whether a VOLUME without a mount is a fault of the spec. Marathon starts each task with an empty VOLUME, and Compose files and
 * packages already say what is kept.
 */
export function needsOwnMounts(spec: ServiceSpec, manager: string): boolean {
  const isDecided = manager === 'marathon' || manager.startsWith('compose:') || isPackageManager(manager);
  return !isDecided && !spec.restart.keepFiles && spec.idle !== true && mountsOf(spec).length > 0;
}

/**
 * Whether agents must refuse to start this new version of a service while a VOLUME has no mount. Only they know the build that
 * really runs. A service that was stored without this check gets it with new images or mounts, unless it goes on without a volume
 * that its tasks already lack.
 */
export function requiresVolumes(world: World, spec: ServiceSpec, manager: string): boolean {
  if (KEEPS_IMAGE_VOLUMES in spec.annotations) return true;
  if (!needsOwnMounts(spec, manager)) return false;
  const records = new ServiceRecords(world, spec.name);
  const stored = records.desired();
  if (stored === null || stored.deleted === true || stored.requiresVolumes === true) return true;
  if (layoutOf(stored.spec) === layoutOf(spec)) return false;
  const taskIds = records.instances().flatMap((one) => one.taskIds);
  const lacked = taskIds.flatMap((id) => world.task(id)?.unkeptVolumes ?? []);
  const targets = mountsOf(spec).flatMap((one) => one.targets);
  return unkeptVolumes(lacked, targets).length === 0;
}

export function mountsOf(spec: Spec): { readonly image: string; readonly targets: string[] }[] {
  return containersOf(spec).flatMap(({ image, mounts, tmpfs, networkShares }) => {
    if (image === undefined) return [];
    const all = [...mounts, ...networkShares, ...tmpfs.map(parseTmpfs)];
    return { image, targets: all.flatMap((one) => ('path' in one ? one.path : [])) };
  });
}

export function layoutOf(spec: Spec): string {
  return JSON.stringify(mountsOf(spec));
}
