import type { api } from '../../../protocol/wire/index.js';

const MOST_VOLUMES = 500;

/** The last measured size of each volume. It outlasts the task, so that a volume whose task was killed still shows as full. */
export class VolumeMeasurements {
  /** The last round of measurements, not rounded. */
  latest: readonly api.MeasuredVolume[] = [];
  /** The reported measurement of each volume, by instance and id. The volume that was measured longest ago comes first. */
  private readonly volumes: Map<string, api.MeasuredVolume> = new Map();

  /**
   * Records measurements. Returns whether the report changed: a volume is new, or its limit or whole percentage of use
   * differs.
   */
  note(measured: readonly api.MeasuredVolume[]): boolean {
    this.latest = measured;
    let hasChanged = false;
    for (const one of measured) {
      const key = `${one.instance} ${one.id}`;
      const before = this.volumes.get(key);
      const isSame = before?.limit_bytes === one.limit_bytes && percentUsed(before) === percentUsed(one);
      hasChanged ||= !isSame;
      this.volumes.delete(key);
      this.volumes.set(key, isSame ? before : one);
      if (this.volumes.size > MOST_VOLUMES) this.volumes.delete(this.volumes.keys().next().value!);
    }
    return hasChanged;
  }

  report(): api.MeasuredVolume[] {
    return [...this.volumes.values()];
  }
}

function percentUsed(volume: api.MeasuredVolume): number {
  return Math.floor((100 * volume.used_bytes) / volume.limit_bytes);
}
