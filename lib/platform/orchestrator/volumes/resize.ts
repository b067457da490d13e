import { TepuiError } from '../../../base/primitives/index.js';
import { withVolumeSize } from '../../../workloads/spec/compat/index.js';
import { planApply, type ApplyContext } from '../api/apply.js';
import { findService } from '../api/rights.js';
import type { Write } from '../engine/core.js';
import type { WorkloadVolume } from './volume.js';

/** The largest size of a volume, as for every size in a spec. */
const LARGEST_MB = 1e9;

/** Returns the writes that change only a volume's size in the stored spec, which keeps its manager and its author's limits. */
export function resizeWrites(
  situation: ApplyContext,
  [{ name, holder, path, role, isShared }, ...others]: readonly [WorkloadVolume, ...WorkloadVolume[]],
  size: number,
): Write[] {
  if (!(size >= 1 && size <= LARGEST_MB))
    throw new TepuiError('INVALID_ARGUMENT', `the size must be from 1 to ${LARGEST_MB} MB`);
  if (others.length > 0)
    throw new TepuiError('INVALID_ARGUMENT', `the instance has several volumes; name one, such as ${name}`);
  const {
    spec: stored,
    manager,
    deleted,
  } = findService(situation.world, situation.access, 'service.write', holder.name).desired;
  if (deleted === true || stored.role !== role || !stored.volumes.some((one) => one.path === path))
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `to resize ${name}, set its \`size\` in the spec of ${holder.name} and apply that`,
    );
  const spec = isShared
    ? withVolumeSize(stored, size)
    : { ...stored, volumes: stored.volumes.map((one) => (one.path === path ? { ...one, size } : one)) };
  const application = { specs: [{ spec, keepManager: true }], remove: [], prune: false, manager };
  return planApply(situation, application).flatMap(({ writes }) => writes);
}
