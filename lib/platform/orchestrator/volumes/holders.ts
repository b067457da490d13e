import { kindOf, type Spec } from '../../../workloads/spec/index.js';

/** Returns the names of the shared volumes and stateful services whose files the spec's tasks can read. */
export function mountedHolders(spec: Spec): string[] {
  const shared = spec.sharedVolumes.map(({ from }) => from);
  if (spec.kind === 'job')
    return spec.volumesFrom === undefined ? shared : [...shared, spec.volumesFrom.service];
  return spec.volumes.length === 0 ? shared : [...shared, spec.name];
}

/** Returns the names of the shared volumes and the stateful service whose files the spec's tasks can write. */
export function writtenHolders(spec: Spec): string[] {
  const shared = spec.sharedVolumes.flatMap(({ from, readOnly }) => (readOnly ? [] : from));
  return spec.kind === 'service' && kindOf(spec) !== 'volume' && spec.volumes.length > 0
    ? [...shared, spec.name]
    : shared;
}
