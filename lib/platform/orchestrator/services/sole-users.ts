// Handles a service's only instance if it must end before its successor starts, because it writes to a network share, has a device
// or has `update.stopFirst`. Such an instance is called a sole user.
import { take } from '../../../base/resources/index.js';
import { exclusiveSources, stopsBeforeSuccessor, type ServiceSpec } from '../../../workloads/spec/index.js';
import { resourcesOf } from '../engine/amounts.js';
import { splitOwner } from '../engine/records.js';
import { usableBy } from '../engine/capacities.js';
import { ownerOf } from '../engine/records.js';
import { scopeOf } from '../engine/scope.js';
import { takesTasks } from '../engine/world.js';
import { findDirectPorts, requestOf } from '../launch/index.js';
import { nameSome, liveSpec } from '../volumes/core/users.js';
import { isOnStoppingHost } from './host-shutdown.js';
import type { ServiceMember, Pass } from './pass.js';
import type { Instance } from './records.js';
import type { Rollout } from './rollout.js';
import { suitabilityTest } from './standbys.js';

/** How often to look again for an agent with space, since a gain in capacity causes no step. */
const REVIEW_MS = 5_000;

/** Returns how many instances may start: 0 or 1 if the only instance must end before its successor starts, and otherwise Infinity. */
export function placesForSoleUser({ pass, spec: desired }: Rollout, spec: ServiceSpec): number {
  // Use the current number of instances, since an earlier version that fills in may have had another.
  if (!stopsBeforeSuccessor({ ...spec, instances: desired.instances, autoscale: desired.autoscale }))
    return Infinity;
  const isTaken = pass.members.some(
    ({ instance }) =>
      (spec.update.stopFirst || instance.exclusive !== undefined) && instance.replacedMs === undefined,
  );
  return isTaken || pass.wants.length > 0 || awaitsDeleted(pass, spec) ? 0 : 1;
}

/**
 * Whether a deleted service, such as this one under its old name, still uses one of the
 * spec's shares or devices. Adds a note if so.
 */
function awaitsDeleted(pass: Pass, spec: ServiceSpec): boolean {
  const { world } = pass;
  const sources = exclusiveSources(spec);
  if (sources.length === 0) return false;
  const leavers = world
    .owners()
    .filter(
      (owner) =>
        liveSpec(world, owner) === null &&
        world
          .parts<Instance>(owner, 'instance/')
          .some(({ value }) => value.exclusive?.some((one) => sources.includes(one))),
    );
  if (leavers.length === 0) return false;
  pass.watches.push(...leavers);
  pass.notes.push(
    `waiting for ${nameSome(leavers.map((one) => splitOwner(one).name))} to leave a network share or a device`,
  );
  return true;
}

/** Whether `update.stopFirst` would stop the only instance for a version that no agent can run. Adds a note if so. */
export function lacksAgentForSuccessor({ pass, spec, desired, count }: Rollout): boolean {
  if (count === 0 || !spec.update.stopFirst || !stopsBeforeSuccessor(spec)) return false;
  const isSuitable = suitabilityTest(pass.world, desired);
  if (pass.world.agents().some((agent) => takesTasks(agent) && isSuitable(agent))) return false;
  pass.watches.push('agents');
  pass.notes.push(
    "its only instance keeps running, since no active agent has the new version's resources, constraints and access to the host",
  );
  return true;
}

/** Stops a service's only instance on a draining agent once another agent has room for its replacement, which cannot start first. */
export function evictSoleUser(rollout: Rollout, evicted: readonly ServiceMember[]): void {
  const { pass, spec } = rollout;
  const movable = evicted.filter((one) => spec.maxUnavailable > 0 || isOnStoppingHost(pass.world, one));
  if (movable.length === 0) return;
  const obstacle = successorObstacle(rollout);
  if (obstacle === null) return movable.forEach((one) => rollout.stop(one));
  pass.notes.push(`its only instance stays on a draining agent: ${obstacle}`);
  pass.watches.push('agents');
  pass.stepAgainIn(REVIEW_MS);
}

function successorObstacle(rollout: Rollout): string | null {
  const { world } = rollout.pass;
  const version = rollout.quota > 0 ? rollout.desired : rollout.fallback;
  if (version === null) return 'no version of the service may start now';
  const { spec, grant } = version;
  const isSuitable = suitabilityTest(world, version);
  const scope = scopeOf(world, ownerOf('service', spec.name), spec.role);
  const demand = resourcesOf(requestOf(spec, grant, findDirectPorts(world, spec, grant)));
  const fits = world.agents().some((agent) => {
    if (!takesTasks(agent) || !isSuitable(agent)) return false;
    const unused = usableBy(scope, world.capacities?.of(agent.id)?.unused ?? []);
    return take(unused, demand).missing.length === 0;
  });
  return fits ? rollout.obstacleTo(version) : 'no other agent could run it now';
}
