// Begins the restore of each set of volumes that are mounted together. The orchestrator does the rest.
import {
  companionHolders,
  isUnderWay,
  lastMoveOf,
  moveWrite,
  restoreWrites,
  slotOf,
} from '../../orchestrator/volumes/index.js';
import { WAITING_PART, ownerOf, partKey, takesTasks, type World } from '../../orchestrator/engine/index.js';
import { isRestorable, lostKey, type RebuildCommit, type LostHolder, type RebuildState } from './records.js';

const ID_PREFIX = 'rebuild-';
/** How long a restore waits for the agent that replaces the volumes' old one. After that, any agent may take them. */
const SUCCESSOR_TIMEOUT_MS = 20_000;

export function restoreLostVolumes(state: RebuildState, world: World, nowMs: number): RebuildCommit[] {
  const changes: RebuildCommit[] = [];
  const unbegun = new Map<string, LostHolder>();
  for (const lost of state.lost) {
    const { holder } = lost;
    const move = lastMoveOf(world, holder);
    if (isSettled(lost, world)) changes.push({ rebuild: [{ key: lostKey(holder), value: null }] });
    else if (move === undefined && isRestorable(lost)) unbegun.set(lostKey(holder), lost);
    else if (move?.id.startsWith(ID_PREFIX) && move.state === 'placing' && move.to !== undefined) {
      if (Math.abs(nowMs - move.startedMs) < SUCCESSOR_TIMEOUT_MS) continue;
      changes.push({ rebuild: [], orchestrator: [moveWrite(holder.name, { ...move, to: undefined })] });
    }
  }
  for (const { holder, role, oldAgentId } of unbegun.values()) {
    const together = companionHolders(world, holder, role).flatMap((one) => unbegun.get(lostKey(one)) ?? []);
    for (const one of together) unbegun.delete(lostKey(one.holder));
    const successor = world.agent(state.successors?.[oldAgentId] ?? '');
    const unit = { role, to: takesTasks(successor) ? successor!.id : undefined, holders: together };
    const options = { id: `${ID_PREFIX}${nowMs}-${changes.length}`, nowMs, privileged: true, retries: true };
    changes.push({ rebuild: [], orchestrator: restoreWrites(world, [unit], options) });
  }
  return changes;
}

export function fitsNoAgent({ holder }: LostHolder, world: World): boolean {
  const move = lastMoveOf(world, holder);
  const waiting = world.record(partKey(ownerOf('service', holder.name), WAITING_PART));
  return move?.state === 'placing' && move.to === undefined && waiting !== null;
}

/**
 * Returns whether a rebuild is done with these volumes: they were restored, replaced or removed. Volumes that no spec
 * declares have no slot (placement) until their restore begins, so for them the restore's state decides.
 */
function isSettled({ holder, isDeclared }: LostHolder, world: World): boolean {
  const [slot, move] = [slotOf(world, holder), lastMoveOf(world, holder)];
  if (slot !== null && world.agent(slot.agentId) !== null) return true;
  return isDeclared ? slot === null : move !== undefined && !isUnderWay(move);
}
