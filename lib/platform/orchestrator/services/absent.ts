// Counts the instances that a deployment does not wait for, because their agents are lost and no version could run them. A "place"
// is the capacity for one instance.
import { hasReplicas, unreachablePolicy, type ServiceSpec } from '../../../workloads/spec/index.js';
import { WAITING_PART, type WaitingRecord } from '../engine/core.js';
import { partKey } from '../engine/records.js';
import { isLost, takesTasks, type EngineAgent } from '../engine/world.js';
import { countToResume } from './autoscale.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import type { Deployment, DesiredService, Scaling, ServiceStatusRecord } from './records.js';

function isPresent(member: ServiceMember): boolean {
  return isActive(member) && member.phase !== 'unreachable';
}

type Places = Required<Pick<Deployment, 'placed' | 'vacant' | 'lost'>>;

export function placesAtStart(
  pass: Pass,
  desired: DesiredService,
  before: ServiceStatusRecord | null,
): Places {
  const { state, placed = 0, vacant = 0, lost = [] } = before?.deployment ?? {};
  if (before === null || state !== 'complete') return { placed, vacant, lost };
  const had = Math.min(before.count, countToResume(desired, before));
  const missing = had - pass.members.filter(isPresent).length - pass.records.failedPlaces().length;
  return { placed: before.count, vacant: Math.max(0, missing), lost: [] };
}

/**
 * Returns the deployment with autoscaling's change added to `vacant`, the number of instances that may stay missing. So the
 * deployment does not fail if the added instances fit nowhere.
 */
export function withAutoscaledPlaces(
  { deployment, autoscale }: ServiceStatusRecord,
  next: Scaling | null,
): Deployment {
  if (next === null || autoscale?.from !== next.from || deployment.state === 'complete') return deployment;
  const added = next.count - autoscale.count;
  if (added === 0) return deployment;
  const { placed = 0, vacant = 0 } = deployment;
  return { ...deployment, placed: placed + Math.max(0, added), vacant: Math.max(0, vacant + added) };
}

/**
 * Returns the deployment's counts of instances, brought up to date: the most that were placed at once (`placed`), those missing
 * since it began (`vacant`), and those on lost or draining agents (`lost`).
 */
export function placesNow(pass: Pass, deployment: Deployment, count: number): Places {
  const { hash, placed = 0, lost = [] } = deployment;
  const { world, members, found } = pass;
  const earlier = lost.filter(([agentId]) => isAway(world.agent(agentId)));
  const latest = placesOf(
    found.filter(
      ({ instance: { agentId, replacedMs, evictedMs } }) =>
        (isLost(world.agent(agentId)) && replacedMs === undefined) || evictedMs !== undefined,
    ),
  );
  const staying = members.filter(
    (one) =>
      one.instance.hash === hash &&
      isActive(one) &&
      (one.instance.replacedMs ?? one.instance.evictedMs) === undefined,
  );
  return {
    placed: Math.max(placed, staying.length),
    vacant: stillVacant(pass, deployment, count),
    lost: sum(latest) > sum(earlier) ? latest : earlier,
  };
}

/** Returns how many of the instances that were missing when the deployment began are still missing. Any ready version counts. */
function stillVacant({ members }: Pass, { placed = 0, vacant = 0 }: Deployment, count: number): number {
  if (vacant === 0) return 0;
  const ready = members.filter(
    (one) => isPresent(one) && one.instance.readyMs !== undefined && one.instance.evictedMs === undefined,
  );
  return Math.min(vacant, Math.max(0, Math.min(placed, count) - sum(placesOf(ready))));
}

function isAway(agent: EngineAgent | null): boolean {
  return isLost(agent) || agent?.mode !== 'active' || agent.fault !== undefined;
}

function sum(lost: Places['lost']): number {
  return lost.reduce((all, [, places]) => all + places, 0);
}

/** Counts the instances on each agent. Where an agent runs several versions, only the version with the most instances counts. */
function placesOf(members: readonly ServiceMember[]): Places['lost'] {
  const [counts, places] = [new Map<string, number>(), new Map<string, number>()];
  for (const { instance } of members) {
    const key = `${instance.agentId} ${instance.hash}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
    places.set(instance.agentId, Math.max(counts.get(key)!, places.get(instance.agentId) ?? 0));
  }
  return [...places];
}

/** Returns how many instances may be missing when the deployment completes. At least one instance is always required. */
export function absentCount(
  pass: Pass,
  spec: ServiceSpec,
  { deployment, count }: ServiceStatusRecord,
): number {
  if (spec.instances === 'per-agent' || deployment.state === 'complete') return 0;
  const absent = spec.stateful ? absentOrdinals(pass, count) : absentReplicas(pass, deployment, count);
  return Math.max(0, Math.min(absent, count - 1));
}

function absentOrdinals({ world, records, members }: Pass, count: number): number {
  const present = new Set(members.filter(isPresent).map(({ instance }) => instance.ordinal));
  return records
    .slots()
    .filter(({ ordinal, target }) => ordinal < count && target !== undefined && !present.has(ordinal))
    .filter(({ agentId }) => !takesTasks(world.agent(agentId))).length;
}

function absentReplicas(pass: Pass, deployment: Deployment, count: number): number {
  const { placed, vacant, lost } = placesNow(pass, deployment, count);
  // If some instances were never placed at all, excuse none: the deployment must fail, whatever else is lost.
  if (placed < count) return 0;
  const current = pass.members.filter((one) => one.instance.hash === deployment.hash && isActive(one));
  // Until `replaceAfter` has passed, nobody knows whether a lost instance fits elsewhere. So let such an instance be missing only
  // if no instance of an old version is left.
  const awaited = hasOld(pass, deployment)
    ? []
    : current.filter((one) => isAwaited(one) && one.instance.readyMs !== undefined);
  const unfilled = count - current.filter(isPresent).length;
  const unplaceable = launchObstacle(pass) === 'room' ? unfilled : awaited.length;
  return Math.min(Math.max(vacant, sum(lost)), unfilled, unplaceable);
}

function isAwaited(member: ServiceMember): boolean {
  return isActive(member) && !isPresent(member) && member.instance.replacedMs === undefined;
}

function hasOld({ members }: Pass, { hash }: Deployment): boolean {
  return members.some((one) => one.instance.hash !== hash && isPresent(one));
}

/** Whether an instance of the deployment's version is unreachable and will be replaced. The deadline pauses meanwhile. */
export function awaitsReplacement({ members }: Pass, spec: ServiceSpec, { hash }: Deployment): boolean {
  if (!hasReplicas(spec) || unreachablePolicy(spec).replaceAfter === 'never') return false;
  return members.some((one) => one.instance.hash === hash && isAwaited(one));
}

/** Returns what keeps the engine from launching an instance, or undefined if instances at most wait for their turn. */
export function launchObstacle({
  world,
  records,
}: Pick<Pass, 'world' | 'records'>): WaitingRecord['obstacle'] {
  return world.record<WaitingRecord>(partKey(records.key, WAITING_PART))?.value.obstacle;
}

/** Returns why an agent takes no tasks, as a clause to follow its name, such as `which is draining`. */
export function whyUnusable({ mode, status, fault, silence, shutdown }: EngineAgent): string {
  if (shutdown !== undefined) return 'whose host was shut down';
  if (mode !== 'active') return `which is ${mode}`;
  if (status !== 'connected') return `which is ${status}`;
  return silence === undefined ? `which cannot start tasks: ${fault}` : 'which is silent';
}
