// What a round of placement starts from.
import type { EngineStep } from './core.js';
import type { Owner } from './records.js';
import type { AgentCapacities } from './capacities.js';
import type { StrandedResources } from './stranded-quota.js';
import type { Mirror } from './world.js';

export interface OwnerDemand {
  readonly owner: Owner;
  readonly step: EngineStep;
  /** How often in a row the owner's tasks have failed on each agent, by agent id. */
  readonly failures: ReadonlyMap<string, number>;
  /** Whether `step` is out of date. The owner's gangs then keep their resources, but nothing of the owner is launched. */
  readonly isStale?: boolean;
}

export interface RoundCluster {
  readonly world: Mirror;
  readonly capacities: AgentCapacities;
  /** The lowest priority that each held agent accepts, by agent id. */
  readonly floors: ReadonlyMap<string, number>;
  /** The failures that count against each agent for every owner, by agent id. */
  readonly suspects: ReadonlyMap<string, number>;
  /** Varies the ports, so that a task that found its port in use gets another the next time. */
  readonly seed: number;
  readonly nowMs: number;
  /** Whether placement waits for agents to join the cluster network. See `NetworkStart`. */
  readonly isNetworkStarting?: boolean;
  /** `GangQueueRound.reservingGangs` of the last round. */
  readonly reservingGangs: ReadonlySet<string>;
  readonly findStranded: () => StrandedResources[];
}
