// The inputs of a round of placement.
import type { EngineStep } from './core.js';
import type { Suspects } from './failures.js';
import type { Owner } from './records.js';
import type { AgentCapacities } from './capacities.js';
import type { StrandedResources } from './stranded-quota.js';
import type { Mirror } from './world.js';

export interface OwnerDemand {
  readonly owner: Owner;
  readonly step: EngineStep;
  /** How often in a row the tasks of this service or job have failed on each agent, by agent id. */
  readonly failures: ReadonlyMap<string, number>;
  /** Whether `step` is out of date. Resources then stay set aside for the job's gangs, but none of its tasks is launched. */
  readonly isStale?: boolean;
}

export interface RoundCluster {
  readonly world: Mirror;
  readonly capacities: AgentCapacities;
  /** By agent id, the lowest priority that an agent accepts while it is held for a task that has preempted others there. */
  readonly floors: ReadonlyMap<string, number>;
  readonly suspects: Suspects;
  /** Varies the ports, so that a task that found its port in use gets another the next time. */
  readonly seed: number;
  readonly nowMs: number;
  /** Whether placement in the cluster network waits, because the agents are still joining it for the first time. */
  readonly isNetworkStarting?: boolean;
  /** The `gangKey` of each gang that had resources set aside in the last round. */
  readonly reservingGangs: ReadonlySet<string>;
  readonly findStranded: () => StrandedResources[];
}
