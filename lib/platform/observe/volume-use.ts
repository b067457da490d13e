// Computes how full volumes are, from the measurements with which agents enforce the volumes' sizes.
import { mapInSlices } from '../../base/offload/index.js';
import { holderNames, volumesUnder, type WorkloadVolume, type World } from '../orchestrator/index.js';
import type { ObservedMaster } from './source.js';

const MOST_MEASUREMENTS = 5000;

/**
 * One volume's disk use, in a master's report. `place` comes from `placeKey`, and `share` is the used part of the size that
 * the volume had when it was measured.
 */
export type Measurement = readonly [place: string, usedBytes: number, share: number];

export interface UsedVolume {
  readonly volume: WorkloadVolume;
  readonly usedBytes: number;
  readonly limitMb: number;
}

/** Returns the measurements of the agents that are connected to this master, the fullest volume first. */
export function ownMeasurements({ agents, replica }: ObservedMaster): Measurement[] {
  return agents
    .hosts()
    .flatMap(([agentId, { report }]) => {
      if (!report?.volumes.length) return [];
      const known = replica.stateMachine.agents.get(agentId)?.volumes ?? [];
      return report.volumes.flatMap(
        ({ id, instance, used_bytes: used, limit_bytes: limit }): Measurement[] => {
          const volume = known.find((one) => one.instance === instance && one.id === id);
          return volume ? [[placeKey({ ...volume, agentId }), used, used / limit]] : [];
        },
      );
    })
    .sort((a, b) => b[2] - a[2])
    .slice(0, MOST_MEASUREMENTS);
}

export function placeKey(
  place: Pick<NonNullable<WorkloadVolume['place']>, 'agentId' | 'role' | 'id'>,
): string {
  return `${place.agentId} ${place.role} ${place.id}`;
}

/** Joins the measurements with their volumes. Volumes that no spec gives a size are left out. */
export async function usedVolumes(world: World, measurements: readonly Measurement[]): Promise<UsedVolume[]> {
  if (measurements.length === 0) return [];
  const byPlace = new Map(measurements.map(([place, usedBytes]) => [place, usedBytes]));
  const all = await mapInSlices(holderNames(world), (name) => volumesUnder(world, name));
  return all.flat().flatMap((volume) => {
    const { place, limitMb, isDeclared } = volume;
    const usedBytes = place !== null && isDeclared ? byPlace.get(placeKey(place)) : undefined;
    return usedBytes === undefined || limitMb === undefined ? [] : { volume, usedBytes, limitMb };
  });
}
