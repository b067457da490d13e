// Delays the kill of an instance, and the end of a deployment, until the load balancers have confirmed the new routes.
import { hasServicePorts } from '../../../workloads/spec/index.js';
import type { BalancerFacts } from '../engine/balancers.js';
import { isHeard, type World } from '../engine/world.js';
import type { ServiceMember, Pass } from './pass.js';

/** The longest wait for a confirmation. A load balancer that has been silent for this long is no longer awaited. */
const LIMIT_MS = 120_000;
/** A wait appears in the service's notes only after this long, since shorter waits are usual. */
const SHOWN_AFTER_MS = 2_000;
/** How often a waiting service is stepped, since the death of a load balancer causes no step of other services. */
const REVIEW_MS = 1_000;
const NAMED_HOSTS = 3;

/**
 * Delays the kill of stopped instances until the load balancers have confirmed the stop. A load balancer that lags may know only
 * those instances. Returns whether the service's notes show the wait.
 */
export function holdKills(pass: Pass): boolean {
  const passing = pass.members.filter((one) => one.passing);
  const stopped = passing.filter(({ instance }) => instance.killAtMs !== undefined);
  if (stopped.length === 0 || stopped.length === passing.length || behind(pass, Infinity).length === 0)
    return false;
  let isShown = false;
  for (const member of stopped) {
    const { id, stoppedMs, unroutedMs } = member.instance;
    if (stoppedMs === undefined || unroutedMs !== undefined) continue;
    const wait = awaitBalancers(pass, [instanceKey(pass, member)], stoppedMs);
    if (wait === 'over') pass.update(member, { unroutedMs: pass.nowMs });
    else pass.held.add(id);
    isShown ||= wait === 'shown';
  }
  return isShown;
}

/**
 * Returns null while a load balancer has yet to confirm the routes to the `available` instances. Once the wait is over, it returns
 * up to three hosts whose load balancers never confirmed.
 */
export function awaitRoutes(
  pass: Pass,
  available: readonly ServiceMember[],
  startedMs: number,
): string[] | null {
  if (available.length === 0) return [];
  const keys = [pass.records.key, ...available.map((one) => instanceKey(pass, one))];
  const sinceMs = available.reduce((ms, { instance }) => Math.max(ms, instance.steadyMs ?? 0), startedMs);
  if (awaitBalancers(pass, keys, sinceMs) !== 'over') return null;
  return hostNames(pass.world, behind(pass, storedRevision(pass.world, keys)));
}

/**
 * Returns `over` once the load balancers have confirmed the records with these keys, or the wait has timed out. Until then it
 * returns `brief`, or `shown` if the wait is long enough to appear in the service's notes.
 */
function awaitBalancers(pass: Pass, keys: readonly string[], sinceMs: number): 'over' | 'brief' | 'shown' {
  const { world, nowMs } = pass;
  const isUncommitted = keys.some((key) => pass.isWritten(key));
  const awaited = behind(pass, isUncommitted ? Infinity : storedRevision(world, keys)).filter(
    ({ heardMs }) => world.ledMs(nowMs) - heardMs < LIMIT_MS,
  );
  if (awaited.length === 0 || pass.hasAged(sinceMs, LIMIT_MS)) return 'over';
  pass.watches.push('balancers');
  pass.stepAgainIn(REVIEW_MS);
  if (isUncommitted || !pass.hasLasted(sinceMs, SHOWN_AFTER_MS)) return 'brief';
  const note = `waiting for the load balancer on ${hostNames(world, awaited).join(', ')} to confirm the new routes`;
  if (!pass.notes.includes(note)) pass.notes.push(note);
  return 'shown';
}

function behind({ world, records, nowMs }: Pass, revision: number): BalancerFacts[] {
  const spec = records.desired()?.spec;
  const isRouted = spec?.ports.some(
    ({ lb, protocol }) => lb !== undefined || (protocol === 'tcp' && hasServicePorts(spec)),
  );
  if (isRouted !== true) return [];
  return world.balancers
    .list(world.ledMs(nowMs))
    .filter((one) => one.revision < revision && runs(world, one));
}

function runs(world: World, { id, isTask }: BalancerFacts): boolean {
  const task = world.task(id);
  if (task === null) return !isTask;
  const isUp = task.state === 'TASK_RUNNING' && !task.killRequested && task.restarts?.down !== true;
  return isUp && isHeard(world.agent(task.agentId));
}

function hostNames(world: World, balancers: readonly BalancerFacts[]): string[] {
  const hosts = balancers.map(({ id, host }) => world.agent(world.task(id)?.agentId ?? '')?.hostname ?? host);
  return [...new Set(hosts)].toSorted().slice(0, NAMED_HOSTS);
}

function storedRevision(world: World, keys: readonly string[]): number {
  return keys.reduce((revision, key) => Math.max(revision, world.record(key)?.version ?? 0), 0);
}

function instanceKey({ records }: Pass, { instance }: ServiceMember): string {
  return records.keyOf('instance', instance.id);
}
