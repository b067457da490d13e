// Steps a service of interchangeable instances. New instances start before old ones stop, unless the spec rules that out.
import { hasReplicas, stopsBeforeSuccessor, writesSharedVolume } from '../../../workloads/spec/index.js';
import type { Want } from '../engine/core.js';
import { launchObstacle } from './absent.js';
import { inKeepingOrder } from './balance.js';
import { giveUpLost } from './host-loss.js';
import { handsOverFiles, nearKeptFiles } from './kept-files.js';
import { instanceWant } from './launches.js';
import { isActive, type ServiceMember } from './pass.js';
import { settleMove } from './rebalance.js';
import type { Instance, VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';
import { placesForWriters } from './shared-volumes.js';
import { isOnStoppingHost, leaveStoppingHosts } from './host-shutdown.js';
import { evictSoleUser, lacksAgentForSuccessor, placesForSoleUser } from './sole-users.js';

/** An instance on a draining agent waits this long for its replacement to be placed. Then the disruption budget applies. */
export const PLACEMENT_MS = 3_000;
/** An instance on a stopping host waits this long for a slow replacement. It must still leave the routes before its agent stops it. */
const SHUTDOWN_WAIT_MS = 10_000;
/**
 * Time limits for moving an instance away to make space for a failed-over volume's users. The move is given up after `stuck` if the
 * replacement fails or fits nowhere, and after `slow` in any case. It is not tried again for `rest`.
 */
const YIELD_MS = { stuck: 15_000, slow: 600_000, rest: 3_600_000 } as const;

export function stepReplicas(rollout: Rollout): void {
  const { pass, count, quota, fallback } = rollout;
  endYields(rollout);
  const givenUp = giveUpLost(rollout, pass.members.filter(isActive));
  const active = pass.members.filter((one) => isActive(one) && !givenUp.has(one));
  const staying = active.filter((one) => !rollout.isEvicted(one));
  const current = staying.filter((one) => rollout.isCurrent(one));
  const old = staying.filter((one) => !rollout.isCurrent(one));
  const serving = (): number => active.filter((one) => rollout.isServing(one)).length;
  // Hide outgoing instances from placement, or constraints such as UNIQUE would keep their replacements from starting.
  const counted = new Set([...current, ...old.filter(({ instance }) => instance.hash === fallback?.hash)]);
  for (const member of pass.members)
    if (!counted.has(member)) pass.uncounted.add(pass.records.keyOf('instance', member.instance.id));

  stopSurplus(rollout, settleMove(rollout, current));
  let most = Infinity;
  if (fallback === null && quota === count) {
    retire(rollout, old, current);
    most = headroom(rollout);
  } else {
    // Only part of the instances may run the new version, so keep enough old ones. Canaries and the idle side of a blue/green
    // deployment run in addition to all old instances.
    const places = rollout.gated ? count : count - quota;
    rollout.stopWithin(surplus(rollout, old, places), serving() - rollout.minHealthy);
    if (fallback !== null) spawn(rollout, fallback, places - old.length, Infinity);
  }
  spawn(rollout, rollout.desired, quota - current.length, most);
  evict(rollout, active, serving());
}

function endYields({ pass, retries }: Rollout): void {
  for (const member of pass.members.filter(isActive)) {
    const { yieldsMs, stayedMs } = member.instance;
    if (stayedMs !== undefined && pass.hasAged(stayedMs, YIELD_MS.rest))
      pass.update(member, { stayedMs: undefined });
    if (yieldsMs === undefined || !pass.hasAged(yieldsMs, YIELD_MS.stuck)) continue;
    const fails = retries.arePending || pass.members.some((one) => !one.passing && one.instance.streak);
    if (fails || launchObstacle(pass) !== undefined || pass.hasAged(yieldsMs, YIELD_MS.slow))
      pass.update(member, { yieldsMs: undefined, stayedMs: pass.nowMs });
    else pass.stepAgainIn(YIELD_MS.stuck);
  }
}

/**
 * Stops the instances that must leave their agents, normally once their replacements are available. On a draining agent, a
 * replacement that is not placed in time lets an instance stop within the disruption budget. An instance that must end before its
 * successor starts, or whose host shuts down, follows the rules of `evictSoleUser` or `leaveStoppingHosts`.
 */
function evict(rollout: Rollout, active: readonly ServiceMember[], serving: number): void {
  const { pass, count, retries } = rollout;
  const evicted = active.filter((one) => isActive(one) && rollout.isEvicted(one));
  if (stopsBeforeSuccessor(rollout.spec) && hasReplicas(rollout.spec)) return evictSoleUser(rollout, evicted);
  const drained = evicted.filter((one) => !isOnStoppingHost(pass.world, one));
  // Do not use the disruption budget while replacements fail, since nothing would bring back an instance that stops.
  const overdue =
    (pass.wants.length > 0 || evicted.some(({ instance }) => instance.shares !== undefined)) &&
    !retries.arePending &&
    drained.some(({ instance }) => pass.hasLasted(instance.evictedMs ?? pass.nowMs, PLACEMENT_MS));
  // Spend the disruption budget only on drains, and not on an instance that moves to free resources for a volume's users.
  const leaving = overdue ? drained.filter(({ instance }) => instance.evictedMs !== undefined) : evicted;
  rollout.stopWithin(leaving, serving - (count - retries.givenUp) + (overdue ? rollout.drainBudget : 0));
  leaveStoppingHosts(rollout, evicted, pass.wants.length > 0 ? PLACEMENT_MS : SHUTDOWN_WAIT_MS);
}

/** Stops the current version's surplus instances, but keeps one extra for each that has only just recovered and may fail again. */
function stopSurplus(rollout: Rollout, current: readonly ServiceMember[]): void {
  const spare = new Set(surplus(rollout, current, rollout.quota));
  if (spare.size === 0) return;
  const doubtful = current.filter((one) => !spare.has(one) && isInDoubt(rollout, one));
  for (const member of [...spare].slice(0, Math.max(0, spare.size - doubtful.length))) rollout.stop(member);
}

/** Whether the instance has only just come back. It may have died with its host, which its agent has yet to report. */
function isInDoubt(rollout: Rollout, member: ServiceMember): boolean {
  return member.passing && member.instance.recoveredMs !== undefined && !rollout.isAvailable(member);
}

/** Returns the instances beyond the best `keep`, the least useful first, such as those that serve nobody. */
function surplus(rollout: Rollout, members: readonly ServiceMember[], keep: number): ServiceMember[] {
  if (members.length <= keep) return [];
  // Rates from 0 to 1 how doubtful an instance is: the more recently it has recovered, the higher.
  const { world, nowMs } = rollout.pass;
  const doubt = (one: ServiceMember): number =>
    isInDoubt(rollout, one)
      ? 1 / (1 + Math.max(0, world.ageMs(one.instance.recoveredMs ?? nowMs, nowMs)))
      : 0;
  const worth = (one: ServiceMember): number =>
    8 * Number(rollout.isServing(one)) +
    4 * Number(rollout.ranWell(one.instance.hash)) +
    (one.passing ? 2 - doubt(one) : 0);
  return inKeepingOrder(world, rollout.spec, members, worth).slice(keep).reverse();
}

/** Stops old instances as far as the healthy minimum allows. */
function retire(rollout: Rollout, old: readonly ServiceMember[], current: readonly ServiceMember[]): void {
  const { status, count, spec } = rollout;
  if (old.length > 0 && lacksAgentForSuccessor(rollout)) return;
  // Let at least one old instance stop before its successor starts, if the two cannot run together: the instance writes to a shared
  // volume or share, hands over files, or has `stopFirst`.
  const stopsFirst =
    writesSharedVolume(spec) || stopsBeforeSuccessor(spec) || old.some((one) => handsOverFiles(rollout, one));
  const minHealthy = Math.min(rollout.minHealthy, stopsFirst ? Math.max(0, count - 1) : count);
  const serving = [...old, ...current].filter((one) => rollout.isServing(one)).length;
  const replacements = current.filter((one) => rollout.isServing(one)).length;
  const isOut = ({ instance, passing }: ServiceMember): boolean =>
    status.idle.includes(instance.hash) ||
    (!passing &&
      !rollout.ranWell(instance.hash) &&
      (instance.readyMs === undefined || instance.streak !== undefined));
  for (const member of old) if (isOut(member)) rollout.stop(member);
  // Hold on to an old instance that only fails its check for a moment, since it may be needed for the healthy minimum again.
  const holding = old.filter((one) => !isOut(one));
  const passing = holding.find((one) => one.passing);
  const stopsUntried = holding.length > minHealthy && current.every(({ phase }) => phase === 'starting');
  if (stopsUntried && passing && !rollout.pull.pullBeside(passing)) return;
  const places = Math.max(0, minHealthy - replacements);
  rollout.stopWithin(surplus(rollout, holding, places), serving - minHealthy);
}

/** Returns how many more instances may start within the surge limit. Infinity between deployments and for blue/green. */
function headroom(rollout: Rollout): number {
  const { pass, count, minHealthy, spec } = rollout;
  const present = pass.members.filter((one) => one.phase !== 'unreachable' && !rollout.isEvicted(one));
  const settled =
    present.every((one) => rollout.isCurrent(one)) && rollout.status.deployment.state === 'complete';
  if (spec.update.strategy === 'blue-green' || settled) return Infinity;
  if (present.some((one) => handsOverFiles(rollout, one))) return count - present.length;
  // Allow at least one extra instance if none may stop, since otherwise nothing could ever be replaced.
  const surge = Math.max(rollout.maxSurge, minHealthy >= count ? 1 : 0);
  return count + surge - present.length;
}

/** Requests `vacant` missing instances of the version, but at most `most`, and none whose back-off still runs. */
function spawn(rollout: Rollout, version: VersionRecord, vacant: number, most: number): void {
  const { pass, retries, fallback, pins } = rollout;
  if (rollout.obstacleTo(version) !== null) return;
  // Do not replace a failing instance yet, since its back-off begins when it has ended.
  const failing = pass.members.filter((one) => one.instance.hash === version.hash && isFailing(one));
  const exceptAgentId = pass.members.find((one) => one.instance.yieldsMs !== undefined)?.instance.agentId;
  const launch = (more: Partial<Instance>): Want => {
    const want = { amongEquals: fallback !== null, ...instanceWant(rollout, version, more) };
    return exceptAgentId === undefined ? want : { ...want, request: { ...want.request, exceptAgentId } };
  };
  const leaving = pass.members.filter(
    (one) =>
      one.instance.hash === version.hash &&
      (one.instance.killAtMs !== undefined || rollout.isEvicted(one)) &&
      !rollout.inputs.isStale(one),
  );
  const wants = retries.wants(version.hash, null, vacant - failing.length, launch, leaving);
  const places =
    wants.length === 0
      ? 0
      : Math.min(most, placesForWriters(rollout, version.spec), placesForSoleUser(rollout, version.spec));
  const placeable = nearKeptFiles(rollout, version, wants.slice(0, Math.max(0, places)));
  for (const want of pins.admit(version, placeable)) pass.wants.push(want);
}

function isFailing({ instance, phase, tasks, culprit }: ServiceMember): boolean {
  if (phase !== 'ending' || instance.killAtMs !== undefined) return false;
  return culprit !== null || tasks.some(({ killRequested, healthy }) => !killRequested || healthy === false);
}
