import type { TimerHandle, Timers } from '../../../base/primitives/index.js';
import { takesTasks, type EngineAgent, type Changes, type World } from './world.js';

export const AWAITS_NETWORK = 'other agents are still joining the cluster network';

/** The longest wait for agents to join. An agent may never join and report no fault, as when no subnet is left. */
const LONGEST_WAIT_MS = 10_000;

/**
 * Holds placement back while agents join the cluster network for the first time, which happens when a service or job first uses it.
 * Otherwise the agent that joins first would get all instances and their volumes.
 */
export class NetworkStart {
  private readonly timers: Timers;
  private readonly world: World;
  private readonly onTimeout: () => void;
  private timer: TimerHandle | null = null;

  constructor(timers: Timers, world: World, onTimeout: () => void) {
    this.timers = timers;
    this.world = world;
    this.onTimeout = onTimeout;
  }

  get isUnderWay(): boolean {
    return this.timer !== null && this.world.agents().some(isJoining);
  }

  /** Starts the wait if these changes show the first agent joining. Call it before the changes are applied to the world. */
  note(agents: Changes['agents']): void {
    const { world } = this;
    const joins = agents.some(([id, next]) => hasJoined(next) && world.agent(id)?.network?.joined === false);
    if (!joins || world.agents().some((one) => takesTasks(one) && hasJoined(one))) return;
    this.timer?.cancel();
    this.timer = this.timers.after(LONGEST_WAIT_MS, () => {
      this.timer = null;
      this.onTimeout();
    });
  }
}

function hasJoined(agent: EngineAgent | null): boolean {
  return agent?.network?.joined === true;
}

function isJoining(agent: EngineAgent): boolean {
  const { network } = agent;
  return takesTasks(agent) && network?.joined === false && network.fault === '';
}
