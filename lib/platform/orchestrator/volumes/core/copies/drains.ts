// Moves copy sets off an agent that is being drained, or whose host shuts down.
import type { Write } from '../../../engine/core.js';
import { isHeard, isLost, type World } from '../../../engine/world.js';
import type { Pass } from '../../../services/pass.js';
import { maxLossMs } from './leases.js';
import { isMoving } from './member-moves.js';
import { isConfirmed, setWrite, switchOf, type CopySet } from './records.js';
import { capacitiesAmong } from './capacity.js';
import { MOVE_RETRY_MS, beginMove, readyCopies } from './switches.js';

export function leaveDrainedAgent(pass: Pass, set: CopySet): Write[] {
  const { world, nowMs } = pass;
  const primary = world.agent(set.primary);
  if (set.failure?.inShutdown && !primary?.shutdown) return [setWrite({ ...set, failure: undefined })];
  if (set.failure?.members !== undefined) return [];
  if (primary?.mode !== 'draining' || !isHeard(primary) || readyCopies(world, set).length === 0) return [];
  if (set.members.some((one) => isMoving(world, one))) return [];
  if (primary.shutdown) return leaveStoppingHost(pass, set);
  if (set.failure?.inDrain === true && !pass.hasAged(set.failure.atMs, MOVE_RETRY_MS)) return [];
  return beginMove(world, set, { id: `drain-${set.id}-${nowMs}`, nowMs });
}

/** Whether a drain of the copy set's primary agent must wait for the volumes to switch to a copy. */
export function holdsDrain(world: World, set: CopySet): boolean {
  const primary = world.agent(set.primary);
  if (isLost(primary) || !isConfirmed(world, set)) return false;
  if (set.change !== undefined) return !primary?.shutdown || !awaitsNewCopy(world, set);
  if (set.failure?.members !== undefined) return false;
  if (primary?.shutdown) return shutdownTargets(world, set).length > 0;
  const hasFailed = set.failure?.inDrain === true && primary?.mode === 'draining';
  return !hasFailed && readyCopies(world, set).length > 0;
}

/** Moves a copy set off a host that shuts down, to a copy where its services fit now. There is no time to move other tasks away. */
function leaveStoppingHost(pass: Pass, set: CopySet): Write[] {
  const { world, nowMs } = pass;
  const targets = shutdownTargets(world, set);
  if (targets.length === 0) return [];
  const space = capacitiesAmong(world, set, targets).find(({ leaving }) => leaving.length === 0);
  // If no agent is known to have space, try one whose free resources this leader does not know yet. The move checks the fit.
  const to = space?.agentId ?? targets.find((id) => !world.capacities?.of(id));
  if (to !== undefined) return beginMove(world, set, { id: `shutdown-${set.id}-${nowMs}`, to, nowMs });
  const message = 'its users do not fit beside a current copy';
  return [setWrite({ ...set, failure: { message, atMs: nowMs, inShutdown: true } })];
}

/**
 * Returns the agents to which a copy set with automatic failover may move when its host shuts down. The set gets one attempt, and
 * another if its target has begun to shut down too.
 */
function shutdownTargets(world: World, set: CopySet): string[] {
  const { inShutdown, to } = set.failure ?? {};
  const hasTried = inShutdown && (to === undefined || !world.agent(to)?.shutdown);
  return hasTried || maxLossMs(world, set) === null ? [] : readyCopies(world, set);
}

function awaitsNewCopy(world: World, set: CopySet): boolean {
  const { phase, to } = switchOf(set) ?? {};
  return phase === 'filling' && !readyCopies(world, set).some((id) => (to ?? id) === id);
}
