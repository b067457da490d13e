// Tells the code in volumes/core what to reserve for a stateful instance, and when the instance may stop for a move.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { Want } from '../engine/core.js';
import { demandOf, requestOf, storedGrant } from '../launch/index.js';
import { describeSplit, volumeOwners } from '../volumes/core/lookup.js';
import { whyNotStop } from '../volumes/core/move-groups.js';
import { isRestore, isUnderWay, type VolumeMove } from '../volumes/core/move-records.js';
import type { Mover } from '../volumes/core/move-steps.js';
import { valueConstraints } from '../volumes/core/placing.js';
import { reserveWant, type ReservationNeeds } from '../volumes/core/reservations.js';
import { slotFault } from '../volumes/core/slots.js';
import { sharedVolume } from '../compat/stored-volumes.js';
import { instanceVolumeName } from '../volumes/volume.js';
import { countToResume } from './autoscale.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import type { Slot } from './records.js';
import type { Rollout } from './rollout.js';

function needsOf({ world }: Pass, spec: ServiceSpec): ReservationNeeds {
  return {
    role: spec.role,
    demand: demandOf(spec),
    ports: spec.ports,
    volumes: spec.volumes,
    request: (ports) => requestOf({ ...spec, ports }, storedGrant(world, spec)),
  };
}

/**
 * Returns a request for the resources that the ordinal's reservation lacks, or null. A new reservation goes to the agent of the
 * spec's shared volumes, if it has any.
 */
export function reservationWant(
  pass: Pass,
  spec: ServiceSpec,
  ordinal: number,
  slot: Slot | null,
): Want | null {
  const want = reserveWant(pass.world, pass.records, needsOf(pass, spec), ordinal, slot);
  const [use] = spec.sharedVolumes;
  if (want === null || slot !== null || use === undefined) return want;
  return {
    ...want,
    request: { ...want.request, agentId: sharedVolume(pass.world, use.from)?.place?.agentId },
  };
}

/** Returns why an ordinal can get no reservation for the spec or cannot use its own, or null if nothing is wrong. */
export function instanceFault(pass: Pass, spec: ServiceSpec, slot: Slot | null): string | null {
  const { world, records } = pass;
  const name = instanceVolumeName({ name: records.name, ordinal: slot?.ordinal ?? 0 });
  const fault = slot && slotFault(world, slot, spec.role, name);
  if (fault !== null) return fault;
  pass.watches.push(...volumeOwners(spec.sharedVolumes));
  for (const { from } of spec.sharedVolumes) {
    const { place, lastMove } = sharedVolume(world, from) ?? {};
    if (place?.role !== spec.role) return `waits for the volume ${from} to be placed`;
    if (slot === null && isUnderWay(lastMove)) return `waits for the volume ${from} to be moved`;
    if (slot !== null && slot.agentId !== place.agentId)
      return `cannot start: ${describeSplit(from, name, place.agentId)}`;
  }
  return null;
}

/** Returns how many instances the service has, or will have once started. Infinity if scaled to 0, as any ordinal may return. */
export function returningCount({ count, desired, status }: Rollout): number {
  return count || countToResume(desired, status) || Infinity;
}

export function instanceMover(rollout: Rollout): Mover {
  const { pass, spec } = rollout;
  return {
    needs: needsOf(pass, spec),
    subject: ({ ordinal }) => `instance ${ordinal}`,
    // When a cluster's rebuild restores a volume that a scale-down left behind, drop constraints such as UNIQUE, so that the
    // rebuild need not wait for another host.
    choose: (want, move) =>
      isRestore(move) && move.restore.retries && move.ordinal >= returningCount(rollout)
        ? { ...want, request: { ...want.request, constraints: valueConstraints(spec) } }
        : want,
    isUsed: (move) => memberOf(pass, move) !== undefined,
    stopUsers: (move) => stopInstance(rollout, move),
  };
}

function memberOf(pass: Pass, { ordinal }: VolumeMove): ServiceMember | undefined {
  return pass.members.find(({ instance }) => instance.ordinal === ordinal);
}

function stopInstance(rollout: Rollout, move: VolumeMove): VolumeMove {
  const member = memberOf(rollout.pass, move);
  if (member === undefined) return { ...move, state: 'copying', message: '' };
  const obstacle = isActive(member) ? whyNotStop(rollout.pass, move) : null;
  if (obstacle !== null) return { ...move, state: 'waiting', message: obstacle };
  // Wait for the disruption budget, unless the move includes shared volumes: such a move stops all their users at once.
  if (isActive(member) && move.group === undefined && !mayStop(rollout, member))
    return { ...move, state: 'waiting', message: 'waits for the disruption budget (maxUnavailable)' };
  rollout.stop(member);
  return { ...move, state: 'stopping', message: '' };
}

function mayStop(rollout: Rollout, member: ServiceMember): boolean {
  const { pass, count, spec } = rollout;
  // Ignore the disruption budget if the host is shutting down, since the instance stops anyway.
  if (pass.world.agent(member.instance.agentId)?.shutdown) return true;
  const others = pass.members.filter((one) => one !== member && rollout.isAvailable(one));
  return !member.passing || others.length >= count - spec.maxUnavailable;
}
