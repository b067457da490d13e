// Returns the instances that get traffic: the ready ones, and those that were ready when only the masters lost contact with them.
import { isGone, type World } from '../engine/world.js';
import { conditionOf, passedWhenLastHeard } from './condition.js';
import type { Instance, ServiceRecords } from './records.js';

export function instancesInTraffic(world: World, records: ServiceRecords): Instance[] {
  const { idle = [], count = 0 } = records.status() ?? {};
  const passing: Instance[] = [];
  const reached: Instance[] = [];
  const doubtful: Instance[] = [];
  for (const instance of records.instances()) {
    const agent = world.agent(instance.agentId);
    if (instance.killAtMs !== undefined || idle.includes(instance.hash) || isGone(agent)) continue;
    const condition = conditionOf(world, instance);
    if (condition.passing) passing.push(instance);
    else if (agent !== null && passedWhenLastHeard(condition, instance)) {
      // Keep the instance in traffic if other hosts reach it, or if its agent is back: its tasks stay unreachable for a moment
      // after that. If nobody knows, use it only when no other instance is left.
      if (agent.status !== 'unreachable' || agent.silence?.peers === 'reached') reached.push(instance);
      else if (agent.silence?.peers === 'unknown') doubtful.push(instance);
    }
  }
  const needed = reached.filter(({ replacedMs }) => replacedMs === undefined || passing.length < count);
  return passing.length + needed.length > 0 ? [...passing, ...needed] : doubtful;
}
