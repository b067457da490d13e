// Grows a volume between two runs of an instance: the space is reserved while the old task runs, and added at the new task's launch.
import {
  growVolume,
  quantityOf,
  scalars,
  toMesos,
  withoutVolume,
  type ParsedResource,
  type Resources,
} from '../../../../base/resources/index.js';
import type { mesos } from '../../../../protocol/wire/index.js';

export interface ReservedSizes {
  readonly volumes: readonly { readonly path: string; readonly size: number }[];
}

/**
 * Returns the space that a volume lacks, in thousandths of a megabyte. A volume never
 * shrinks, even when an earlier version returns.
 */
function lacking(spec: ReservedSizes, volume: ParsedResource): number {
  const wanted = spec.volumes.find(({ path }) => path === volume.traits?.disk?.volume?.containerPath);
  return Math.max(0, Math.round((wanted?.size ?? 0) * 1000) - quantityOf([volume], 'disk'));
}

/** Returns the disk space that must be added for the volumes to reach the spec's sizes. */
export function spaceToGrow(spec: ReservedSizes, volumes: Resources): Resources {
  return scalars({ disk: volumes.reduce((sum, one) => sum + lacking(spec, one), 0) / 1000 });
}

/** The operations that give the volumes the spec's sizes, and the volumes after them. */
export function growVolumes(
  spec: ReservedSizes,
  volumes: Resources,
  role: string,
): { readonly operations: mesos.OfferOperation[]; readonly volumes: Resources } {
  const operations: mesos.OfferOperation[] = [];
  const grown = volumes.flatMap((one) => {
    const value = lacking(spec, one) / 1000;
    if (value === 0) return one;
    const volume = toMesos([one], { allocatedTo: role })[0]!;
    const addition = { ...toMesos([withoutVolume(one)], { allocatedTo: role })[0]!, scalar: { value } };
    operations.push({ type: 'GROW_VOLUME', grow_volume: { volume, addition } });
    return growVolume(volume, addition).converted;
  });
  return { operations, volumes: grown };
}
