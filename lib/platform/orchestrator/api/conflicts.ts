// Refuses a spec if the stored one has changed since the sender read it.
import { TepuiError } from '../../../base/primitives/index.js';
import { encodeSpec, type Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { DesiredService } from '../services/records.js';
import { changeIdOf } from '../services/versions.js';
import { jsonOf } from './digest.js';

/** The version number or change id of the stored spec that a client has read. Its apply fails if they are no longer current. */
export interface ExpectedVersion {
  readonly expectedVersion?: number | undefined;
  readonly expectedChangeId?: string | undefined;
}

function conflict({ kind, name }: Spec, cause: string): TepuiError {
  return new TepuiError('BAD_VERSION', `${kind} ${name} ${cause}`);
}

export function isScaling(before: Spec, after: Spec): boolean {
  if (before.kind === 'job' || after.kind === 'job') return false;
  if (before.instances === after.instances) return false;
  if (typeof before.instances !== 'number' || typeof after.instances !== 'number') return false;
  return encodeSpec({ ...before, instances: after.instances }) === jsonOf(after);
}

/**
 * Throws BAD_VERSION unless the stored spec is the one that the sender expects. `before` is
 * null if there is no such service or job.
 */
export function checkExpected(
  spec: Spec,
  before: Desired<Spec> | null,
  { expectedVersion, expectedChangeId }: ExpectedVersion,
): void {
  const service = before?.spec.kind === 'service' ? (before as DesiredService) : null;
  if (expectedChangeId !== undefined) {
    if (spec.kind === 'job')
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `job ${spec.name}: expected_change_id is for services; pass expected_version`,
      );
    // Accept an equal spec, since a call that is repeated after a lost answer finds its own change.
    if (service !== null && jsonOf(service.spec) === jsonOf(spec)) return;
    if (service === null || changeIdOf(service) !== expectedChangeId)
      throw conflict(spec, 'has changed since it was read; read it again, and repeat the change');
  }
  if (expectedVersion === undefined) return;
  const version = before?.version ?? 0;
  if (expectedVersion !== version) throw conflict(spec, `has version ${version}, not ${expectedVersion}`);
  if (expectedChangeId === undefined && service !== null && mayUndoScaling(service, spec))
    throw conflict(
      spec,
      `was scaled to ${service.spec.instances} instances within version ${version}, and this would undo that; keep that number, or pass expected_change_id too`,
    );
}

/**
 * Whether the spec may undo a scaling that its sender has not seen. Scaling makes no new version, so the expected version does not
 * reveal it. A spec that changes only the number of instances counts as a deliberate scaling, unless it goes back to a number in
 * `scaledFrom`.
 */
function mayUndoScaling(current: DesiredService, spec: Spec): boolean {
  if (spec.kind === 'job' || spec.instances === current.spec.instances) return false;
  if (isScaling(current.spec, spec)) return current.scaledFrom?.includes(spec.instances) ?? false;
  // Compare the times too, since masters below command level 13 do not write `scaledFrom`.
  return current.scaledFrom !== undefined || current.updatedMs !== current.versionMs;
}
