import type { TimerHandle, Timers } from '../../../base/primitives/index.js';
import type { Owner } from './records.js';

/** How long an agent is held for a task that has preempted others. It exceeds `reviewMs`, the period of renewing holds. */
const HOLD_MS = 45_000;

/** Closes an agent to tasks below `priority`. */
export interface PreemptionHold {
  readonly agentId: string;
  readonly priority: number;
}

/**
 * Keeps the capacity that a preemption frees for the service or job that preempted. Victims end one by one, and their resources are
 * offered some time later, so without a hold their own replacements would often take the capacity.
 */
export class PreemptionHolds {
  private readonly timers: Timers;
  private readonly onEnd: () => void;
  private readonly byOwner: Map<Owner, { readonly holds: PreemptionHold[]; readonly expiry: TimerHandle }> =
    new Map();

  constructor(timers: Timers, onEnd: () => void) {
    this.timers = timers;
    this.onEnd = onEnd;
  }

  /** Returns the lowest priority that each held agent accepts, by agent id. */
  floors(): Map<string, number> {
    const floors = new Map<string, number>();
    for (const { holds } of this.byOwner.values()) {
      for (const { agentId, priority } of holds)
        floors.set(agentId, Math.max(priority, floors.get(agentId) ?? priority));
    }
    return floors;
  }

  /** Replaces the holds of a service or job, one for each task that waits for victims to end, and restarts their timer. */
  renew(owner: Owner, holds: PreemptionHold[]): void {
    this.byOwner.get(owner)?.expiry.cancel();
    this.byOwner.set(owner, { holds, expiry: this.timers.after(HOLD_MS, () => this.end(owner)) });
  }

  granted(owner: Owner, agentId: string): void {
    const holds = this.byOwner.get(owner)?.holds ?? [];
    const at = holds.findIndex((hold) => hold.agentId === agentId);
    if (at < 0) return;
    holds.splice(at, 1);
    if (holds.length === 0) this.end(owner);
  }

  end(owner: Owner): void {
    this.byOwner.get(owner)?.expiry.cancel();
    if (this.byOwner.delete(owner)) this.onEnd();
  }
}
