import { assert, type AgentId, type FrameworkId, type MemberId } from '../../../base/primitives/index.js';
import { quantityOf, type Resources } from '../../../base/resources/index.js';
import { Allocator, type AllocatorLimits } from '../allocator/allocator.js';
import { explain, type Explanation, type ExplainTarget } from '../allocator/explain.js';
import { DeclineFilters } from '../allocator/filters.js';
import { AllocatorInventory } from '../allocator/inventory.js';
import { withDrfFallback, DRF_SORTER } from '../allocator/sorter.js';
import type { AllocatorGrant } from '../allocator/types.js';
import type { MasterContext } from '../context.js';
import type { LeaderLoop } from '../leader-loop.js';
import { PUSH_TOPICS } from '../numbers.js';
import { ResourceRequests } from '../requests/resource-requests.js';
import { Deadlines } from '../time/deadlines.js';
import { EXTENSION_MS, OfferBook } from './book.js';
import { offerIdOf } from './offer-id.js';
import { encodeOfferPush, encodeRescindPush, encodeVoidPush } from './push-codec.js';
import type { DemandAmounts, Hoarder, HostedDemand, PendingOffer, OfferLimits } from './types.js';

/**
 * A framework that leaves offers unanswered for this long counts as a hoarder, even if half of the offer timeout is
 * longer.
 */
const HOARDING_MS = 60_000;

/**
 * Manages the leader's outstanding offers. It sends the allocator's grants as offers, rescinds them, and returns unused
 * resources to the allocator. All of this is soft state, so a new leader starts without offers.
 */
export class OfferManager implements LeaderLoop {
  /** The leader's view of all resources. Each term has a new inventory. */
  inventory: AllocatorInventory;
  readonly filters: DeclineFilters;
  readonly allocator: Allocator;
  readonly requests: ResourceRequests;
  /** The hosted frameworks that get offers. */
  readonly demands: Map<FrameworkId, HostedDemand> = new Map();
  private readonly context: MasterContext;
  private readonly limits: OfferLimits & AllocatorLimits;
  private readonly nowMs: () => number;
  private readonly book: OfferBook;
  /** The offers of launches whose outcome is unknown, each with the time until which it still counts against quota. */
  private readonly undecided: Deadlines<PendingOffer>;
  /**
   * The frameworks that have just launched on an offer that was at least halfway to its timeout. Their answers to other
   * offers are probably stuck in the same queue, so the timeouts of those offers are extended. Rescinding them would
   * make all those answers fail, and the next offers would meet the same queue.
   */
  private readonly behind: Deadlines<FrameworkId>;
  /** The offers that the allocator's current slice has made, by the master to which they will be sent. */
  private unsent: Map<MemberId, PendingOffer[]> = new Map();
  private term: number | null = null;
  private lastNumber = 0;

  constructor(
    context: MasterContext,
    limits: OfferLimits & AllocatorLimits,
    slotMs: number,
    nowMs: () => number,
  ) {
    this.context = context;
    const failed = (why: string): void =>
      context.logger.error(
        { why },
        'the custom sorter failed; the allocator falls back to DRF whenever it fails',
      );
    this.limits =
      limits.sorter === DRF_SORTER ? limits : { ...limits, sorter: withDrfFallback(limits.sorter, failed) };
    this.nowMs = nowMs;
    this.book = new OfferBook(slotMs);
    this.filters = new DeclineFilters(slotMs);
    this.undecided = new Deadlines(slotMs);
    this.behind = new Deadlines(slotMs);
    this.inventory = this.newInventory();
    const requests = new ResourceRequests(context, limits, this, nowMs);
    this.requests = requests;
    this.allocator = new Allocator(context, limits, this.filters, {
      inventory: () => this.inventory,
      nowMs,
      refused: (frameworkId, role, agentId, offered) =>
        requests.isRequester(frameworkId)
          ? !requests.wants(role, agentId)
          : this.filters.refused(frameworkId, role, agentId, offered) ||
            this.demands.get(frameworkId)?.wants(demandAmounts(offered)) === false,
      mayUse: (free) => {
        const amounts = demandAmounts(free);
        return ({ frameworkId }) => this.demands.get(frameworkId)?.wants(amounts) !== false;
      },
      setAside: (client, agentId) => requests.setAside(client, agentId),
      isHeld: (agentId) => requests.holdsAgent(agentId),
      grant: (grant) =>
        requests.isRequester(grant.frameworkId) ? requests.holdAgent(grant) : this.offer(grant),
      flush: () => this.send(),
    });
  }

  start(term: number): void {
    this.term = term;
    this.lastNumber = 0;
    const { replica } = this.context;
    const connected = replica.status().members.filter((member) => member.connected);
    this.inventory.beginLoading([replica.memberId, ...connected.map(({ id }) => id)]);
    this.allocator.start(term);
    this.requests.reset();
  }

  stop(): void {
    this.term = null;
    this.allocator.stop();
    this.book.clear();
    this.filters.clear();
    this.undecided.clear();
    this.behind.clear();
    this.demands.clear();
    this.inventory = this.newInventory();
  }

  /** Returns the outstanding offers of an agent, or of all agents if `agentId` is null, oldest first. */
  outstanding(agentId: AgentId | null = null): PendingOffer[] {
    return agentId === null ? this.book.all() : this.book.ofAgent(agentId);
  }

  /** Returns the age of an outstanding offer, as derived from its timeout. */
  ageMs({ offerId }: PendingOffer): number {
    return this.nowMs() + this.limits.offerTimeoutMs - this.book.firstTimeoutMs([offerId]);
  }

  /**
   * Returns the frameworks that have held an offer for half of the offer timeout (at most `HOARDING_MS`), or that have
   * kept answering late for that long.
   */
  hoarders(): Hoarder[] {
    if (this.term === null) return [];
    const nowMs = this.nowMs();
    const { offerTimeoutMs } = this.limits;
    return [...this.inventory.frameworks].flatMap(([frameworkId, { member }]) => {
      const offerIds = this.book.idsOf(frameworkId);
      const oldestMs = this.book.firstTimeoutMs(offerIds) - offerTimeoutMs;
      const forMs = nowMs - Math.min(oldestMs, this.filters.silentSinceMs(frameworkId, nowMs) ?? Infinity);
      const hoards = member !== null && forMs >= Math.min(offerTimeoutMs / 2, HOARDING_MS);
      return hoards ? [{ frameworkId, offers: offerIds.length, forMs }] : [];
    });
  }

  /** Rescinds all offers, and makes no new ones until `resume` is called. */
  suspend(): void {
    this.allocator.stop();
    this.withdraw(this.book.takeAll());
  }

  resume(): void {
    if (this.term !== null) this.allocator.start(this.term);
  }

  tick(nowMs: number): void {
    if (this.term === null) return;
    this.behind.expired(nowMs);
    const late = this.book.takeTimedOut(nowMs, (frameworkId) => this.behind.has(frameworkId));
    this.withdraw(late);
    const untilMs = nowMs + this.limits.timeoutRefuseMs;
    for (const offer of late) {
      const { frameworkId, role, agentId, resources } = offer;
      this.allocator.markPassed(offer);
      this.filters.refuse(frameworkId, role, agentId, resources, untilMs);
      this.filters.unanswered(frameworkId, this.limits.offerTimeoutMs, nowMs);
    }
    for (const { role, resources, agentId } of this.undecided.expired(nowMs)) {
      this.inventory.ledger.consume(role, resources, -1);
      this.allocator.offerAgent(agentId);
    }
    // Check quota on the next tick, and not when the reservation is applied. At that moment both the reservation and
    // the offer that it was made from are counted.
    if (this.inventory.reservationsChanged) this.withdrawOverdrawn();
    this.allocator.tick(nowMs);
    this.requests.tick(nowMs);
  }

  memberUp(member: MemberId): void {
    if (this.term === null) return;
    // Offers and rescinds that were in transit to that master may have been lost, so void all its offers and start
    // over.
    this.context.replica.push(member, PUSH_TOPICS.offersVoid, encodeVoidPush(this.term));
    this.inventory.setReachable(member, true);
    this.release(this.book.takeOfMember(member));
    this.allocator.offerEverything();
  }

  memberDown(member: MemberId): void {
    if (this.term === null) return;
    this.inventory.setReachable(member, false);
    this.release(this.book.takeOfMember(member));
  }

  /**
   * Records how quickly the framework declined these offers. A late decline is penalised like no answer, because it
   * kept the resources from other frameworks.
   */
  noteDeclined(frameworkId: FrameworkId, offerIds: readonly PendingOffer['offerId'][]): void {
    const timeoutAtMs = this.book.firstTimeoutMs(offerIds);
    // The offers were already rescinded, and any penalty was recorded then.
    if (timeoutAtMs === Infinity) return;
    const nowMs = this.nowMs();
    const heldMs = nowMs + this.limits.offerTimeoutMs - timeoutAtMs;
    if (heldMs < this.limits.lateAnswerMs) this.filters.answered(frameworkId);
    else this.filters.unanswered(frameworkId, heldMs, nowMs);
  }

  /**
   * Records that the framework is launching on these offers. If it answered late, its other offers get more time (see
   * `behind`).
   */
  noteAccepted(frameworkId: FrameworkId, offerIds: readonly PendingOffer['offerId'][]): void {
    this.filters.answered(frameworkId);
    const nowMs = this.nowMs();
    const leftMs = this.book.firstTimeoutMs(offerIds) - nowMs;
    if (leftMs <= this.limits.offerTimeoutMs / 2) {
      this.behind.set(frameworkId, nowMs + EXTENSION_MS);
    }
  }

  /**
   * Removes offers from the book because the framework has answered them. Their resources stay counted as offered until
   * `release` or `decline` is called.
   */
  take(frameworkId: FrameworkId, offerIds: readonly PendingOffer['offerId'][]): PendingOffer[] {
    return this.book.take(frameworkId, offerIds);
  }

  takeAll(frameworkId: FrameworkId): PendingOffer[] {
    return this.book.takeOfFramework(frameworkId, null);
  }

  /** Returns the offers' resources to the allocator, which offers again whatever a launch has not used. */
  release(offers: readonly PendingOffer[]): void {
    for (const offer of offers) {
      this.inventory.release(offer);
      this.allocator.offerAgent(offer.agentId);
      this.requests.released(offer);
    }
  }

  /**
   * Like `release`, for a launch that may still be committed. Apply prevents the agent from being overcommitted, but
   * does not check quota. So the resources keep counting against quota for one more offer timeout.
   */
  releaseUndecided(offers: readonly PendingOffer[]): void {
    for (const offer of offers) {
      this.inventory.ledger.consume(offer.role, offer.resources, 1);
      this.undecided.set(offer, this.nowMs() + this.limits.offerTimeoutMs);
    }
    this.release(offers);
  }

  /**
   * Like `decline`, for offers of which the framework used nothing. It also ends the framework's turn in each agent's
   * lap.
   */
  declineUnused(offers: readonly PendingOffer[], refuseMs: number): void {
    for (const offer of offers) this.allocator.markPassed(offer);
    this.decline(offers, (offer) => offer.resources, refuseMs);
  }

  /**
   * Like `release`, but also adds a filter that withholds the resources `rest(offer)` from the framework for
   * `refuseMs`.
   */
  decline(
    offers: readonly PendingOffer[],
    rest: (offer: PendingOffer) => AllocatorGrant['resources'],
    refuseMs: number,
  ): void {
    if (refuseMs > 0) for (const offer of offers) this.refuse(offer, rest(offer), refuseMs);
    this.release(offers);
  }

  /** Withholds resources on the offer's agent from its framework for `refuseMs`. */
  refuse(offer: PendingOffer, resources: AllocatorGrant['resources'], refuseMs: number): void {
    const { frameworkId, role, agentId, subscription } = offer;
    // The framework may have subscribed again while its launch was being committed. The new subscription has declined
    // nothing, so it gets no filter.
    if (this.context.replica.stateMachine.frameworks.get(frameworkId)?.subscription !== subscription) return;
    this.filters.refuse(frameworkId, role, agentId, resources, this.nowMs() + refuseMs);
  }

  /**
   * Drops all decline filters on the agent, and schedules the agent for allocation. That is needed because no filter is
   * left whose expiry would trigger it.
   */
  dropFilters(agentId: AgentId): void {
    this.filters.agentChanged(agentId);
    this.allocator.offerAgent(agentId);
  }

  withdrawAgent(agentId: AgentId): void {
    this.withdraw(this.book.takeOfAgent(agentId));
  }

  withdrawFramework(frameworkId: FrameworkId, roles: readonly string[] | null = null): void {
    this.withdraw(this.book.takeOfFramework(frameworkId, roles));
  }

  /**
   * Rescinds idle offers to make way for a request. A framework that held its offer for `lateAnswerMs` is penalised, so
   * that it does not delay the next request too.
   */
  withdrawIdle(offers: readonly PendingOffer[]): void {
    for (const offer of offers) {
      const heldMs = this.ageMs(offer);
      if (heldMs >= this.limits.lateAnswerMs)
        this.filters.unanswered(offer.frameworkId, heldMs, this.nowMs());
      this.withdraw(this.book.take(offer.frameworkId, [offer.offerId]));
    }
  }

  quotasChanged(): void {
    this.requests.quotasChanged();
    this.inventory.refreshQuotas();
    this.withdrawOverdrawn();
    this.allocator.offerEverything();
  }

  /** Rescinds the offers that exceed a quota limit or keep a guarantee from being met, newest first. */
  private withdrawOverdrawn(): void {
    this.inventory.reservationsChanged = false;
    if (!this.inventory.ledger.inForce) return;
    const withdrawn: PendingOffer[] = [];
    for (const { frameworkId, offerId, role, resources } of this.book.all().reverse()) {
      if (!this.inventory.ledger.isOverdrawn(role, resources)) continue;
      const offers = this.book.take(frameworkId, [offerId]);
      this.release(offers);
      withdrawn.push(...offers);
    }
    this.rescind(withdrawn);
  }

  explain(target: ExplainTarget): Generator<void, Explanation> {
    return explain(target, this.inventory, this.allocator.input(), this.book.all());
  }

  private newInventory(): AllocatorInventory {
    const { replica, domain, agentGate } = this.context;
    return new AllocatorInventory(
      () => replica.stateMachine,
      this.limits,
      domain?.fault_domain?.region.name ?? null,
      agentGate,
      { member: replica.memberId, hasDemand: (frameworkId) => this.demands.has(frameworkId) },
    );
  }

  /** Records the grant as an outstanding offer, without sending the offer. */
  add(grant: AllocatorGrant): PendingOffer {
    const { term } = this;
    assert(term !== null, 'offers are made by a leader only');
    const { frameworkId, role, agentId, resources } = grant;
    const { member, subscription } = this.inventory.frameworks.get(frameworkId)!;
    assert(member !== null, () => `${frameworkId} is not connected and was granted an offer`);
    const offerId = offerIdOf(term, ++this.lastNumber);
    const offer = { offerId, frameworkId, role, agentId, resources, subscription, member };
    this.book.add(offer, this.nowMs() + this.limits.offerTimeoutMs);
    this.inventory.offer(offer);
    return offer;
  }

  private offer(grant: AllocatorGrant): void {
    const offer = this.add(grant);
    const demand = this.demands.get(grant.frameworkId);
    if (demand === undefined) group(this.unsent, offer);
    else demand.offered();
  }

  private send(): void {
    const byMember = this.unsent;
    if (byMember.size === 0) return;
    this.unsent = new Map();
    const { revision } = this.context.replica.stateMachine;
    for (const [member, offers] of byMember) {
      this.context.replica.push(member, PUSH_TOPICS.offers, encodeOfferPush({ revision, offers }));
    }
  }

  private withdraw(offers: readonly PendingOffer[]): void {
    this.rescind(offers);
    this.release(offers);
  }

  private rescind(offers: readonly PendingOffer[]): void {
    const byMember = new Map<MemberId, PendingOffer[]>();
    for (const offer of offers) group(byMember, offer);
    for (const [member, list] of byMember) {
      this.context.replica.push(member, PUSH_TOPICS.rescind, encodeRescindPush({ offers: list }));
    }
  }
}

function demandAmounts(resources: Resources): DemandAmounts {
  const of = (name: string): number => quantityOf(resources, name);
  return { cpus: of('cpus'), mem: of('mem'), disk: of('disk') };
}

function group(byMember: Map<MemberId, PendingOffer[]>, offer: PendingOffer): void {
  const offers = byMember.get(offer.member);
  if (offers === undefined) byMember.set(offer.member, [offer]);
  else offers.push(offer);
}
