import { below, type AgentId, type FrameworkId } from '../../../base/primitives/index.js';
import { roleAndAncestors } from '../../../base/resources/index.js';
import type { MasterContext } from '../context.js';
import type { LeaderLoop } from '../leader-loop.js';
import { nextGrant, type AllocationInput } from './allocate.js';
import type { DeclineFilters } from './filters.js';
import type { AllocationPolicy, AllocatorInventory } from './inventory.js';
import { Lap } from './lap.js';
import { parseMinimum } from './minimum.js';
import { DRF_SORTER } from './sorter.js';
import { clientKey, type AllocatorClient, type AllocatorGrant } from './types.js';

export interface AllocatorLimits extends AllocationPolicy {
  /** How long the allocator works before it yields to the event loop. */
  readonly sliceMs: number;
  /**
   * The maximum number of grants in one slice. Time alone is not a sufficient limit, because delivering offers takes
   * longer than deciding them.
   */
  readonly grantsPerSlice: number;
}

export const DEFAULT_MINIMUM = 'cpus:0.01|mem:32';

export const ALLOCATOR_LIMITS: AllocatorLimits = {
  sliceMs: 4,
  grantsPerSlice: 128,
  minimum: parseMinimum(DEFAULT_MINIMUM),
  sorter: DRF_SORTER,
  filterGpus: true,
  unshared: [],
};

export interface AllocatorHost {
  readonly inventory: () => AllocatorInventory;
  readonly nowMs: () => number;
  readonly refused: AllocationInput['refused'];
  readonly mayUse: NonNullable<AllocationInput['mayUse']>;
  readonly setAside: NonNullable<AllocationInput['setAside']>;
  /**
   * Returns whether the agent must not be offered at the moment, because it is being held for the orchestrator's
   * requests.
   */
  readonly isHeld: (agentId: AgentId) => boolean;
  /**
   * Turns the grant into an offer and counts it in the inventory. For a grant to the orchestrator, it holds the agent
   * instead.
   */
  readonly grant: (grant: AllocatorGrant) => void;
  /** Sends the offers that one slice has made. */
  readonly flush: () => void;
}

/**
 * While the inventory loads, slices are this many times longer than usual, because a new leader can launch nothing
 * until loading is done.
 */
const LOADING_SLICES = 10;
/**
 * Between two ticks, shares are recomputed only if the cluster's total resources change by more than this fraction.
 * This saves work while many agents join.
 */
const TOTAL_DRIFT = 0.01;
/**
 * While quota is in force, all agents with free resources are periodically reconsidered. The gap between these reviews
 * grows with the number of agents at this rate, up to `LONGEST_REVIEW_GAP_MS`.
 */
const REVIEWED_AGENTS_PER_MS = 10;
const LONGEST_REVIEW_GAP_MS = 1_000;

/**
 * Offers free resources to frameworks as soon as the resources or the frameworks change. All changes of one event loop
 * turn are handled by one allocation round, which runs in time slices. An agent that can be offered to nobody is not
 * considered again until that agent, a framework or a quota changes.
 */
export class Allocator implements LeaderLoop {
  private readonly context: MasterContext;
  private readonly limits: AllocatorLimits;
  private readonly filters: DeclineFilters;
  private readonly host: AllocatorHost;
  private readonly laps: Map<AgentId, Lap> = new Map();
  /** The agents on which a decline filter has expired. */
  private readonly due: Set<AgentId> = new Set();
  /** The agents that the next round offers to all frameworks. */
  private candidates: Set<AgentId> = new Set();
  /**
   * The frameworks that may now qualify for resources that they could not get before. The next round offers all free
   * agents to these frameworks only: if another framework qualified for them, they would not be free.
   */
  private changedFrameworks: Set<FrameworkId> = new Set();
  /** The agents that the current round has still to offer. */
  private round: AgentId[] = [];
  /**
   * The number of agents at the start of `round` whose master is unreachable. They are offered last, because a launch
   * on them must wait until they reconnect to another master.
   */
  private stranded = 0;
  /** The agents that the current round offers to all frameworks. */
  private roundAgentsForAll: ReadonlySet<AgentId> = new Set();
  /** The frameworks to which the current round offers the agents that are not in `roundAgentsForAll`. */
  private roundFrameworks: ReadonlySet<FrameworkId> = new Set();
  /**
   * Two flags that each review resets. `resourcesReturned`: resources were returned or added. `heldBack`: the headroom for quota
   * guarantees may have reduced an offer.
   */
  private resourcesReturned = false;
  private heldBack = false;
  private reviewAtMs = 0;
  private term: number | null = null;
  private scheduled = false;

  constructor(context: MasterContext, limits: AllocatorLimits, filters: DeclineFilters, host: AllocatorHost) {
    this.context = context;
    this.limits = limits;
    this.filters = filters;
    this.host = host;
  }

  get isWorking(): boolean {
    return this.term !== null && !this.host.inventory().isLoading;
  }

  start(term: number): void {
    this.term = term;
    this.reviewAtMs = 0;
    this.offerEverything();
  }

  stop(): void {
    this.term = null;
    this.candidates.clear();
    this.changedFrameworks.clear();
    this.laps.clear();
    this.round = [];
  }

  /**
   * Schedules the agent for the next round, because some of its resources may have become free or available to other
   * frameworks.
   */
  offerAgent(agentId: AgentId): void {
    this.candidates.add(agentId);
    this.resourcesReturned = true;
    this.schedule();
  }

  /**
   * Schedules a round that offers all free agents to this framework, which may now qualify for more than before.
   * Reconsidering all frameworks would take seconds in a large cluster.
   */
  offerTo(frameworkId: FrameworkId): void {
    this.changedFrameworks.add(frameworkId);
    this.schedule();
  }

  /** Schedules a round that offers all free agents to all frameworks. Use it when a change may affect any framework. */
  offerEverything(): void {
    for (const agentId of this.host.inventory().withFree) this.candidates.add(agentId);
    this.schedule();
  }

  /**
   * Records that the framework used nothing of this offer. All other frameworks then get their turn at the agent before
   * this one is offered the agent again.
   */
  markPassed({ agentId, frameworkId, role }: AllocatorGrant): void {
    const lap = this.laps.get(agentId) ?? new Lap();
    this.laps.set(agentId, lap);
    lap.pass(clientKey(frameworkId, role));
  }

  /**
   * Deletes a removed framework's clients from all laps. They could otherwise stay there forever, because a lap may
   * never end on an agent where nothing is launched.
   */
  forget(clients: readonly AllocatorClient[]): void {
    for (const lap of this.laps.values()) for (const { key } of clients) lap.passed.delete(key);
  }

  lapOf(agentId: AgentId): Lap | undefined {
    return this.laps.get(agentId);
  }

  /** Ends the agent's lap, for example because a task was launched on the agent or the agent has left. */
  endLap(agentId: AgentId): void {
    this.laps.delete(agentId);
  }

  tick(nowMs: number): void {
    const inventory = this.host.inventory();
    for (const agentId of this.filters.expired(nowMs)) this.due.add(agentId);
    inventory.rerankIfDrifted(0);
    if (this.resourcesReturned && inventory.ledger.inForce && nowMs >= this.reviewAtMs)
      this.review(inventory, nowMs);
    this.schedule();
  }

  /** Returns the state on which the next allocation decision would be based. */
  input(): AllocationInput {
    const { filters } = this;
    const { order, ledger } = this.host.inventory();
    return {
      order,
      ledger,
      minimum: this.limits.minimum,
      refused: this.host.refused,
      mayUse: this.host.mayUse,
      setAside: this.host.setAside,
      unreservedDiskMb: this.context.unreservedDiskMb,
      isOfferedTo: this.context.isOfferedTo,
      silent: filters.silent(this.host.nowMs()),
    };
  }

  /**
   * Reconsiders the free agents after resources were returned. Resources returned on one agent can bring a role below
   * its quota limit, or free up headroom, and so allow offers on any other agent.
   */
  private review({ withFree, frameworks, ledger: { relieved } }: AllocatorInventory, nowMs: number): void {
    this.reviewAtMs = nowMs + Math.min(withFree.size / REVIEWED_AGENTS_PER_MS, LONGEST_REVIEW_GAP_MS);
    if (this.heldBack) this.offerEverything();
    else if (relieved.size > 0) {
      const isRelieved = ({ role }: AllocatorClient): boolean =>
        roleAndAncestors(role).some((name) => relieved.has(name));
      for (const [frameworkId, { active }] of frameworks)
        if (active.some(isRelieved)) this.offerTo(frameworkId);
    }
    relieved.clear();
    this.resourcesReturned = false;
    this.heldBack = false;
  }

  private schedule(): void {
    const waiting = this.due.size + this.candidates.size + this.changedFrameworks.size + this.round.length;
    if (this.scheduled || this.term === null || (waiting === 0 && !this.host.inventory().isLoading)) return;
    this.scheduled = true;
    this.context.timers.soon(() => {
      this.scheduled = false;
      if (this.term === null) return;
      const { clock, probes } = this.context;
      const beganMs = probes === undefined ? 0 : clock.monotonicMs();
      this.slice();
      probes?.allocation.observe(clock.monotonicMs() - beganMs);
    });
  }

  private slice(): void {
    const { clock } = this.context;
    const inventory = this.host.inventory();
    const endMs = clock.monotonicMs() + this.limits.sliceMs * (inventory.isLoading ? LOADING_SLICES : 1);
    const late = (): boolean => clock.monotonicMs() >= endMs;
    if (inventory.isLoading) {
      inventory.loadMore(late);
      if (inventory.isLoading) this.schedule();
      else this.offerEverything();
      return;
    }
    if (this.round.length === 0) this.begin(late);
    if (inventory.order.root.queue.size === 0) this.round = [];
    else {
      inventory.rerankIfDrifted(TOTAL_DRIFT);
      this.serve(inventory, late);
      this.heldBack ||= inventory.isHeadroomTight();
      this.host.flush();
    }
    this.schedule();
  }

  private begin(late: () => boolean): void {
    const nowMs = this.host.nowMs();
    for (const agentId of this.due) {
      this.due.delete(agentId);
      this.filters.dropExpired(agentId, nowMs);
      this.candidates.add(agentId);
      if (late()) break;
    }
    this.roundAgentsForAll = this.candidates;
    this.roundFrameworks = this.changedFrameworks;
    this.candidates = new Set();
    this.changedFrameworks = new Set();
    const inventory = this.host.inventory();
    const stranded: AgentId[] = [];
    const others: AgentId[] = [];
    for (const agentId of this.roundFrameworks.size === 0 ? this.roundAgentsForAll : inventory.withFree)
      (inventory.isOnUnreachableMaster(agentId) ? stranded : others).push(agentId);
    this.round = stranded.concat(others);
    this.stranded = stranded.length;
  }

  private serve(inventory: AllocatorInventory, late: () => boolean): void {
    const input = this.input();
    const hopeful = new Set<AllocatorClient>(
      [...this.roundFrameworks].flatMap((id) => inventory.frameworks.get(id)?.active ?? []),
    );
    for (let grants = 0; this.round.length > 0 && grants < this.limits.grantsPerSlice;) {
      const agentId = this.takeRandomAgent();
      const isOpen = inventory.withFree.has(agentId) && !this.host.isHeld(agentId);
      const agent = isOpen ? inventory.agents.get(agentId) : undefined;
      const only = this.roundAgentsForAll.has(agentId) || this.candidates.has(agentId) ? null : hopeful;
      const lap = this.laps.get(agentId);
      const grant = agent === undefined ? null : nextGrant(input, agent, lap, only);
      if (grant !== null) {
        grants++;
        if (lap?.passed.has(clientKey(grant.frameworkId, grant.role)) === true) this.endLap(agentId);
        this.host.grant(grant);
        // If the grant left resources free, requeue the agent, since the rest may go to another role.
        if (inventory.withFree.has(agentId)) this.round.push(agentId);
      }
      if (late()) break;
    }
  }

  /**
   * Removes and returns a random agent of the round, so that no agent is always offered first. Agents whose master is
   * unreachable come last.
   */
  private takeRandomAgent(): AgentId {
    const { round } = this;
    if (this.stranded >= round.length) this.stranded = 0;
    const at = this.stranded + below(this.context.random, round.length - this.stranded);
    const agentId = round[at]!;
    round[at] = round.at(-1)!;
    round.pop();
    return agentId;
  }
}
