import { isActive } from './pass.js';
import { reportedDigests } from './pins.js';
import type { Rollout } from './rollout.js';

/**
 * Stops the instances whose image digest differs from the pinned one, within the disruption budget, so that they are replaced. A
 * digest can differ if the instance's agent was silent when it was pinned.
 */
export function stopOtherBuilds(rollout: Rollout): void {
  const { pass, status, count } = rollout;
  const pins = status.pins?.[rollout.desired.hash];
  if (pins === undefined) return;
  const current = pass.members.filter((one) => isActive(one) && rollout.isCurrent(one));
  const others = current.filter((one) =>
    reportedDigests(pass, one).some(([image, digest]) => pins[image] !== digest),
  );
  if (others.length === 0) return;
  const serving = pass.members.filter((one) => rollout.isServing(one)).length;
  rollout.stopWithin(others, serving - count + rollout.drainBudget);
}
