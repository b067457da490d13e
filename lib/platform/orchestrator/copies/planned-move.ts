import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { ApplyContext } from '../api/apply.js';
import type { Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { agentName } from '../services/problems.js';
import { isMoving } from '../volumes/core/copies/member-moves.js';
import { presentMembers } from '../volumes/core/copies/members.js';
import { agentTest } from '../volumes/core/copies/places.js';
import { isConfirmed, type CopySet } from '../volumes/core/copies/records.js';
import { beginMove, type SwitchOrder } from '../volumes/core/copies/switches.js';

export function checkMayChange(world: World, access: Access, { role, members }: CopySet): void {
  for (const { name } of presentMembers(world, members)) access.check('service.write', { role, name });
}

/** Returns the writes that begin a planned move of a copy set, as a user has requested. Throws if the set cannot move now. */
export function plannedMoveWrites(
  { world, access }: ApplyContext,
  set: CopySet,
  order: SwitchOrder,
): Write[] {
  checkMayChange(world, access, set);
  if (!isConfirmed(world, set))
    throw new TepuiError(
      'VOLUME_IN_USE',
      "the cluster's state was restored, and the agents have not confirmed the volume's copies yet; see `tepui volumes show`",
    );
  if (set.change !== undefined || set.members.some((one) => isMoving(world, one)))
    throw new TepuiError(
      'VOLUME_IN_USE',
      'a volume that is copied with this one is being changed, moved or restored; wait for that',
    );
  if (set.failure?.members !== undefined)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `the last change of the volume's copies failed (${set.failure.message}); undo that change in the spec first`,
    );
  const why = order.to === undefined ? null : agentTest(world, set)(order.to);
  if (why !== null)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `agent ${agentName(world, order.to!)}: ${why}; name another agent`,
    );
  return beginMove(world, set, order);
}
