import { memberOf, type AgentId, type FrameworkId, type MemberId } from '../../../base/primitives/index.js';
import {
  NO_RESOURCES,
  add,
  isRevocable,
  isUnreservedScalar,
  quantities,
  quantityOf,
  remaining,
  reservedRole,
  subtract,
  type Resources,
} from '../../../base/resources/index.js';
import {
  FRAMEWORK_CAPABILITY,
  isHosted,
  type AgentView,
  type StateMachine,
  type FrameworkRoleShare,
} from '../../../consensus/state/index.js';
import type { AgentOfferGate } from '../context.js';
import { agentFault, announcedShutdown, isUnhealthy } from '../health/index.js';
import { unreachableUsage, quotas, type UnreachableUsage } from '../quota/index.js';
import { clientsOf } from './clients.js';
import { placementOf } from './constraints.js';
import { FairOrder } from './fair-order.js';
import { QuotaLedger } from './quota-ledger.js';
import type { Sorter } from './sorter.js';
import { tallyResources, type Sign, type AmountTally } from './tally.js';
import type { AllocatorClient, AllocatorGrant, MinAllocatable, OfferableAgent } from './types.js';

export interface AllocationPolicy {
  readonly minimum: MinAllocatable;
  readonly sorter: Sorter;
  /** Whether agents with GPUs are offered only to frameworks with the capability GPU_RESOURCES. */
  readonly filterGpus: boolean;
  /** The names of the resources that do not count towards fair shares. */
  readonly unshared: readonly string[];
}

/** The leader's own id, and which of the frameworks that it hosts have tasks to launch. */
export interface FrameworkHost {
  readonly member: MemberId;
  hasDemand(frameworkId: FrameworkId): boolean;
}

export interface InventoryAgent extends OfferableAgent {
  readonly view: AgentView;
  /** Only an active agent is offered. */
  readonly state: 'active' | 'deactivated' | 'draining' | 'unhealthy' | 'disconnected' | 'unreachable';
  /** Why the agent cannot start tasks, if it has reported such a fault. */
  readonly fault?: string | undefined;
  readonly allocated: Resources;
  offered: Resources;
  free: Resources;
}

export interface InventoryFramework {
  readonly subscription: number;
  /** The master that serves the framework's stream. Null while the framework is not connected. */
  readonly member: MemberId | null;
  /** One client for each of the framework's roles. */
  readonly clients: readonly AllocatorClient[];
  /**
   * The clients that may get offers now. Their role is not suppressed, and the framework is connected through a master
   * that the leader can reach.
   */
  readonly active: readonly AllocatorClient[];
  /**
   * Whether the framework requests resources instead of getting offers, as the orchestrator does. Its clients are then
   * the roles in which it waits for resources.
   */
  readonly requests: boolean;
}

/**
 * The leader's view of all resources and their use: the state machine's agents and frameworks, combined with the
 * outstanding offers. It is updated incrementally, one agent or framework at a time, and is rebuilt for each term.
 */
export class AllocatorInventory {
  readonly agents: Map<AgentId, InventoryAgent> = new Map();
  readonly frameworks: Map<FrameworkId, InventoryFramework> = new Map();
  /** The active agents that have free resources. */
  readonly withFree: Set<AgentId> = new Set();
  readonly order: FairOrder;
  readonly ledger: QuotaLedger;
  /** A second quota ledger, which ignores the outstanding offers. */
  readonly ledgerWithoutOffers: QuotaLedger;
  /** Set when an agent's reservations may have changed. `OfferManager` resets it. */
  reservationsChanged = false;
  private readonly stateMachine: () => StateMachine;
  private readonly policy: AllocationPolicy;
  private readonly region: string | null;
  private readonly reachable: Set<MemberId> = new Set();
  /** The total resources of all connected agents. Fair shares are fractions of this total. */
  private readonly total: AmountTally = new Map();
  /** For each resource, the largest amount that any single agent has had. */
  private readonly largest: AmountTally = new Map();
  private requester: {
    readonly frameworkId: FrameworkId;
    readonly clients: readonly AllocatorClient[];
  } | null = null;
  private loading: Generator<void, void> | null = null;
  /**
   * The state machine's allocation totals as they were last counted, so that a refresh can apply only the difference.
   */
  private readonly heldByFramework: Map<FrameworkId, readonly FrameworkRoleShare[]> = new Map();
  private readonly heldByRole: Map<string, Resources> = new Map();
  private readonly gate: AgentOfferGate | undefined;
  private readonly host: FrameworkHost | undefined;
  private readonly lostByAgent: Map<AgentId, readonly UnreachableUsage[]> = new Map();

  /** `region` is the masters' own region. Agents in another region are offered only to REGION_AWARE frameworks. */
  constructor(
    stateMachine: () => StateMachine,
    policy: AllocationPolicy,
    region: string | null,
    gate?: AgentOfferGate,
    host?: FrameworkHost,
  ) {
    this.host = host;
    this.gate = gate;
    this.region = region;
    this.stateMachine = stateMachine;
    this.policy = policy;
    this.order = new FairOrder(policy.sorter, (role) => stateMachine().roles.weightMilli(role) / 1000);
    this.ledger = new QuotaLedger(policy.minimum);
    this.ledgerWithoutOffers = new QuotaLedger(policy.minimum);
  }

  get isLoading(): boolean {
    return this.loading !== null;
  }

  /**
   * Starts to load the inventory from the state machine. Nothing may be offered until `loadMore` has finished the
   * loading. The refresh methods may be called in the meantime.
   */
  beginLoading(reachable: Iterable<MemberId>): void {
    for (const member of reachable) this.reachable.add(member);
    this.loading = this.load();
  }

  loadMore(late: () => boolean): void {
    do {
      if (this.loading?.next().done === true) this.loading = null;
    } while (this.loading !== null && !late());
  }

  isReachable(member: MemberId): boolean {
    return this.reachable.has(member);
  }

  /** Returns whether the agent is recorded as connected to a master that the leader cannot reach. */
  isOnUnreachableMaster(agentId: AgentId): boolean {
    const status = this.agents.get(agentId)?.view.status;
    return status?.kind === 'connected' && !this.reachable.has(memberOf(status.connection.member));
  }

  setReachable(member: MemberId, reachable: boolean): void {
    if (reachable) this.reachable.add(member);
    else this.reachable.delete(member);
    for (const [frameworkId, stock] of this.frameworks)
      if (stock.member === member) this.refreshFramework(frameworkId);
  }

  setRequester(frameworkId: FrameworkId, clients: readonly AllocatorClient[]): void {
    this.requester = { frameworkId, clients };
    this.refreshFramework(frameworkId);
  }

  refreshQuotas(): void {
    const all = quotas(this.stateMachine());
    this.ledger.setQuotas(all);
    this.ledgerWithoutOffers.setQuotas(all);
  }

  /** Returns whether the headroom that is held back for quota guarantees could currently reduce an offer. */
  isHeadroomTight(): boolean {
    for (const name of this.ledger.root.unmet.keys())
      if (this.ledger.surplus(name) < (this.largest.get(name) ?? 0)) return true;
    return false;
  }

  rerank(): void {
    this.order.rerank(this.total);
  }

  /**
   * Recomputes the ranks if the cluster's total of any resource has changed by more than `fraction` since the last
   * ranking.
   */
  rerankIfDrifted(fraction: number): void {
    const ranked = this.order.total;
    const drifted = ([name, milli]: readonly [string, number]): boolean =>
      Math.abs(milli - (ranked.get(name) ?? 0)) > milli * fraction;
    if (ranked.size !== this.total.size || [...this.total].some(drifted)) this.rerank();
  }

  /** Reloads an agent's status, resources and allocation from the state machine. */
  refreshAgent(agentId: AgentId): void {
    const former = this.agents.get(agentId);
    const view = this.stateMachine().agents.get(agentId);
    const stock = view === null ? null : this.stockOf(view, former);
    this.refreshLost(agentId, view);
    if (former !== undefined) this.countFree(former, -1);
    if (former?.view !== stock?.view) {
      if (former !== undefined) this.countCapacity(former.view, -1);
      if (stock !== null) this.countCapacity(stock.view, 1);
    }
    if (stock === null) {
      this.agents.delete(agentId);
      this.withFree.delete(agentId);
      return;
    }
    this.agents.set(agentId, stock);
    this.setOffered(stock, stock.offered);
  }

  /** Reloads a framework's roles, connection and allocation from the state machine. */
  refreshFramework(frameworkId: FrameworkId): void {
    this.refreshHeld(frameworkId);
    const before = this.frameworks.get(frameworkId)?.active ?? [];
    const stock = this.frameworkStockOf(frameworkId);
    if (stock === null) this.frameworks.delete(frameworkId);
    else this.frameworks.set(frameworkId, stock);
    const active = stock?.active ?? [];
    if (active.length === before.length && active.every((client, at) => client === before[at])) return;
    for (const { role } of before) this.order.setClient(frameworkId, role, null);
    for (const client of active) this.order.setClient(frameworkId, client.role, client);
  }

  /** Counts the grant as an outstanding offer. */
  offer(grant: AllocatorGrant): void {
    this.countOffer(grant, 1);
  }

  /** Stops counting the grant as an outstanding offer. */
  release(grant: AllocatorGrant): void {
    this.countOffer(grant, -1);
  }

  private *load(): Generator<void, void> {
    for (const { agentId } of this.stateMachine().agents.list()) {
      this.refreshAgent(agentId);
      yield;
    }
    this.rerank();
    for (const { frameworkId } of this.stateMachine().frameworks.list()) {
      this.refreshFramework(frameworkId);
      yield;
    }
    for (const role of this.stateMachine().frameworks.allocatedByRole().keys()) this.refreshRole(role);
    this.refreshQuotas();
  }

  private countOffer({ agentId, frameworkId, role, resources }: AllocatorGrant, sign: Sign): void {
    const agent = this.agents.get(agentId);
    if (agent !== undefined) {
      this.countFree(agent, -1);
      this.setOffered(agent, (sign === 1 ? add : subtract)(agent.offered, resources));
    }
    this.order.hold(frameworkId, role, resources, sign);
    this.ledger.consume(role, resources, sign);
  }

  private stockOf(view: AgentView, former: InventoryAgent | undefined): InventoryAgent | null {
    const { agentId, status, mode } = view;
    if (status.kind === 'removed') return null;
    const kind = announcedShutdown(this.stateMachine(), agentId) === null ? mode.kind : 'draining';
    const unhealthy = kind === 'active' && isUnhealthy(this.stateMachine(), agentId, this.gate);
    return {
      agentId,
      view,
      state: status.kind !== 'connected' ? status.kind : unhealthy ? 'unhealthy' : kind,
      fault: unhealthy ? agentFault(this.stateMachine(), agentId)?.message : undefined,
      needs: former?.view === view ? former.needs : this.needsOf(view),
      placement: () => placementOf(view),
      allocated: this.stateMachine().agents.allocated(agentId),
      offered: former?.offered ?? NO_RESOURCES,
      free: NO_RESOURCES,
    };
  }

  private needsOf(view: AgentView): number {
    const { region } = this;
    const remote = region !== null && (placementOf(view).region ?? region) !== region;
    const gpus = this.policy.filterGpus && quantityOf(view.resources, 'gpus') > 0;
    return (remote ? FRAMEWORK_CAPABILITY.regionAware : 0) | (gpus ? FRAMEWORK_CAPABILITY.gpuResources : 0);
  }

  /**
   * Sets the agent's offered resources, and recomputes and counts its free resources. The caller must first have
   * subtracted the old values with `countFree`.
   */
  private setOffered(agent: InventoryAgent, offered: Resources): void {
    agent.offered = offered;
    agent.free = remaining(agent.view.resources, add(agent.allocated, offered));
    this.countFree(agent, 1);
    if (agent.state === 'active' && agent.free.length > 0) this.withFree.add(agent.agentId);
    else this.withFree.delete(agent.agentId);
  }

  private countFree({ state, free, offered }: InventoryAgent, sign: Sign): void {
    if (state !== 'active') return;
    tallyResources(this.ledger.available, free, sign, isUnreservedScalar);
    tallyResources(this.ledgerWithoutOffers.available, free, sign, isUnreservedScalar);
    tallyResources(this.ledgerWithoutOffers.available, offered, sign, isUnreservedScalar);
  }

  private consume(role: string, resources: Resources, sign: Sign): void {
    this.ledger.consume(role, resources, sign);
    this.ledgerWithoutOffers.consume(role, resources, sign);
  }

  private countCapacity({ status, resources }: AgentView, sign: Sign): void {
    if (status.kind === 'connected')
      tallyResources(this.total, resources, sign, ({ name }) => !this.policy.unshared.includes(name));
    for (const resource of resources) {
      const { name } = resource;
      this.largest.set(name, Math.max(this.largest.get(name) ?? 0, quantityOf(resources, name)));
      const role = reservedRole(resource);
      if (role === null || isRevocable(resource)) continue;
      this.consume(role, quantities([resource]), sign);
      this.reservationsChanged = true;
    }
  }

  private frameworkStockOf(frameworkId: FrameworkId): InventoryFramework | null {
    const view = this.stateMachine().frameworks.get(frameworkId);
    if (view === null || view.status.kind === 'completed') return null;
    const { status, suppressed, subscription } = view;
    const host = isHosted(view) ? this.host : undefined;
    const member = host?.member ?? (status.kind === 'connected' ? memberOf(status.connection.member) : null);
    const waiting = frameworkId === this.requester?.frameworkId ? this.requester.clients : null;
    const clients = waiting ?? clientsOf(view);
    const served = host?.hasDemand(frameworkId) ?? (member !== null && this.reachable.has(member));
    return {
      subscription,
      member,
      clients,
      active: served ? (waiting ?? clients.filter(({ role }) => !suppressed.includes(role))) : [],
      requests: waiting !== null,
    };
  }

  /**
   * Updates the resources that the framework holds in each role. The tasks of a removed framework still count until
   * they have ended.
   */
  private refreshHeld(frameworkId: FrameworkId): void {
    const before = new Map(
      this.heldByFramework.get(frameworkId)?.map(({ role, allocated }) => [role, allocated]),
    );
    const now = this.stateMachine().frameworks.allocated(frameworkId);
    if (now.length === 0) this.heldByFramework.delete(frameworkId);
    else this.heldByFramework.set(frameworkId, now);
    for (const { role, allocated } of now) {
      if (before.get(role) === allocated) before.delete(role);
      else {
        this.order.hold(frameworkId, role, allocated, 1);
        this.refreshRole(role);
      }
    }
    for (const [role, allocated] of before) {
      this.order.hold(frameworkId, role, allocated, -1);
      this.refreshRole(role);
    }
  }

  private refreshLost(agentId: AgentId, view: AgentView | null): void {
    for (const { role, resources } of this.lostByAgent.get(agentId) ?? []) this.consume(role, resources, 1);
    const lost = view === null ? [] : unreachableUsage(this.stateMachine(), view);
    for (const { role, resources } of lost) this.consume(role, resources, -1);
    if (lost.length === 0) this.lostByAgent.delete(agentId);
    else this.lostByAgent.set(agentId, lost);
  }

  private refreshRole(role: string): void {
    const before = this.heldByRole.get(role);
    const now = this.stateMachine().frameworks.allocatedByRole().get(role)?.unreserved;
    if (now === before) return;
    if (before !== undefined) this.consume(role, before, -1);
    if (now === undefined) this.heldByRole.delete(role);
    else {
      this.heldByRole.set(role, now);
      this.consume(role, now, 1);
    }
  }
}
