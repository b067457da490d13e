// A service of interchangeable instances: new ones start before old ones stop.
import { instanceWant } from './launches.js';
import { isActive, type Member } from './pass.js';
import type { Version } from './records.js';
import type { Rollout } from './rollout.js';

/** An instance on a draining agent waits this long for its replacement to be placed. Then the disruption budget applies. */
const PLACEMENT_MS = 3_000;

export function stepReplicas(rollout: Rollout): void {
  const { pass, count, quota, fallback } = rollout;
  const active = pass.members.filter((one) => isActive(one) && !isGivenUp(rollout, one));
  const staying = active.filter((one) => !rollout.isEvicted(one));
  const current = staying.filter((one) => rollout.isCurrent(one));
  const old = staying.filter((one) => !rollout.isCurrent(one));
  const serving = (): number => active.filter((one) => rollout.isServing(one)).length;
  // Constraints such as UNIQUE would otherwise keep a replacement from starting.
  const counted = new Set(current);
  for (const member of pass.members)
    if (!counted.has(member)) pass.uncounted.add(pass.records.keyOf('instance', member.instance.id));

  for (const member of surplus(rollout, current, quota)) rollout.stop(member);
  let missing = Math.max(0, quota - current.length);
  if (fallback === null && quota === count) {
    retire(rollout, old, current);
    missing = Math.min(missing, headroom(rollout));
  } else {
    // Canaries and the idle side of a blue/green deployment come on top of the old instances.
    const places = rollout.gated ? count : count - quota;
    const spare = surplus(rollout, old, places);
    stopAbove(rollout, spare, serving() - Math.min(rollout.minHealthy, count));
    if (fallback !== null) spawn(rollout, fallback, places - old.length);
  }
  spawn(rollout, rollout.desired, missing);

  const evicted = active.filter((one) => rollout.isEvicted(one));
  const stuck = pass.wants.length > 0 || !rollout.maySpawn;
  const overdue =
    stuck && evicted.some(({ instance }) => pass.reached((instance.evictedMs ?? pass.nowMs) + PLACEMENT_MS));
  stopAbove(rollout, evicted, serving() - count + (overdue ? rollout.spec.maxUnavailable : 0));
}

/** Whether it has been unreachable for so long that another takes its place. After longer still, it is forgotten. */
function isGivenUp({ pass, spec }: Rollout, member: Member): boolean {
  const { replaceAfter, forgetAfter } = spec.unreachable;
  if (member.phase !== 'unreachable' || replaceAfter === 'never') return false;
  const replacedMs = Math.max(...member.tasks.map(({ stateMs }) => stateMs)) + replaceAfter * 1000;
  if (!pass.reached(replacedMs)) return false;
  if (forgetAfter !== 'never' && pass.reached(replacedMs + forgetAfter * 1000) && !pass.isFull)
    pass.forget(member);
  return true;
}

/** Those beyond `keep` that are least missed: first what serves nobody, then versions that never proved good, then the newest. */
function surplus(rollout: Rollout, members: readonly Member[], keep: number): Member[] {
  if (members.length <= keep) return [];
  const worth = (one: Member): number =>
    4 * Number(rollout.isServing(one)) +
    2 * Number(one.instance.hash === rollout.status.stable?.hash) +
    Number(one.passing);
  return members
    .toSorted((a, b) => worth(b) - worth(a))
    .slice(keep)
    .reverse();
}

/** Stops all of `members` that serve nobody, and up to `allowance` of the others. */
function stopAbove(rollout: Rollout, members: readonly Member[], allowance: number): void {
  let left = allowance;
  for (const member of members) if (!rollout.isServing(member) || left-- > 0) rollout.stop(member);
}

/** Stops old instances as far as the healthy minimum allows. */
function retire(rollout: Rollout, old: readonly Member[], current: readonly Member[]): void {
  const { minHealthy, status } = rollout;
  const serving = [...old, ...current].filter((one) => rollout.isServing(one)).length;
  const replacements = current.filter((one) => rollout.isServing(one)).length;
  const isOut = ({ instance }: Member): boolean =>
    status.idle.includes(instance.hash) ||
    (instance.readyMs === undefined && instance.hash !== status.stable?.hash);
  for (const member of old) if (isOut(member)) rollout.stop(member);
  // An old instance that fails its check for a moment may be needed again, so it holds a place too.
  const holding = old.filter((one) => !isOut(one));
  const places = Math.max(0, minHealthy - replacements);
  stopAbove(rollout, surplus(rollout, holding, places), serving - minHealthy);
}

/** How many more instances may start while a deployment is under way. */
function headroom(rollout: Rollout): number {
  const { pass, count, minHealthy, spec } = rollout;
  const present = pass.members.filter((one) => one.phase !== 'unreachable' && !rollout.isEvicted(one));
  const settled =
    present.every((one) => rollout.isCurrent(one)) && rollout.status.deployment.state === 'complete';
  if (spec.update.strategy === 'blue-green' || settled) return Infinity;
  // With no surge and no instance to spare, nothing could ever be replaced.
  const surge = Math.max(rollout.maxSurge, minHealthy >= count ? 1 : 0);
  return count + surge - present.length;
}

function spawn(rollout: Rollout, version: Version, missing: number): void {
  if (missing <= 0 || !rollout.maySpawn) return;
  const want = instanceWant(rollout.pass.records, version);
  for (let i = 0; i < missing; i++) rollout.pass.wants.push(want);
}
