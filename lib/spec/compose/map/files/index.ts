import type { Frame } from '../frame.js';

/** The files of `configs`. */
export function mapConfigs(frame: Frame): void {
  for (const { service, at } of frame.workloads.values())
    for (const key of ['configs'] as const)
      if (service[key] !== undefined) frame.error([...at, key], 'is not supported yet');
}
