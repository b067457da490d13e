import { describeAccess, isEmptyAccess, missingAccess } from '../../../base/primitives/index.js';
import type { HostCapacity } from '../../../client/placement/index.js';
import {
  quantityOf,
  reservedRole,
  type AgentCapacity,
  type ParsedResource,
  type Resources,
  type RoleShare,
  type Survey,
} from '../../../base/resources/index.js';
import type { Want } from './core.js';
import type { EnginePorts } from './ports.js';
import { isInScope, type ReservationScope } from './scope.js';
import { whyNoCopies, type EngineAgent } from './world.js';

/** The key of the label on each reservation for a stateful instance or a volume. Ordinary tasks are not placed on these. */
export const RESERVATION_LABEL = 'tepui.instance';

export const KEPT_FOR_PRIORITY = 'kept for a task with a higher priority';

/** The allocator's view of each agent's free resources and each waiting role's share, as of the last `refresh`. */
export class AgentCapacities {
  total: Survey['total'] = new Map();
  shares: ReadonlyMap<string, RoleShare> = new Map();
  private readonly capacities: Map<string, AgentCapacity> = new Map();
  private sortedIds: string[] | null = null;
  private changed: Set<string> = new Set();

  /** Fetches the changed capacities from the allocator. Returns false if the allocator is inactive. */
  async refresh(ports: Pick<EnginePorts, 'survey'>, roles: readonly string[]): Promise<boolean> {
    for (;;) {
      const survey = await ports.survey(roles);
      if (survey === null) return false;
      for (const [id, space] of survey.agents) {
        if (space === null || !this.capacities.has(id)) this.sortedIds = null;
        if (space === null) this.capacities.delete(id);
        else this.capacities.set(id, space);
        this.changed.add(id);
      }
      this.total = survey.total;
      this.shares = survey.roles;
      if (survey.complete) return true;
    }
  }

  of(agentId: string): AgentCapacity | null {
    return this.capacities.get(agentId) ?? null;
  }

  /** Returns the agents' ids, sorted so that no choice depends on the order in which the agents registered. */
  ids(): readonly string[] {
    return (this.sortedIds ??= [...this.capacities.keys()].sort());
  }

  markChanged(agentId: string): void {
    if (this.capacities.has(agentId)) this.changed.add(agentId);
  }

  /** Returns the ids of the agents that have changed since the last call. */
  takeChanged(): ReadonlySet<string> {
    const { changed } = this;
    this.changed = new Set();
    return changed;
  }
}

/** The resources that one agent has left during a round of placement. */
export class Pool implements HostCapacity {
  readonly agent: HostCapacity['agent'];
  readonly facts: EngineAgent;
  /** Why the agent accepts no task, or null if it accepts tasks. */
  readonly closed: string | null;
  readonly used: HostCapacity['used'];
  readonly isUniform: boolean;
  left: Resources;

  constructor(facts: EngineAgent, space: AgentCapacity | null) {
    this.agent = placerFacts(facts);
    this.facts = facts;
    this.closed = closedReason(facts) ?? (space === null ? 'the agent has just joined' : space.withheld);
    this.left = this.closed === null ? space!.unused : [];
    const open = this.left.filter(isOrdinary);
    const used = (name: string): number =>
      (quantityOf(facts.resources, name) - quantityOf(open, name)) / 1000;
    this.used = { cpus: used('cpus'), memMb: used('mem') };
    this.isUniform = open.every((one) => reservedRole(one) === null);
  }

  free(scope: ReservationScope): Resources {
    return usableBy(scope, this.left);
  }
}

export function placerFacts({ id, hostname, attributes, region, zone }: EngineAgent): HostCapacity['agent'] {
  return { id, hostname, attributes, region: region || undefined, zone: zone || undefined };
}

/** Returns the unreserved resources and the reserved ones in the scope, without volumes and instances' reservations. */
export function usableBy(scope: ReservationScope, resources: Resources): Resources {
  return resources.filter((resource) => isUsableBy(scope, resource));
}

export function isUsableBy(scope: ReservationScope, resource: ParsedResource): boolean {
  return resource.traits === null || (isOrdinary(resource) && isInScope(scope, resource));
}

/** Returns why the agent lacks a feature that the request needs, such as the cluster network or host access, or null. */
export function whyUnsuitable(request: Want['request'], facts: EngineAgent): string | null {
  const { clusterNetwork, hostAccess } = request;
  if (clusterNetwork && facts.network?.joined === false)
    return `not in the cluster network${facts.network.fault === '' ? ' yet' : ` (${facts.network.fault})`}`;
  const missing = hostAccess && facts.hostAccess && missingAccess(hostAccess, facts.hostAccess);
  if (missing !== undefined && !isEmptyAccess(missing)) return `does not allow ${describeAccess(missing)}`;
  return request.holdsCopies ? whyNoCopies(facts) : null;
}

function isOrdinary({ traits }: ParsedResource): boolean {
  if (traits === null) return true;
  const isHeld = traits.reservations.some(({ labels }) =>
    labels.some(({ key }) => key === RESERVATION_LABEL),
  );
  return traits.disk === null && !traits.revocable && !isHeld;
}

function closedReason({ status, mode, fault, silence }: EngineAgent): string | null {
  if (status !== 'connected') return `the agent is ${status}`;
  if (silence !== undefined) return 'the agent is silent';
  if (mode !== 'active') return `the agent is ${mode}`;
  return fault === undefined ? null : `the agent cannot start tasks: ${fault}`;
}
