import type { Clock } from '../../../base/primitives/index.js';

/** The wall clock may differ from the monotonic one by this much before it counts as stepped. */
const STEP_MS = 250;
const STRETCHES_KEPT = 100;
const READINGS_KEPT = 100;

/** A stretch of this leader's term without a step of the wall clock. Its bounds are on the monotonic clock. */
interface Stretch {
  /** The wall clock's time minus the monotonic clock's time during the stretch. */
  readonly offsetMs: number;
  readonly fromMs: number;
  toMs: number;
}

/** Measures the true age of the wall-clock timestamps in records, even if the wall clock has stepped since. */
export class Stopwatch {
  /** The stretches of this term, oldest first. */
  private readonly stretches: Stretch[] = [];
  private readonly storedStamps: () => Iterable<number>;
  /** Maps each wall-clock timestamp that existed at the last step of the wall clock to its time on the monotonic clock. */
  private known: ReadonlyMap<number, number> = new Map();
  /** The latest results of `read`, which may be about to be written to a record. */
  private readonly recent: number[] = [];
  private readAtMs = 0;

  constructor(storedStamps: () => Iterable<number>) {
    this.storedStamps = storedStamps;
  }

  /** Returns the time of the wall clock, and notes whether the clock has stepped since the last reading. */
  read(clock: Clock): number {
    const [wallMs, monotonicMs] = [clock.wallMs(), clock.monotonicMs()];
    const offsetMs = wallMs - monotonicMs;
    const last = this.stretches.at(-1);
    if (last === undefined) {
      this.stretches.push({ offsetMs, fromMs: monotonicMs, toMs: Infinity });
      // Timestamps in the future come from a leader whose clock was ahead. Treat them as made now.
      const future = [...this.storedStamps()].filter((stampMs) => stampMs > wallMs);
      this.known = new Map(future.map((stampMs) => [stampMs, monotonicMs]));
    } else if (Math.abs(offsetMs - last.offsetMs) > STEP_MS) {
      // Remember the monotonic time of each existing timestamp, since the stepped clock may show the same times again.
      const stamps = [...this.storedStamps(), ...this.recent];
      this.known = new Map(stamps.map((stampMs) => [stampMs, this.monotonicMsOf(stampMs, monotonicMs)]));
      // The clock stepped at some time since the last reading, so let both stretches cover that interval.
      last.toMs = monotonicMs;
      this.stretches.push({ offsetMs, fromMs: this.readAtMs, toMs: Infinity });
      if (this.stretches.length > STRETCHES_KEPT) this.stretches.splice(1, 1);
    }
    this.readAtMs = monotonicMs;
    let stampMs = wallMs;
    while (this.known.has(stampMs) && stampMs < wallMs + STEP_MS) stampMs++;
    if (this.recent.at(-1) !== stampMs && this.recent.push(stampMs) > READINGS_KEPT) this.recent.shift();
    return stampMs;
  }

  /** Returns the time since this leader's first reading, or Infinity before it. `nowMs` must be the latest reading. */
  ledMs(nowMs: number): number {
    const [first] = this.stretches;
    return first === undefined
      ? Infinity
      : Math.round(nowMs - this.stretches.at(-1)!.offsetMs - first.fromMs);
  }

  ageMs(stampMs: number, nowMs: number): number {
    const current = this.stretches.at(-1);
    if (current === undefined) return Math.max(0, nowMs - stampMs);
    const monotonicMs = nowMs - current.offsetMs;
    return Math.max(0, Math.round(monotonicMs - this.monotonicMsOf(stampMs, monotonicMs)));
  }

  /**
   * Converts a timestamp to the monotonic clock. If the wall clock showed that time twice,
   * the later counts, so no wait ends early.
   */
  private monotonicMsOf(stampMs: number, monotonicNowMs: number): number {
    const knownMs = this.known.get(stampMs);
    if (knownMs !== undefined) return knownMs;
    const [first, current] = [this.stretches[0]!, this.stretches.at(-1)!];
    const own = this.stretches.findLast(({ offsetMs, fromMs, toMs }) => {
      const atMs = stampMs - offsetMs;
      return atMs >= fromMs - STEP_MS && atMs <= Math.min(toMs, monotonicNowMs) + STEP_MS;
    });
    // A timestamp that fits no stretch is an earlier leader's, so date it before this term, whatever that leader's clock said.
    return own === undefined
      ? Math.min(first.fromMs, stampMs - Math.min(first.offsetMs, current.offsetMs))
      : stampMs - own.offsetMs;
  }
}
