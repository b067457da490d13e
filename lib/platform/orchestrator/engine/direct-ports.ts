import type { api } from '../../../protocol/wire/index.js';
import type { RecordClaim, World } from './world.js';

type Ports = readonly api.TaskLaunchDirectPort[];

/**
 * Tracks, for one round of placement, the direct ports in use: host ports that are not among an agent's resources. If a round misses
 * a launch that is not committed yet, the agent refuses the second task.
 */
export class DirectPortUse {
  private readonly world: World;
  private readonly byAgent: Map<string, Set<string>> = new Map();

  constructor(world: World) {
    this.world = world;
  }

  /** Returns a message that names a port in use on the agent, or null if all the ports are free. */
  conflict(agentId: string, ports: Ports = []): string | null {
    const taken = ports.map(portText).find((port) => this.usedOn(agentId).has(port));
    return taken === undefined ? null : `port ${taken} is in use`;
  }

  take(agentId: string, ports: Ports = []): void {
    for (const port of ports) this.usedOn(agentId).add(portText(port));
  }

  private usedOn(agentId: string): Set<string> {
    const { world, byAgent } = this;
    if (!byAgent.has(agentId)) {
      const held = world.keysOn(agentId).flatMap((key) => {
        const { directPorts = [], taskIds = [] } = world.record<RecordClaim>(key)!.value;
        return taskIds.every((id) => world.task(id)?.terminal === true) ? [] : directPorts;
      });
      byAgent.set(agentId, new Set(held.map(portText)));
    }
    return byAgent.get(agentId)!;
  }
}

function portText({ port, protocol }: api.TaskLaunchDirectPort): string {
  return `${port}/${protocol}`;
}
