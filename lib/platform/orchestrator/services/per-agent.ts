// A service with one instance on each agent: the old instance stops before the new one starts.
import type { Want } from '../engine/core.js';
import { isLost, takesTasks, type EngineAgent, type World } from '../engine/world.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { constraintTest } from './constraints.js';
import { servicesLeavingFirst } from './drain-order.js';
import { instanceWant } from './launches.js';
import { isActive, type ServiceMember } from './pass.js';
import type { Instance } from './records.js';
import type { Rollout } from './rollout.js';
import { isOnStoppingHost, leaveStoppingHosts } from './host-shutdown.js';

/** Returns the agents that should have an instance. An agent that takes no new tasks counts only if it already has an instance. */
export function agentsFor(world: World, spec: ServiceSpec, members: readonly ServiceMember[]): EngineAgent[] {
  const meetsConstraints = constraintTest(spec);
  const occupied = new Set(members.map(({ instance }) => instance.agentId));
  return world.agents().filter((agent) => {
    if (agent.mode === 'draining' || isLost(agent)) return false;
    if (!occupied.has(agent.id) && !takesTasks(agent)) return false;
    return meetsConstraints(agent);
  });
}

export function stepPerAgent(rollout: Rollout): void {
  const { pass, count, quota, fallback } = rollout;
  pass.watches.push('agents');
  const agents = rollout.desired.stopped ? [] : agentsFor(pass.world, rollout.spec, pass.members);
  const vacant = new Set(agents.map(({ id }) => id));
  const placed: ServiceMember[] = [];
  for (const member of pass.members.filter((one) => isActive(one) && one.phase !== 'unreachable')) {
    // Skip an instance on a lost agent, even before its tasks are marked unreachable: it may be fine when the agent returns.
    if (isLost(pass.world.agent(member.instance.agentId))) continue;
    if (vacant.delete(member.instance.agentId)) placed.push(member);
    else stopInTurn(rollout, member);
  }
  const old = placed.filter((one) => !rollout.isCurrent(one));
  let places = quota - (placed.length - old.length);
  const occupied = new Set(pass.members.map(({ instance }) => instance.agentId));
  for (const agentId of vacant) {
    const version = places-- > 0 ? rollout.desired : fallback;
    if (version === null || occupied.has(agentId) || rollout.obstacleTo(version) !== null) continue;
    const launch = (more: Partial<Instance>): Want => instanceWant(rollout, version, more, agentId);
    pass.wants.push(...rollout.pins.admit(version, rollout.retries.wants(version.hash, agentId, 1, launch)));
  }
  const available = placed.filter((one) => rollout.isAvailable(one)).length;
  const replaceable = old
    .filter(({ instance }) => takesTasks(pass.world.agent(instance.agentId)))
    .toSorted((a, b) => Number(a.passing) - Number(b.passing));
  const allowance = available - Math.min(rollout.minHealthy, count - 1);
  rollout.stopWithin(replaceable, allowance, places, (member) => rollout.pull.pullBeside(member));
}

/** Stops an instance. If the only reason is that its agent is draining, it first waits for the other services to leave that agent. */
function stopInTurn(rollout: Rollout, member: ServiceMember): void {
  const { pass, spec, desired } = rollout;
  const agent = pass.world.agent(member.instance.agentId);
  const mayStay = agent?.mode === 'draining' && !desired.stopped && constraintTest(spec)(agent);
  if (mayStay && isOnStoppingHost(pass.world, member)) return leaveStoppingHosts(rollout, [member]);
  const awaited = mayStay ? servicesLeavingFirst(pass.world, spec, agent.id) : [];
  if (awaited.length === 0) rollout.stop(member);
  pass.watches.push(...awaited);
}
