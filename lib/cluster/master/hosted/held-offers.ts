import type { FrameworkId } from '../../../base/primitives/index.js';
import { NO_RESOURCES, add, subtract, type Resources } from '../../../base/resources/index.js';
import type { ProposalOutcome } from '../../../consensus/replica/index.js';
import type { Accept, AcceptTask, StateMachine } from '../../../consensus/state/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { OfferManager } from '../offers/offer-manager.js';
import type { PendingOffer } from '../offers/types.js';
import { mesosOffer } from '../scheduler/offer-events.js';

export interface HostedLaunch {
  readonly command: Accept;
  /** Gives the launch's resources back to the allocator. Call it with the outcome of the command, in the same term. */
  readonly settle: (outcome: ProposalOutcome) => void;
}

/** All offers of one hosted framework, for one round of placement. The round must call `release` in the same turn. */
export class HeldOffers {
  /** At most one for each agent and role. */
  readonly offers: readonly mesos.Offer[];
  private readonly manager: OfferManager;
  private readonly term: number;
  private readonly taken: readonly PendingOffer[];
  /** The sum of the offers for each agent and role, by the id of the first, with what no launch uses. */
  private readonly sums: Map<string, { readonly offer: PendingOffer; left: Resources }> = new Map();

  constructor(manager: OfferManager, state: StateMachine, frameworkId: FrameworkId, term: number) {
    this.manager = manager;
    this.term = term;
    this.taken = manager.takeAll(frameworkId);
    const merged = new Map<string, PendingOffer>();
    for (const offer of this.taken) {
      const key = `${offer.agentId} ${offer.role}`;
      const first = merged.get(key);
      merged.set(key, first ? { ...first, resources: add(first.resources, offer.resources) } : offer);
    }
    for (const offer of merged.values()) this.sums.set(offer.offerId, { offer, left: offer.resources });
    this.offers = [...merged.values()].flatMap((offer) => mesosOffer(state, offer) ?? []);
  }

  /** Returns the launch of the tasks on an offer. Their resources count as offered until it is settled. */
  launch(offerId: string, tasks: readonly AcceptTask[]): HostedLaunch {
    const { manager, term } = this;
    const sum = this.sums.get(offerId)!;
    const { frameworkId, agentId, role, subscription, resources: offered } = sum.offer;
    const resources = tasks.reduce((all, task) => add(all, task.resources), NO_RESOURCES);
    const used = { ...sum.offer, resources };
    sum.left = subtract(sum.left, resources);
    manager.inventory.offer(used);
    const target = { frameworkId, agentId, role, term, subscription, offered };
    return {
      command: { kind: 'accept', ...target, rules: 'whole', operations: [{ type: 'launch', tasks }] },
      settle: ({ kind }) => (kind === 'unknown' ? manager.releaseUndecided([used]) : manager.release([used])),
    };
  }

  /** Frees what no launch uses, and withholds it from the framework for `refuseMs`. */
  release(refuseMs: number): void {
    const { manager } = this;
    for (const { offer, left } of this.sums.values()) {
      if (refuseMs === 0) break;
      if (left === offer.resources) manager.allocator.markPassed(offer);
      manager.refuse(offer, left, refuseMs);
    }
    manager.release(this.taken);
  }
}
