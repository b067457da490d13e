// Moves replicas off crowded agents, one at a time. The new instance becomes available before the old one stops.
import { rebalanceObstacle, wantsRebalancing } from '../../../workloads/spec/index.js';
import { crowding, findRelief, type Relief } from './crowding.js';
import { instanceWant } from './launches.js';
import { failuresInARow } from './observe.js';
import { isActive, type ServiceMember } from './pass.js';
import type { Rebalancing } from './records.js';
import type { Rollout } from './rollout.js';

const TIMING = {
  /** The wait before an automatic move. It doubles with each move that had no lasting effect. */
  waitMs: 30_000,
  mostDoublings: 6,
  /** An earlier move no longer counts after this long. */
  memoryMs: 3_600_000,
  /** How long a move waits for its new instance to be placed, and (`startingMs`) to be ready if the spec has no deadline. */
  placingMs: 10_000,
  startingMs: 600_000,
} as const;

/** Finishes or gives up the rebalancing move under way, once that is due. Returns `current` without the move's extra instance. */
export function settleMove(rollout: Rollout, current: readonly ServiceMember[]): readonly ServiceMember[] {
  const { pass, count, spec, status } = rollout;
  const added = current.find(({ instance }) => instance.relieves !== undefined);
  if (added === undefined) return current;
  const { relieves, streak, launchedMs } = added.instance;
  const others = current.filter((one) => one !== added);
  const relieved = others.find(({ instance }) => instance.id === relieves);
  const isOnTop = status.deployment.state === 'complete' && others.length === count && relieved !== undefined;
  if (isOnTop && !rollout.isServing(added)) {
    const isLate = pass.hasLasted(launchedMs, spec.update.deadline * 1000 || TIMING.startingMs);
    if (isLate || streak !== undefined || added.phase === 'unreachable') rollout.stop(added);
    return others;
  }
  pass.update(added, { relieves: undefined });
  // Stop the instance that the move replaces if all old instances serve. Otherwise keep both, and let the usual removal of surplus
  // instances choose.
  if (isOnTop && others.every((one) => rollout.isServing(one))) rollout.stop(relieved);
  return current.filter(isActive);
}

/** Requests the extra instance for the next rebalancing move when that is due. Returns the status's new `rebalancing`. */
export function stepRebalancing(rollout: Rollout): Rebalancing | undefined {
  const { desired, spec, status } = rollout;
  const state = status.rebalancing ?? {};
  const isAutomatic = desired.mayRebalance === true && wantsRebalancing(spec);
  const isRequested = state.requested === true && rebalanceObstacle(spec) === null;
  const next = isAutomatic || isRequested ? advanced(rollout, state) : { fault: state.fault };
  return Object.values(next).some((value) => value !== undefined) ? next : undefined;
}

function advanced(rollout: Rollout, state: Rebalancing): Rebalancing {
  const { pass, count, spec, status, desired } = rollout;
  const { requested, last, fault } = state;
  const resting = { requested, last, fault };
  const members = pass.members.filter(({ instance }) => instance.replacedMs === undefined);
  const staying = members.filter((one) => isActive(one) && one.instance.relieves === undefined);
  const isWhole =
    staying.length === count &&
    staying.every((one) => one.passing && rollout.isCurrent(one) && !rollout.isEvicted(one));
  if (status.deployment.state !== 'complete')
    return givenUp(state, 'its deployment is not complete; see `tepui rollout status`');
  if (!isWhole) return givenUp(state, 'an instance is not ready, or is being replaced');
  const isMoving =
    members.length > count ||
    pass.found.some(({ instance }) => instance.relieves !== undefined && instance.replacedMs === undefined);
  if (isMoving || !members.every((one) => rollout.isServing(one))) return resting;
  const pairs = crowding(members);
  if (pairs === 0) return { last };
  pass.watches.push('agents');
  const relief = findRelief(pass.world, spec, members);
  if (relief === null) return { last };
  const obstacle = rollout.obstacleTo(desired);
  if (obstacle !== null) return givenUp(state, obstacle);
  return state.placing ? placing(rollout, state, relief) : waiting(rollout, state, relief, pairs);
}

function waiting({ pass }: Rollout, state: Rebalancing, { agents }: Relief, pairs: number): Rebalancing {
  const { nowMs, world } = pass;
  const { requested, last, fault, due } = state;
  const isRecent = last?.agents === agents && world.ageMs(last.atMs, nowMs) < TIMING.memoryMs;
  // The last move was a setback if the instances are as crowded as before it. Setbacks lengthen the wait for the next move.
  const isSetback = isRecent && pairs >= last.crowding;
  if (requested && isSetback) return givenUp(state, 'the new instance did not become ready');
  const setbacks = (isRecent ? last.setbacks : 0) + Number(isSetback);
  const sinceMs = due === undefined || agents > due.agents ? nowMs : due.sinceMs;
  const waitMs = TIMING.waitMs * 2 ** (isSetback ? Math.min(setbacks, TIMING.mostDoublings) : 0);
  if (!requested && !pass.hasLasted(sinceMs, waitMs)) return { last, fault, due: { sinceMs, agents } };
  return { requested, placing: true, last: { atMs: nowMs, crowding: pairs, agents, setbacks } };
}

function placing(rollout: Rollout, state: Rebalancing, { member, agentIds }: Relief): Rebalancing {
  const { pass, desired, pins } = rollout;
  if (pass.hasLasted(state.last!.atMs, TIMING.placingMs))
    return givenUp(
      state,
      'resources, quota or constraints allow no further instance on the agents that have fewer',
    );
  const inheritedStreak = failuresInARow(member.instance) || undefined;
  const want = instanceWant(rollout, desired, { relieves: member.instance.id, inheritedStreak });
  const request = { ...want.request, priority: 0, preempt: false };
  pass.wants.push(...pins.admit(desired, [{ ...want, request, optionalOn: agentIds }]));
  return state;
}

function givenUp({ requested, last, fault }: Rebalancing, reason: string): Rebalancing {
  return { last, fault: requested ? reason : fault };
}
