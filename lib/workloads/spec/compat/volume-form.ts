/** Validates the stored form of a volume: a service with `shared: true`, one volume, and nothing to run. */
import type { Refuse } from '../workload.js';

const LISTS = ['sidecars', 'ports', 'sharedVolumes', 'dependsOn'] as const;
const VALUES = ['command', 'image', 'autoscale', 'upload', 'api'] as const;

type StoredFields = Record<(typeof LISTS)[number] | 'volumes', readonly unknown[]> &
  Partial<Record<(typeof VALUES)[number] | 'instances', unknown>>;

export function checkStoredForm(spec: StoredFields, refuse: Refuse): void {
  if (spec.volumes.length !== 1) refuse(['volumes'], 'must have exactly one volume with shared: true');
  for (const key of [
    ...VALUES.filter((one) => spec[one] !== undefined),
    ...LISTS.filter((one) => spec[one].length > 0),
    ...(spec.instances === 0 || spec.instances === 1 ? [] : ['instances']),
  ])
    refuse(
      [key],
      'does not go with shared: true, which runs nothing. Move it to a service that lists this one in sharedVolumes',
    );
}
