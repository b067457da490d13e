import type { AgentCapacity, Resources } from '../../../base/resources/index.js';
import type { EngineAgent } from '../engine/world.js';
import type { ForecastWorkload } from './workloads.js';

export interface AgentSpace extends AgentCapacity {
  readonly facts: EngineAgent;
}

/** How many thousandths of a resource are left below a role's limit. */
export interface QuotaSpace {
  readonly role: string;
  readonly name: string;
  readonly milli: number;
}

/** What the services that use a copy set (a group of replicated volumes) lack on each agent that they could go to, best first. */
export interface CapacityDemand {
  readonly role: string;
  /** The `ReservationScope` that the services can draw on, or `*` if they need unreserved resources. */
  readonly sourceRole: string;
  readonly priority: number;
  readonly preempt: boolean;
  /** The names of the services that use the volumes. */
  readonly users: readonly string[];
  /** The ordinals of the instances whose volumes these are, since each instance of a stateful service may fail over on its own. */
  readonly ordinals?: readonly number[];
  readonly primary: string;
  readonly sites: readonly {
    readonly agentId: string;
    readonly hasCopy?: boolean;
    readonly lacking: Resources;
  }[];
}

/** An instance on an agent. One that the forecast has placed has no id. */
export interface Resident {
  readonly workload: ForecastWorkload;
  readonly agentId: string;
  readonly id?: string;
}

export interface ForecastPlacement {
  readonly agentId: string;
  /** The instances of other services that must first move off the agent. */
  readonly leaving: readonly Resident[];
}

export interface LossScenario {
  readonly failovers?: readonly CapacityDemand[];
  readonly agents: readonly AgentSpace[];
  readonly quotas: readonly QuotaSpace[];
  readonly workloads: readonly ForecastWorkload[];
  readonly lostAgentIds: ReadonlySet<string>;
  /** The workloads whose registry is lost too. */
  readonly withoutRegistry: ReadonlySet<ForecastWorkload>;
}

export interface FailoverOutcome {
  readonly ordinals: readonly number[];
  /** Whether the volumes have agents to fail over to, but their services would fit on none of them. */
  readonly lacksCapacity: boolean;
  /** The id of the agent on which the volumes' services would run after the failover. */
  readonly capacityOn: string | undefined;
}

export interface ForecastOutcome {
  readonly workload: ForecastWorkload;
  readonly lost: number;
  readonly replaced: number;
  /** One outcome for each of the workload's copy sets that would fail over. */
  readonly failovers?: readonly FailoverOutcome[];
  /** How many lost instances would find no agent, and why. Null if none is left without one. */
  readonly unplaced: {
    readonly count: number;
    readonly cause: 'image' | 'quota' | 'agents' | 'network';
    readonly reason: string;
  } | null;
}
