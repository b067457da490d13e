import type { Frame } from './frame.js';

/** A service's `ports` and `expose`. */
export function mapPorts(frame: Frame): void {
  for (const { service, at } of frame.workloads.values())
    for (const key of ['ports'] as const)
      if (service[key] !== undefined) frame.error([...at, key], 'is not supported yet');
}
