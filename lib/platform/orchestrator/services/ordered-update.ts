// Which instance of a stateful service is updated next.
import { launchObstacle } from './absent.js';
import { isActive, type ServiceMember } from './pass.js';
import { takesTasks } from '../engine/world.js';
import type { Slot } from './records.js';
import type { Rollout } from './rollout.js';

export interface OrdinalSeat {
  readonly ordinal: number;
  slot: Slot | null;
  readonly member: ServiceMember | null;
}

/**
 * Updates one ordinal at a time to the current version, the highest first, while all others are available or their agents are
 * absent. An instance that serves nobody goes first, so that a fix or a rollback is not held up by the instance that it is meant to
 * repair.
 */
export function updateInOrder(
  rollout: Rollout,
  seats: readonly OrdinalSeat[],
  unprepared: readonly OrdinalSeat[],
): void {
  const { pass, desired, spec } = rollout;
  const started = seats.filter(({ slot }) => slot?.target !== undefined);
  const outdated = started
    .filter(
      ({ slot, member }) =>
        slot!.target!.hash !== desired.hash ||
        (member?.instance.hash === desired.hash && isActive(member) && !rollout.isCurrent(member)),
    )
    .reverse();
  const updated = started.filter((seat) => !outdated.includes(seat));
  const isUp = ({ member }: OrdinalSeat): boolean => member !== null && rollout.isAvailable(member);
  const neverReady = ({ member }: OrdinalSeat): boolean => member?.instance.readyMs === undefined;
  const unproven = ({ slot }: OrdinalSeat): boolean => !rollout.ranWell(slot!.target!.hash);
  const canReturn = ({ slot }: OrdinalSeat): boolean => takesTasks(pass.world.agent(slot!.agentId));
  const inTransition = updated
    .filter(canReturn)
    .some(
      (seat) =>
        neverReady(seat) ||
        seat.member!.instance.killAtMs !== undefined ||
        (seat.member!.passing ? !isUp(seat) : seat.member!.instance.streak !== undefined && unproven(seat)),
    );
  const candidates = outdated.filter((seat) => !unprepared.includes(seat));
  // Whether an existing ordinal is waiting for a new slot. Unlike one that is being added, it was a member of the service's quorum.
  const isReplaced = (seat: OrdinalSeat): boolean =>
    !started.includes(seat) && seat.ordinal < (rollout.status.deployment.placed ?? 0);
  const isAway = (seat: OrdinalSeat): boolean => isReplaced(seat) || (seat.slot !== null && !canReturn(seat));
  const down = seats.filter((seat) => (started.includes(seat) ? !isUp(seat) : isAway(seat)));
  const away = down.filter(isAway);
  // Whether one more instance may stop while `others` instances are down: all of those must be on absent agents, and the disruption
  // budget must have room.
  const mayStop = (others: number): boolean =>
    others === away.length && others < Math.max(1, spec.maxUnavailable);
  // Hold the update while ordinals are being added, unless they fit nowhere: the update may then free capacity for them.
  const isGrowing =
    launchObstacle(pass) === undefined &&
    seats.some((seat) => !started.includes(seat) && (seat.slot === null || canReturn(seat)));
  const servesNobody = (seat: OrdinalSeat): boolean =>
    neverReady(seat) ||
    (unproven(seat) && !seat.member!.passing) ||
    (!isUp(seat) && mayStop(down.length - 1) && !(isGrowing && seat.member!.passing));
  const inTurn = (): OrdinalSeat | undefined =>
    candidates.filter(canReturn).find(servesNobody) ??
    (mayStop(down.length) && !isGrowing ? candidates.find(canReturn) : undefined);
  const next =
    candidates.find((seat) => neverReady(seat) && unproven(seat)) ?? (inTransition ? undefined : inTurn());
  if (updated.length >= rollout.quota) return;
  if (next === undefined) {
    const [first] = away;
    if (first !== undefined && candidates.some(canReturn) && !mayStop(away.length))
      pass.notes.push(
        `the update stops no instance while instance ${first.ordinal} is away; ${isReplaced(first) ? 'provide an agent for it' : `bring back its agent on ${first.slot!.host}`}, or raise maxUnavailable`,
      );
    return;
  }
  if (next.member !== null && !rollout.pull.pullBeside(next.member)) return;
  next.slot = { ...next.slot!, target: { version: desired.version, hash: desired.hash } };
  pass.write({ key: pass.records.keyOf('slot', next.ordinal), value: next.slot });
  if (next.member !== null && !rollout.isCurrent(next.member)) rollout.stop(next.member);
}
