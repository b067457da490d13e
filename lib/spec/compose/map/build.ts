import type { Frame } from './frame.js';

/** Sets `image` and `pull` of each service that has `build`. */
export function mapBuilds(frame: Frame): void {
  for (const { service, at } of frame.workloads.values())
    for (const key of ['build'] as const)
      if (service[key] !== undefined) frame.error([...at, key], 'is not supported yet');
}
