import { LEVEL_OF } from '../../../base/primitives/index.js';
import { toLaunchGrant, type Access } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired, SpecGrant } from '../engine/core.js';
import { namesNobody } from '../launch/index.js';

/**
 * Decides at an apply whether `nobody` in the spec stands for the admins' own uid. A stored spec does not change its user by
 * itself, since a shared volume changes hands only while all of its writers are stopped.
 */
export function takesAdminsUser(
  access: Access,
  allKnow: (level: number) => boolean,
  spec: Spec,
  grant: SpecGrant,
  before: Desired<Spec> | null,
): true | undefined {
  if (!toLaunchGrant(grant).root || !namesNobody(spec)) return undefined;
  const isEnforced = access.uidOwnerIn(spec.role) !== undefined;
  // An older leader would run the tasks as the host's `nobody` again.
  return before?.adminsUser ?? ((isEnforced && allKnow(LEVEL_OF.adminsUser)) || undefined);
}
