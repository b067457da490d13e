import type { TimerHandle, Timers } from '../../base/primitives/index.js';
import type { Filters } from './mesos.js';

/** The time in which a program can send a corrected ACCEPT for the same offer. */
const GRACE_MS = 1_000;

type Decline = (offerId: string, filters: Filters) => Promise<unknown>;

/**
 * Declines the offers of refused ACCEPTs. If a master refuses an ACCEPT before the leader sees it, as for an invalid or
 * forbidden task, the offers stand. No other framework would get their resources until the offer timeout.
 */
export class RefusedOffers {
  private readonly timers: Timers;
  private readonly decline: Decline;
  private readonly waiting: Map<string, TimerHandle> = new Map();

  constructor(timers: Timers, decline: Decline) {
    this.timers = timers;
    this.decline = decline;
  }

  add(offerIds: readonly string[], filters: Filters): void {
    this.delete(offerIds);
    for (const id of offerIds) {
      const decline = (): void => {
        this.waiting.delete(id);
        // An offer that is not declined has been rescinded, or will be.
        this.decline(id, filters).catch(() => undefined);
      };
      this.waiting.set(id, this.timers.after(GRACE_MS, decline));
    }
  }

  /** Forgets the offers that the program has used in another call. */
  delete(offerIds: readonly string[]): void {
    for (const id of offerIds) {
      this.waiting.get(id)?.cancel();
      this.waiting.delete(id);
    }
  }

  clear(): void {
    this.delete([...this.waiting.keys()]);
  }
}
