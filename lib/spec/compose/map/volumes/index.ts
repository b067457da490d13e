import type { Frame } from '../frame.js';

/** Named and anonymous volumes, binds, and mounts of type tmpfs, which are added to the draft's `tmpfs`. */
export function mapVolumes(frame: Frame): void {
  for (const { service, at } of frame.workloads.values())
    for (const key of ['volumes', 'volumes_from'] as const)
      if (service[key] !== undefined) frame.error([...at, key], 'is not supported yet');
}
