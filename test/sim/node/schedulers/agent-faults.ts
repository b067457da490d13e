import { between, chance, pick, type Random } from '../../../../lib/base/primitives/index.js';
import { exponentialUs } from '../../network.js';
import { MS } from '../../schedule.js';
import type { SimAgent } from '../agent.js';
import type { World } from '../world.js';
import type { CountCase } from './counts.js';
import type { SchedulerRunOptions } from './options.js';

/** The chance of a fault when an agent starts a task, or has an update for it. */
const STEP_CHANCE = 0.03;
/** Most graphs give an unreachable attempt up after at most this long. */
const LOST_AFTER_MS = 2000;

/** Restarts agents, and cuts them off for a while or for good. To the masters, a frozen agent is one that is cut off. */
export class AgentFaults {
  private readonly world: World;
  private readonly options: SchedulerRunOptions;
  private readonly random: Random;
  private readonly count: CountCase;
  private isActive = false;

  constructor(world: World, options: SchedulerRunOptions, random: Random, count: CountCase) {
    this.world = world;
    this.options = options;
    this.random = random;
    this.count = count;
  }

  start(): void {
    this.isActive = true;
    this.planLoss();
  }

  /** Begins no further faults. Agents that are lost for good stay lost. */
  stop(): void {
    this.isActive = false;
  }

  returnLostAgents(): void {
    for (const agent of this.world.agents) agent.comeBack();
  }

  /** Is called before an update leaves the agent. */
  step(agent: SimAgent): void {
    if (!this.isActive || agent.isAway || !chance(this.random, STEP_CHANCE)) return;
    this.count('faults at a step of an agent');
    if (chance(this.random, 0.5)) return this.lose(agent);
    this.world.event('fault', null, agent.hostId, 0, 'the agent restarts');
    agent.returns(false, false);
  }

  private planLoss(): void {
    const { world, random } = this;
    world.calls.schedule.after(exponentialUs(random, this.options.agentLossMs), () => {
      if (!this.isActive) return;
      this.planLoss();
      this.lose(pick(random, world.agents));
    });
  }

  private lose(agent: SimAgent): void {
    const { world, random, options } = this;
    if (agent.isAway || world.agents.filter(({ isAway }) => !isAway).length < 2) return;
    const isForGood = chance(random, 0.3);
    world.event('fault', null, agent.hostId, Number(isForGood), 'the agent is lost');
    this.count('agents lost');
    agent.goAway();
    if (isForGood) return;
    world.calls.schedule.after(between(random, 0, 2 * (options.agentTimeoutMs + LOST_AFTER_MS)) * MS, () => {
      world.event('heal', null, agent.hostId, 0, 'the agent returns');
      agent.comeBack();
    });
  }
}
