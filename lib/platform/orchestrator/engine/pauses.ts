import { nextBackoffMs, type TimerHandle, type Timers } from '../../../base/primitives/index.js';
import type { Owner } from './records.js';

const PENALTY = { firstMs: 5_000, maxMs: 60_000 };

/** Tracks the services and jobs whose launches are paused. Their steps, writes and kills go on. */
export class LaunchPauses {
  private readonly timers: Timers;
  private readonly onEnd: (owner: Owner) => void;
  private readonly paused: Map<Owner, TimerHandle> = new Map();
  private readonly penaltiesMs: Map<Owner, number> = new Map();

  constructor(timers: Timers, onEnd: (owner: Owner) => void) {
    this.timers = timers;
    this.onEnd = onEnd;
  }

  has(owner: Owner): boolean {
    return this.paused.has(owner);
  }

  pause(owner: Owner, forMs: number): void {
    this.paused.get(owner)?.cancel();
    const timer = this.timers.after(forMs, () => {
      this.paused.delete(owner);
      this.onEnd(owner);
    });
    this.paused.set(owner, timer);
  }

  /** Pauses a service or job after a refused launch. The pause doubles with each refusal in a row, up to a minute. */
  penalize(owner: Owner): void {
    const forMs = nextBackoffMs(PENALTY, this.penaltiesMs.get(owner));
    this.penaltiesMs.set(owner, forMs);
    this.pause(owner, forMs);
  }

  /** Ends the pause of a service or job, and resets its back-off. Call it after a launch, or a change of the spec. */
  forget(owner: Owner): void {
    this.paused.get(owner)?.cancel();
    this.paused.delete(owner);
    this.penaltiesMs.delete(owner);
  }
}
