import type { FrameworkId, MemberId, OfferId } from '../../../base/primitives/index.js';
import type { AllocatorGrant } from '../allocator/types.js';

/** An offer that the leader has made, and that has not been used, declined or rescinded yet. */
export interface PendingOffer extends AllocatorGrant {
  readonly offerId: OfferId;
  /**
   * The framework's subscription number when the offer was made. The offer is delivered only on that subscription's
   * stream.
   */
  readonly subscription: number;
  /** The master that has the framework's stream. */
  readonly member: MemberId;
}

/** The scalar resources of an agent or an offer, in thousandths. */
export type DemandAmounts = Readonly<Record<'cpus' | 'mem' | 'disk', number>>;

/** How a hosted framework that has tasks to launch takes part in allocation. */
export interface HostedDemand {
  /** Returns whether a waiting task may fit into these resources. The allocator asks before each offer. */
  wants(offered: DemandAmounts): boolean;
  /** Called when the framework has a new offer. */
  offered(): void;
}

export interface OfferLimits {
  /** An offer that is not answered within this time is rescinded, and counts as declined. */
  readonly offerTimeoutMs: number;
  /** How long the resources of a timed-out offer are withheld from its framework. */
  readonly timeoutRefuseMs: number;
  /**
   * How long the resources of a refused ACCEPT are withheld from its framework, so that a framework that repeats its
   * mistake does not cause a busy loop.
   */
  readonly refusedLaunchMs: number;
  /**
   * A framework that takes this long to decline an offer is penalised like one that does not answer, because it kept
   * the resources from others.
   */
  readonly lateAnswerMs: number;
  /**
   * An offer of this age may be rescinded to make way for a request. If the offer's framework is ahead of the requester
   * in the fair order, the offer must be `lateAnswerMs` old.
   */
  readonly idleOfferMs: number;
  /**
   * The minimum time for which declined resources are withheld from a framework. Otherwise the framework with the
   * lowest share would get them again at once, and starve the others.
   */
  readonly shortestRefuseMs: number;
  /** The maximum number of proposed launches whose outcome is not known yet. */
  readonly launchesInFlight: number;
}

export const OFFER_LIMITS: OfferLimits = {
  offerTimeoutMs: 30_000,
  timeoutRefuseMs: 5_000,
  refusedLaunchMs: 1_000,
  lateAnswerMs: 5_000,
  idleOfferMs: 1_000,
  shortestRefuseMs: 100,
  launchesInFlight: 10_000,
};

/** A batch of offers that the leader pushes to the master that has their frameworks' streams. */
export interface OfferPush {
  /**
   * The leader's state revision when it made the offers. The receiving master delivers them once it has applied that
   * revision.
   */
  readonly revision: number;
  readonly offers: readonly PendingOffer[];
}

export interface RescindPush {
  readonly offers: readonly { readonly frameworkId: FrameworkId; readonly offerId: OfferId }[];
}

/** A framework that neither uses nor declines its offers. */
export interface Hoarder {
  readonly frameworkId: FrameworkId;
  /** The number of offers that the framework holds now. */
  readonly offers: number;
  /** How long the framework has been leaving offers unanswered. */
  readonly forMs: number;
}
