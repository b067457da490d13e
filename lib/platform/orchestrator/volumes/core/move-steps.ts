// The steps that moves, adoptions and restores share: reserving a new place, and giving one back.
import { quantityOf } from '../../../../base/resources/index.js';
import type { mesos } from '../../../../protocol/wire/index.js';
import type { Want } from '../../engine/core.js';
import { splitOwner } from '../../engine/records.js';
import type { Pass } from '../../services/pass.js';
import type { ReleaseRecord, Slot } from '../../services/records.js';
import { moveWrite, releaseWrite } from '../../compat/stored-volumes.js';
import { leadingMove, whyNotStop } from './move-groups.js';
import { isRestore, type FillingMove, type VolumeMove, type MovedVolume } from './move-records.js';
import { withCapacityFor } from './placing.js';
import { holdingOf, reserveWant, volumePath, type ReservationNeeds } from './reservations.js';
import { borrowersOf, companionsOf, nameSome } from './users.js';

/** What differs between the move of a shared volume and that of a stateful instance. */
export interface Mover {
  readonly needs: ReservationNeeds;
  /** Returns what the service's notes call the moved instance or volume. */
  subject(move: VolumeMove): string;
  /** Returns the request for the new reservation, with the further requirements that the new agent must meet. */
  choose(want: Want, move: VolumeMove): Want;
  /** Whether a task may still have the old copy mounted. */
  isUsed(move: VolumeMove): boolean;
  /** Takes a move that has its new reservation through `waiting` and `stopping` to `copying`. */
  stopUsers(move: VolumeMove): VolumeMove;
}

export function sharedMover(pass: Pass, needs: ReservationNeeds): Mover {
  const { world, records } = pass;
  return {
    needs,
    subject: () => records.name,
    choose: (want) => withCapacityFor(world, want, companionsOf(world, records.name, needs.role)),
    isUsed: ({ from }) => borrowersOf(world, from.reservation).length > 0,
    stopUsers: (move) => stopSharedUsers(pass, move),
  };
}

export function movedVolumesOf({ world }: Pass, place: ReleaseRecord): MovedVolume[] {
  return holdingOf(world, place).volumes.map((one) => ({
    path: volumePath(one)!,
    size: quantityOf([one], 'disk') / 1000,
  }));
}

/** Returns an instance's or shared volume's `slot` record, pointed at the reservation, agent and ports of a move's target. */
export function switchedTo(slot: Slot, { reservation, agentId, host, ip, ports }: Slot): Slot {
  return { ...slot, reservation, agentId, host, ip, ports };
}

export function endedMove<Kind extends VolumeMove>(
  move: Kind,
  state: 'done' | 'failed',
  message: string,
): Kind {
  return { ...move, state, message, target: undefined, agentId: undefined, volumes: undefined };
}

export function abandonMove(pass: Pass, move: FillingMove, why: string): VolumeMove {
  if (move.target !== undefined && !(isRestore(move) && move.restore.inPlace))
    pass.write(releaseWrite(pass.records.name, move.target, 'abandoned'));
  return endedMove(move, 'failed', why);
}

/** Requests the reservation that a move goes to. In a group, the first volume chooses the agent, and the others follow once it has. */
export function wantTarget(pass: Pass, mover: Mover, move: FillingMove, slot: Slot): void {
  const want = targetWant(pass, mover.needs, move, slot);
  const first = leadingMove(pass, move);
  if (first === move) pass.wants.push(move.kind === 'adoption' ? want : mover.choose(want, move));
  else if (first?.target !== undefined)
    pass.wants.push({ ...want, request: { ...want.request, agentId: first.target.agentId } });
}

/** Returns the request for the move's new reservation, with a volume for each one that is moved or restored. */
function targetWant(pass: Pass, needs: ReservationNeeds, move: FillingMove, slot: Slot): Want {
  const { world, records } = pass;
  // Use the spec's size if it is larger, so that a volume which lacked the space to grow gets its full size.
  const volumes = (move.volumes ?? movedVolumesOf(pass, slot)).map((one) => ({
    ...one,
    size: Math.max(one.size, needs.volumes.find(({ path }) => path === one.path)?.size ?? 0),
  }));
  const want = reserveWant(world, records, { ...needs, volumes }, slot.ordinal, null)!;
  pass.uncounted.add(records.keyOf('slot', slot.ordinal));
  return {
    ...want,
    request: {
      ...want.request,
      agentId: move.to,
      exceptAgentId: move.kind === 'transfer' ? slot.agentId : undefined,
    },
    grant(grant) {
      const { writes, operations } = want.grant(grant);
      const target = writes[0]!.value as Slot;
      const { agentId } = target;
      const placed = { ...move, message: '', to: agentId, agentId, target, volumes };
      const next: VolumeMove =
        placed.kind === 'restore' ? { ...placed, state: 'staging' } : { ...placed, state: 'waiting' };
      return {
        writes: [moveWrite(records.name, next)],
        operations: operations.map((operation) => withOrphanIds(operation, volumes)),
      };
    },
  };
}

function withOrphanIds(operation: mesos.OfferOperation, moved: readonly MovedVolume[]): mesos.OfferOperation {
  if (operation.create === undefined) return operation;
  const volumes = operation.create.volumes?.map((volume) => {
    const { disk } = volume;
    const id = moved.find(({ path }) => path === disk?.volume?.container_path)?.orphan;
    return id === undefined
      ? volume
      : { ...volume, disk: { ...disk, persistence: { ...disk?.persistence, id } } };
  });
  return { ...operation, create: { volumes: volumes ?? [] } };
}

/**
 * Advances a shared volume's move from `waiting` through `stopping` to `copying`, once no task has the volume mounted. The move
 * stays in `stopping` for at least one step, so that no task that was just being launched is missed.
 */
export function stopSharedUsers(pass: Pass, move: VolumeMove): VolumeMove {
  if (move.state === 'waiting') {
    const obstacle = whyNotStop(pass, move);
    return obstacle === null ? { ...move, state: 'stopping', message: '' } : { ...move, message: obstacle };
  }
  const owners = borrowersOf(pass.world, move.from.reservation).map(({ owner }) => owner);
  pass.watches.push(...owners);
  if (owners.length === 0) return { ...move, state: 'copying', message: '' };
  return {
    ...move,
    message: `waits for the tasks of ${nameSome(owners.map((one) => splitOwner(one).name))} to end`,
  };
}
