import type { TimerHandle } from '../../base/index.js';
import type { mesos } from '../../wire/index.js';
import type { EnginePorts } from './ports.js';

const TIMING = {
  /** After asking for offers, placement waits for those of all agents, or for this long a pause between two. */
  gatherMs: 15,
  /** Offers are given back after this long without a new offer or a launch, and after `holdMs` at the latest. */
  lingerMs: 250,
  holdMs: 1_000,
  /** While wants are unmet, all agents are looked at again this often. An agent that frees resources is offered at once. */
  reviewMs: 30_000,
} as const;

/** A framework's limit. */
const ROLES_AT_ONCE = 64;

export interface OfferHandlers {
  /** Offers are ready to be used. */
  offered(): void;
  /** The offers are about to be given back. For `roles` they are all that can be had. */
  exhausted(offers: readonly mesos.Offer[], roles: ReadonlySet<string>): void;
  /** How many agents could make an offer. */
  agentCount(): number;
}

/** Holds offers only while something is wanted, and only briefly, so that other frameworks get their turn. */
export class OfferBook {
  private readonly ports: EnginePorts;
  private readonly handlers: OfferHandlers;
  private readonly held: Map<string, mesos.Offer> = new Map();
  private wanted: ReadonlySet<string> = new Set();
  /** The roles that get offers; null when that is not known. */
  private requested: ReadonlySet<string> | null = null;
  /** Roles that have declined offers since they last asked. */
  private readonly filtered: Set<string> = new Set();
  /** Roles that have asked, and whose outcome has not been reported. */
  private readonly fresh: Set<string> = new Set();
  /** When each wanted role was last asked for, as a count. */
  private readonly turns: Map<string, number> = new Map();
  private lastTurn = 0;
  /** Requests that the masters have not answered. */
  private asking = 0;
  private gathering = false;
  private heldSinceMs: number | null = null;
  private readonly timers: Partial<Record<'gather' | 'release' | 'review', TimerHandle>> = {};

  constructor(ports: EnginePorts, handlers: OfferHandlers) {
    this.ports = ports;
    this.handlers = handlers;
  }

  /** None while more are on their way. */
  usable(): mesos.Offer[] {
    return this.gathering ? [] : [...this.held.values()];
  }

  /** `roles` have wants, and those in `renewed` have wants that are new. */
  want(roles: ReadonlySet<string>, renewed: ReadonlySet<string>): void {
    this.wanted = roles;
    const unserved = (role: string): boolean => this.filtered.has(role) || this.requested?.has(role) !== true;
    if ([...renewed].some(unserved)) this.request();
    for (const role of renewed) this.fresh.add(role);
    const active = renewed.size > 0 || (roles.size === 0 && this.requested?.size !== 0);
    if (active && this.timers.release === undefined) this.linger();
  }

  add(offers: readonly mesos.Offer[]): void {
    const useless = offers.filter((offer) => this.wanted.size > 0 && !this.wanted.has(roleOf(offer)));
    this.decline(useless);
    for (const offer of offers) if (!useless.includes(offer)) this.held.set(offer.id.value, offer);
    this.linger();
    if (this.gathering && this.held.size < this.handlers.agentCount())
      this.after('gather', TIMING.gatherMs, () => this.gathered());
    else this.gathered();
  }

  remove(offerIds: readonly string[]): void {
    for (const id of offerIds) this.held.delete(id);
  }

  /** Offers and filters of before are void. */
  reset(): void {
    for (const timer of Object.values(this.timers)) timer.cancel();
    delete this.timers.release;
    this.held.clear();
    this.requested = null;
    this.gathering = false;
    this.heldSinceMs = null;
  }

  private request(): void {
    // Those that have waited longest go first, so that roles whose wants cannot be met keep no other out.
    const turnOf = (role: string): number => this.turns.get(role) ?? 0;
    const roles = [...this.wanted].sort((a, b) => turnOf(a) - turnOf(b)).slice(0, ROLES_AT_ONCE);
    for (const role of this.turns.keys()) if (!this.wanted.has(role)) this.turns.delete(role);
    for (const role of roles) this.turns.set(role, ++this.lastTurn);
    this.requested = new Set(roles);
    this.filtered.clear();
    this.gathering = roles.length > 0 && this.held.size < this.handlers.agentCount();
    if (this.held.size > 0) this.after('gather', TIMING.gatherMs, () => this.gathered());
    void this.send(roles);
  }

  private async send(roles: readonly string[]): Promise<void> {
    this.asking++;
    try {
      await this.ports.request(roles);
    } catch (error) {
      this.ports.logger.warn({ why: String(error) }, 'could not ask for offers');
      this.requested = null;
      this.after('review', TIMING.holdMs, () => this.want(this.wanted, this.wanted));
    }
    this.asking--;
    if (roles.length > 0 || this.fresh.size > 0) this.linger();
  }

  private gathered(): void {
    this.timers.gather?.cancel();
    this.gathering = false;
    this.handlers.offered();
  }

  private linger(): void {
    const nowMs = this.ports.clock.monotonicMs();
    this.heldSinceMs ??= nowMs;
    const delayMs = Math.min(TIMING.lingerMs, this.heldSinceMs + TIMING.holdMs - nowMs);
    this.after('release', Math.max(0, delayMs), () => this.release());
  }

  private release(): void {
    delete this.timers.release;
    this.heldSinceMs = null;
    this.gathering = false;
    const offers = [...this.held.values()];
    // A role without offers may get those that another role is about to give back.
    const offered = new Set(offers.map(roleOf));
    const roles = new Set(
      [...this.fresh].filter((role) => this.asking === 0 && (offers.length === 0 || offered.has(role))),
    );
    for (const role of roles) this.fresh.delete(role);
    this.handlers.exhausted(offers, roles);
    if (this.wanted.size === 0) {
      this.fresh.clear();
      this.timers.review?.cancel();
      if (this.requested?.size !== 0) this.request();
    } else if (this.fresh.size > 0) this.linger();
    else if (roles.size > 0) this.after('review', TIMING.reviewMs, () => this.want(this.wanted, this.wanted));
    this.decline([...this.held.values()]);
    this.held.clear();
  }

  private decline(offers: readonly mesos.Offer[]): void {
    if (offers.length === 0) return;
    for (const offer of offers) this.filtered.add(roleOf(offer));
    const ids = offers.map(({ id }) => id.value);
    // A decline fails only with its connection, which ends the offers too.
    this.ports.decline(ids, (2 * TIMING.reviewMs) / 1000).catch(() => {});
  }

  private after(name: keyof OfferBook['timers'], delayMs: number, callback: () => void): void {
    this.timers[name]?.cancel();
    this.timers[name] = this.ports.timers.after(delayMs, callback);
  }
}

function roleOf(offer: mesos.Offer): string {
  return offer.allocation_info?.role ?? '*';
}
