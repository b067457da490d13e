// A deployment from its start to its end: promotion, the deadline and the rollback.
import { rollbackTarget } from '../claims/lifetime.js';
import { takesTasks } from '../engine/world.js';
import { awaitsReplacement, placesAtStart, placesNow } from './absent.js';
import { awaitRoutes } from './balancer-wait.js';
import { tooManyFailures } from './blame.js';
import { stepDependencies } from './dependencies.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import { closedPortsFault } from './port-check.js';
import {
  awaitsInstances,
  isHeld,
  isDeploymentOf,
  wantedInstances,
  type Deployment,
  type DesiredService,
  type ServiceStatusRecord,
  type VersionRecord,
} from './records.js';
import type { Rollout } from './rollout.js';
import type { RouteCheck } from './route-check.js';
import { verdictsOf, withVerdict } from './verdicts.js';
import { CANCELLED, isCancelled, revertedTo, versionWrites } from './versions.js';
import { beginWatch, stepWatch } from './watch.js';

const DEADLINE_PARTS = 20;
/** Progress of an image pull extends the deadline only for this many attempts, since a pull may always break off halfway. */
const COUNTED_PULL_ATTEMPTS = 3;

type Stall = Pick<Deployment, 'progressMs' | 'stalledMs'>;

/** Returns the status with a deployment of the current version and number of instances, starting one if there is none. */
export function beginDeployment(
  pass: Pass,
  desired: DesiredService,
  before: ServiceStatusRecord | null,
): ServiceStatusRecord {
  const { version, hash } = desired;
  const { nowMs } = pass;
  if (before !== null && isDeploymentOf(before.deployment, desired))
    return stepDependencies(pass, desired, { ...before, verdicts: verdictsOf(pass.records, before) });
  const last = before?.deployment;
  const instances = wantedInstances(desired);
  const fresh: Deployment = {
    version,
    hash,
    instances,
    state: last?.hash === hash && !isHeld(last) ? 'running' : 'blocked',
    message: '',
    awaitsInstances: false,
    startedMs: nowMs,
    finishedMs: 0,
    best: 0,
    progressMs: nowMs,
    failures: last?.version === version && last.finishedMs === 0 ? last.failures : 0,
    ...placesAtStart(pass, desired, before),
    ...((before?.count === 0 || (last?.state === 'blocked' && last.fromZero)) && { fromZero: true }),
  };
  // Keep a failed deployment failed if only the number of instances has changed.
  const deployment = last?.version === version && last.state === 'failed' ? { ...last, instances } : fresh;
  const empty = { stable: null, count: 0, backoff: null, lastFailure: null, autoscale: null, notes: [] };
  const kept = new Set(pass.records.versions().map((one) => one.hash));
  const known = Object.entries(verdictsOf(pass.records, before));
  return stepDependencies(pass, desired, {
    ...empty,
    ...before,
    deployment,
    verdicts: Object.fromEntries(known.filter(([one]) => kept.has(one))),
    ...(last?.hash !== hash && { restarts: 0, blamedMs: {} }),
    idle: idleOf(pass, desired, before),
  });
}

/** Returns the status with the deployment failed, if it was cancelled. The version is not marked as bad, so nothing is rolled back. */
export function withCancellation(
  { nowMs }: Pass,
  desired: DesiredService,
  status: ServiceStatusRecord,
): ServiceStatusRecord {
  const { deployment } = status;
  if (!isCancelled(desired) || deployment.finishedMs !== 0) return status;
  const held = isHeld(deployment) ? { ...deployment, unmet: true as const } : deployment;
  return failedWith({ ...status, deployment: held }, CANCELLED, nowMs);
}

function idleOf(pass: Pass, { hash, spec }: DesiredService, before: ServiceStatusRecord | null): string[] {
  const present = new Set(pass.members.filter(isActive).map(({ instance }) => instance.hash));
  const idle = (before?.idle ?? []).filter((one) =>
    pass.members.some(({ instance }) => instance.hash === one),
  );
  const live = [...present].filter((one) => !idle.includes(one));
  const waits = spec.update.strategy === 'blue-green' && live.length > 0 && !live.includes(hash);
  return [...idle.filter((one) => one !== hash), ...(waits ? [hash] : [])];
}

/** Advances the deployment, and returns the new status. It promotes or rolls back by writing the service's main record. */
export function advanceDeployment(
  rollout: Rollout,
  awaitsBalancer: boolean,
  routes: RouteCheck,
): ServiceStatusRecord {
  const { pass, desired } = rollout;
  const { status, fault } = stepWatch(rollout, rollout.status);
  const { deployment } = status;
  // Count the instances on lost hosts now, since their records may be deleted before the deployment can begin.
  if (isHeld(deployment))
    return {
      ...status,
      deployment: { ...deployment, lost: placesNow(pass, deployment, rollout.count).lost },
    };
  if (fault !== null && status.stable?.hash === desired.hash)
    return rolledBack(rollout, failedWith(status, fault, pass.nowMs));
  const pull = rollout.pull.state;
  if (pull.kind === 'failed') return failedBeforeStart(rollout, status, pull.message);
  if (routes.failure !== undefined && deployment.state !== 'failed') {
    // Fail the deployment but not the version: only the routes changed, so its hash is that of the working version.
    const failed = failedWith(status, routes.failure.message, pass.nowMs);
    if (desired.spec.update.autoRollback) writeRollback(rollout, failed, routes.failure.working);
    return failed;
  }
  if (deployment.state !== 'complete') return underWay(rollout, status, awaitsBalancer, routes.isPending);
  if (!getsFirstAgents(rollout, status)) return status;
  const again = { state: 'running', awaitsInstances: false, startedMs: pass.nowMs, finishedMs: 0 } as const;
  return underWay(
    rollout,
    { ...status, deployment: { ...deployment, ...again } },
    awaitsBalancer,
    routes.isPending,
  );
}

/** Fails a deployment whose image pull failed before any instance started. Without `autoRollback`, the next apply retries it. */
function failedBeforeStart(
  rollout: Rollout,
  status: ServiceStatusRecord,
  message: string,
): ServiceStatusRecord {
  const { pass, desired, spec } = rollout;
  const failed = failedWith(status, message, pass.nowMs);
  return spec.update.autoRollback
    ? rolledBack(rollout, withVerdict(failed, desired.hash, 'failed'))
    : { ...failed, deployment: { ...failed.deployment, unmet: true } };
}

/**
 * Whether a per-agent version that was deployed while no agent suited it now has agents. It
 * has never run, so it is deployed again.
 */
function getsFirstAgents({ desired, spec, count }: Rollout, status: ServiceStatusRecord): boolean {
  const isUntried = status.stable?.hash !== desired.hash && status.verdicts?.[desired.hash] !== 'failed';
  return spec.instances === 'per-agent' && count > 0 && isUntried;
}

function underWay(
  rollout: Rollout,
  status: ServiceStatusRecord,
  awaitsBalancer: boolean,
  awaitsProbe: boolean,
): ServiceStatusRecord {
  const { pass, desired, count, spec, absent } = rollout;
  const { nowMs, records } = pass;
  const { deployment } = status;
  const change = (
    changes: Partial<Deployment>,
    more: Partial<ServiceStatusRecord> = {},
  ): ServiceStatusRecord => ({
    ...status,
    ...more,
    deployment: { ...deployment, ...placesNow(pass, deployment, count), ...changes },
  });
  // Count a per-agent instance as done if its agent takes no tasks. It is replaced once the agent takes tasks again.
  const isStranded = (one: ServiceMember): boolean =>
    spec.instances === 'per-agent' &&
    pass.isHeardFrom(one) &&
    !takesTasks(pass.world.agent(one.instance.agentId));
  const isDone = (one: ServiceMember): boolean => rollout.isCurrent(one) || isStranded(one);
  const isCounted = (one: ServiceMember): boolean =>
    spec.instances !== 'per-agent' || rollout.pass.world.agent(one.instance.agentId)?.mode !== 'draining';
  const up = pass.members.filter((one) => isDone(one) && isCounted(one) && rollout.isAvailable(one));
  const available = up.length;
  const old = pass.members.filter((one) => !isDone(one) && one.phase !== 'unreachable');
  const leaving = pass.members.filter((one) => !isActive(one) && one.phase !== 'unreachable');
  const hasRun = count === 0 || up.some((one) => rollout.isCurrent(one));
  const isReplaced = hasRun && available >= count - absent && old.length + leaving.length === 0;
  const unconfirmedOn = isReplaced && !awaitsProbe ? awaitRoutes(pass, up, deployment.startedMs) : null;
  if (unconfirmedOn !== null) {
    const missing = count - available;
    const message =
      missing > 0 ? `${missing} of ${count} instances wait${missing === 1 ? 's' : ''} for an agent` : '';
    return beginWatch(
      rollout,
      change(
        { state: 'complete', message, finishedMs: nowMs, ...(unconfirmedOn.length > 0 && { unconfirmedOn }) },
        { idle: [] },
      ),
    );
  }
  if (deployment.state === 'failed') return rolledBack(rollout, status);
  const goal = Math.min(rollout.quota, count - absent);
  const hasPassed = hasRun && available >= goal;
  // Pause the deadline (`isAhead`) while the deployment only waits for a promotion, stopping instances, a load balancer, a pull or
  // `replaceAfter`.
  const pull = rollout.pull.state;
  const isAhead =
    awaitsBalancer ||
    pull.kind === 'pulling' ||
    (hasPassed && !awaitsProbe && (rollout.gated || !old.some(isActive))) ||
    awaitsReplacement(pass, spec, deployment);
  const pulledMs = lastPullProgressMs(rollout);
  const hasPulled = pulledMs > 0 && pulledMs !== deployment.pulledMs;
  const { deadline } = spec.update;
  // Detect a deployment that keeps entering and leaving `awaiting-promotion`, so that it does not get a new deadline each time.
  const isFlapping =
    deployment.state === 'awaiting-promotion' &&
    pass.world.ageMs(deployment.progressMs, nowMs) < (2 * deadline * 1000) / DEADLINE_PARTS;
  const hasProgressed =
    available > deployment.best || hasPulled || (!isAhead && !awaitsInstances(deployment) && !isFlapping);
  const share = `${available} of ${rollout.obstacle === null ? rollout.quota : count} instances`;
  const counts = `${share} are ready`;
  const crashes = tooManyFailures(desired, status, deployment.failures);
  const sinceProgress = hasProgressed ? { progressMs: nowMs, stalledMs: 0 } : deployment;
  const { isLate, ...stall } = measureStall(pass, sinceProgress, isAhead ? 0 : deadline * 1000);
  const delay = isLate ? `no progress for ${deadline} s: ${counts}` : closedPortsFault(rollout);
  if (crashes !== null || delay !== null) {
    const reason = crashes ?? [delay, ...pass.notes.slice(0, 1)].join('; ');
    // Mark the version as failed, unless it is the last deployed one and only ran out of time or has passed its watch.
    const isKnown = status.stable?.hash === desired.hash;
    const isExcused = isKnown && (crashes === null || status.verdicts?.[desired.hash] === 'proven');
    const checked = isExcused ? status : withVerdict(status, desired.hash, 'failed');
    const watch = isKnown && !isExcused ? undefined : status.watch;
    return rolledBack(rollout, failedWith({ ...checked, watch }, reason, nowMs));
  }
  const promoted = desired.promoted === true || spec.update.autoPromote || desired.cause === 'rollback';
  const running = {
    state: 'running',
    message: isAhead ? '' : old.length > 0 ? `${share} are updated` : counts,
    awaitsInstances: !isAhead,
    best: Math.max(available, deployment.best),
    ...(hasPulled && { pulledMs }),
    ...(pull.kind === 'pulled' && { pulledOn: pull.agentId }),
    ...stall,
  } as const;
  if (hasPassed && status.idle.includes(desired.hash) && (promoted || !rollout.gated))
    return change(running, { idle: [...new Set(old.map(({ instance }) => instance.hash))] });
  if (!hasPassed || !rollout.gated) return change(running);
  if (promoted) pass.write({ key: records.key, value: { ...desired, promoted: true } });
  return change(promoted ? running : { ...running, state: 'awaiting-promotion' });
}

/** Returns when a new instance's image pull last made progress, or 0 if no new instance is pulling. */
function lastPullProgressMs(rollout: Rollout): number {
  return rollout.pass.members
    .filter((one) => one.phase === 'starting' && rollout.isCurrent(one))
    .flatMap(({ instance, tasks }) => ((instance.streak ?? 0) < COUNTED_PULL_ATTEMPTS ? tasks : []))
    .reduce((lastMs, { pullSteps = 0, stateMs }) => (pullSteps > 0 ? Math.max(lastMs, stateMs) : lastMs), 0);
}

/**
 * Updates the time without progress, and says whether it has reached the deadline. Only time
 * that a leader has seen counts, so neither a wrong clock nor absent masters use up the
 * deadline. The total is saved in parts, so a change of leader loses little of it.
 */
export function measureStall(
  pass: Pass,
  { progressMs, stalledMs = 0 }: Stall,
  deadlineMs: number,
): Stall & { readonly isLate: boolean } {
  const partMs = Math.min(Math.ceil(deadlineMs / DEADLINE_PARTS), Math.max(0, deadlineMs - stalledMs));
  if (deadlineMs === 0 || !pass.hasLasted(progressMs, partMs))
    return { progressMs, stalledMs, isLate: false };
  const { world, nowMs } = pass;
  const totalMs = stalledMs + Math.min(world.ageMs(progressMs, nowMs), world.ledMs(nowMs));
  return { progressMs: nowMs, stalledMs: totalMs, isLate: totalMs >= deadlineMs };
}

function failedWith(status: ServiceStatusRecord, message: string, nowMs: number): ServiceStatusRecord {
  return { ...status, deployment: { ...status.deployment, state: 'failed', message, finishedMs: nowMs } };
}

/** Rolls back a failed version if `update.autoRollback` is set and an earlier version ran well. Returns the new status. */
function rolledBack(rollout: Rollout, status: ServiceStatusRecord): ServiceStatusRecord {
  const { pass, desired } = rollout;
  if (!desired.spec.update.autoRollback || status.verdicts?.[desired.hash] !== 'failed') return status;
  const good = rollbackTarget(pass.records, status);
  if (good === undefined) return status;
  writeRollback(rollout, status, good);
  if (good.hash === status.stable?.hash) return status;
  return { ...status, stable: { version: good.version, hash: good.hash }, watch: undefined };
}

function writeRollback({ pass, desired }: Rollout, status: ServiceStatusRecord, good: VersionRecord): void {
  const rollback = { of: desired.version, reason: status.deployment.message };
  pass.write(
    ...versionWrites(pass.records, { ...revertedTo(good, desired), cause: 'rollback', rollback }, pass.nowMs),
  );
}
