import type { AgentId, FrameworkId } from '../../../base/primitives/index.js';
import type { Resources } from '../../../base/resources/index.js';
import type { QuotaAmounts } from '../quota/amounts.js';

/** An allocation decision: free resources of one agent go to one framework in one role. */
export interface AllocatorGrant {
  readonly frameworkId: FrameworkId;
  readonly role: string;
  readonly agentId: AgentId;
  readonly resources: Resources;
}

/** The properties of an agent that offer constraints can test. */
export interface AgentPlacement {
  readonly hostname: string;
  readonly region: string | undefined;
  readonly zone: string | undefined;
  /** The agent's attributes by name. The value is null for an attribute that is not text. */
  readonly attributes: ReadonlyMap<string, string | null>;
}

/** An agent whose resources may be offered now. */
export interface OfferableAgent {
  readonly agentId: AgentId;
  /** The resources that are neither in use nor in an outstanding offer. Shared volumes always count as free. */
  readonly free: Resources;
  /** The FRAMEWORK_CAPABILITY bits that a framework needs in order to be offered this agent. */
  readonly needs: number;
  readonly placement: () => AgentPlacement;
}

/**
 * The minimum allocatable resources, as a list of alternatives. An offer must contain all amounts of at least one
 * alternative. An empty list allows any offer.
 */
export type MinAllocatable = readonly QuotaAmounts[];

/** A framework in one of its roles. As in Mesos's sorter, this is the unit that competes for offers. */
export interface AllocatorClient {
  /** The framework id and the role, joined by `clientKey`. */
  readonly key: string;
  readonly frameworkId: FrameworkId;
  readonly role: string;
  /** The framework's FRAMEWORK_CAPABILITY bits. */
  readonly capabilities: number;
  /** The framework's own minimum allocatable resources in this role. If null, the configured minimum applies. */
  readonly minimum: MinAllocatable | null;
  /** Tests an agent against the framework's offer constraints for this role. Null if there are no constraints. */
  readonly admits: ((placement: AgentPlacement) => boolean) | null;
}

export function clientKey(frameworkId: FrameworkId, role: string): string {
  return `${frameworkId}\0${role}`;
}

/** The reason why a client is offered nothing from an agent. */
export type NoOfferReason =
  | 'nothing is free'
  | 'excluded by offer constraints'
  | 'the agent has GPUs and the framework lacks GPU_RESOURCES'
  | 'the agent is in another region and the framework lacks REGION_AWARE'
  | 'reserved for other roles'
  | 'reserved by other teams'
  | 'revocable, shared or refined, and the framework lacks the capability'
  | 'the quota limit is reached'
  | 'held back for the quota guarantees of other roles'
  | 'kept for a gang in the queue'
  | 'below the minimum allocatable resources'
  | 'declined, and the filter has not expired';
