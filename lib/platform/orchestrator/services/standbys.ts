// A service's standby agents fetch its images beforehand, so that a replacement starts soon and needs no registry.
import { createHash } from 'node:crypto';
import { quantitiesByName, quantityOf } from '../../../base/resources/index.js';
import { containersOf, type ServiceSpec } from '../../../workloads/spec/index.js';
import { sharedSlots } from '../volumes/core/copies/members.js';
import { copySetOf, liveCopies } from '../volumes/core/copies/records.js';
import { isUsableBy, whyUnsuitable } from '../engine/capacities.js';
import { ownerOf } from '../engine/records.js';
import { scopeOf } from '../engine/scope.js';
import { takesTasks, type EngineAgent, type World } from '../engine/world.js';
import { withPinnedImage } from '../launch/container.js';
import { demandOf, requestOf } from '../launch/demand.js';
import { isActive, type Pass } from './pass.js';
import { constraintTest } from './constraints.js';
import type { ServiceStatusRecord, VersionRecord } from './records.js';

const STANDBYS = 2;
/** Services watch the agents only in a cluster up to this size. Beyond it, stepping all of them at each change would cost too much. */
const MOST_WATCHED_AGENTS = 50;
const REVIEW_MS = 60_000;

/** Returns the version's images whose digests are known, each as `IMAGE@DIGEST`. */
export function pinnedImages({ spec, hash }: VersionRecord, status: ServiceStatusRecord): string[] {
  const images = containersOf(spec).flatMap(
    (one) => withPinnedImage(one, status.pins?.[hash] ?? {}).image ?? [],
  );
  return images.filter((image) => image.includes('@'));
}

/** Returns the ids of the agents that pull the service's images in advance. A chosen agent stays while it qualifies. */
export function chooseStandbys(
  pass: Pass,
  desired: VersionRecord,
  status: ServiceStatusRecord,
): ServiceStatusRecord['standbys'] {
  const { spec } = desired;
  if (status.count === 0 || containersOf(spec).every(({ image }) => image === undefined)) return undefined;
  if (!isMovable(spec)) return agentsWithCopies(pass, desired);
  // Wait for the first deployment, since until then any chosen agent could get an instance instead.
  if (status.stable === null) return undefined;
  const agents = pass.world.agents();
  if (agents.length <= MOST_WATCHED_AGENTS) pass.watches.push('agents');
  else pass.hasAged(pass.nowMs, REVIEW_MS);
  const active = pass.members.filter(isActive).map(({ instance }) => instance);
  const occupied = new Set(active.flatMap(({ agentId, readyMs }) => (readyMs === undefined ? [] : agentId)));
  const couldRun = suitabilityTest(pass.world, desired);
  const qualifies = (agent: EngineAgent): boolean => !occupied.has(agent.id) && couldRun(agent);
  const chosen = (status.standbys ?? []).filter((id) => {
    const agent = pass.world.agent(id);
    // Keep the earlier standbys that still qualify, even disconnected ones, since those are usually just restarting.
    return agent !== null && (takesTasks(agent) || agent.status === 'disconnected') && qualifies(agent);
  });
  if (chosen.length < STANDBYS) {
    const others = agents.filter(
      (agent) => takesTasks(agent) && !chosen.includes(agent.id) && qualifies(agent),
    );
    chosen.push(...rotatedIds(spec.name, others).slice(0, STANDBYS - chosen.length));
  }
  return chosen.length === 0 ? undefined : chosen;
}

function agentsWithCopies({ world, records }: Pass, desired: VersionRecord): ServiceStatusRecord['standbys'] {
  const slots = [...records.slots(), ...sharedSlots(world, desired.spec.sharedVolumes)];
  const copies = slots.flatMap((slot) => copySetOf(world, slot) ?? []).flatMap(liveCopies);
  if (copies.length === 0) return undefined;
  const agents = copies
    .flatMap(({ agentId }) => world.agent(agentId) ?? [])
    .filter(suitabilityTest(world, desired));
  return [...new Set(agents.map(({ id }) => id))];
}

function isMovable({ stateful, instances, sharedVolumes }: ServiceSpec): boolean {
  return !stateful && instances !== 'per-agent' && sharedVolumes.length === 0;
}

/**
 * Returns a test of whether an empty agent could run the version. Images must not be sent to
 * a host that is closed to their service.
 */
export function suitabilityTest(
  world: World,
  { spec, grant }: VersionRecord,
): (agent: EngineAgent) => boolean {
  const scope = scopeOf(world, ownerOf('service', spec.name), spec.role);
  const [meetsConstraints, request] = [constraintTest(spec), requestOf(spec, grant)];
  const demand = [...quantitiesByName(demandOf(spec))];
  return (agent) => {
    if (!meetsConstraints(agent) || whyUnsuitable(request, agent) !== null) return false;
    const usable = agent.resources.filter((resource) => isUsableBy(scope, resource));
    return demand.every(([name, amount]) => quantityOf(usable, name) >= amount);
  };
}

/**
 * Returns the agents' ids, starting at one chosen by the service's name, so that different
 * services' images spread over the agents.
 */
function rotatedIds(service: string, agents: readonly EngineAgent[]): string[] {
  const ids = agents.map(({ id }) => id).sort();
  const first = createHash('sha256').update(service).digest().readUInt32BE() % ids.length;
  return [...ids.slice(first), ...ids.slice(0, first)];
}
