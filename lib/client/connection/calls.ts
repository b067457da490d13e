import type { TepuiError } from '../../base/primitives/index.js';

/** Receives the outcome of a call exactly once: an error, or null and the value. */
export type SettleCall<Value> = (error: TepuiError | null, value?: Value) => void;

export interface PendingCall<Body, Value> {
  readonly body: Body;
  readonly settle: SettleCall<Value>;
  readonly submittedAt: number;
  readonly deadlineAt: number;
  /** Whether the call was sent on the current stream and is not yet answered there. */
  inFlight: boolean;
  /**
   * How many transmissions of the call have an unknown outcome. Each of them may still take effect, so the call is
   * certainly not done only while this count is 0.
   */
  unresolvedAttempts: number;
}

/** The unsettled calls of one client, with their sequence numbers. */
export class CallTable<Body, Value> {
  private waiting: Set<PendingCall<Body, Value>> = new Set();
  /**
   * The calls that have a sequence number, in ascending order. A call gets its number when it is first sent, and keeps
   * it when it is resent.
   */
  private readonly numbered: Map<number, PendingCall<Body, Value>> = new Map();
  private next = 1;
  private inFlightCount = 0;

  get size(): number {
    return this.waiting.size + this.numbered.size;
  }

  get waitingCount(): number {
    return this.waiting.size;
  }

  get numberedCount(): number {
    return this.numbered.size;
  }

  get inFlight(): number {
    return this.inFlightCount;
  }

  /** Whether no unsettled call has a sequence number, so that the session can be replaced without losing a reply. */
  get isIdle(): boolean {
    return this.numbered.size === 0;
  }

  /** The lowest sequence number that is not settled. Requests carry it as `acknowledged_below`. */
  get acknowledgedBelow(): number {
    for (const sequence of this.numbered.keys()) return sequence;
    return this.next;
  }

  /** How many sequence numbers have been assigned from the oldest unsettled call onwards. */
  get span(): number {
    return this.next - this.acknowledgedBelow;
  }

  /** The call that gets the next sequence number. */
  get firstWaiting(): PendingCall<Body, Value> | undefined {
    for (const call of this.waiting) return call;
    return undefined;
  }

  entries(): IterableIterator<[number, PendingCall<Body, Value>]> {
    return this.numbered.entries();
  }

  get(sequence: number): PendingCall<Body, Value> | undefined {
    return this.numbered.get(sequence);
  }

  add(call: PendingCall<Body, Value>): void {
    this.waiting.add(call);
  }

  /**
   * Assigns the next sequence number to the first waiting call, and returns both. Returns undefined if no call is
   * waiting.
   */
  numberNext(): readonly [number, PendingCall<Body, Value>] | undefined {
    for (const call of this.waiting) {
      this.waiting.delete(call);
      const sequence = this.next++;
      this.numbered.set(sequence, call);
      return [sequence, call];
    }
    return undefined;
  }

  /** Reserves a sequence number for a call that is not kept in this table. */
  reserveSequence(): number {
    return this.next++;
  }

  markSent(call: PendingCall<Body, Value>): void {
    call.inFlight = true;
    call.unresolvedAttempts++;
    this.inFlightCount++;
  }

  /** Records that the call's latest transmission was refused and certainly had no effect. */
  markNotDone(call: PendingCall<Body, Value>): void {
    if (!call.inFlight) return;
    call.inFlight = false;
    call.unresolvedAttempts--;
    this.inFlightCount--;
  }

  /** Records that the call's latest transmission was answered with an unknown outcome. */
  markOutcomeUnknown(call: PendingCall<Body, Value>): void {
    if (!call.inFlight) return;
    call.inFlight = false;
    this.inFlightCount--;
  }

  /** Records that the stream broke. The calls in flight will get no reply, so their outcomes stay unknown. */
  streamBroke(): void {
    for (const call of this.numbered.values()) call.inFlight = false;
    this.inFlightCount = 0;
  }

  remove(sequence: number): void {
    const call = this.numbered.get(sequence);
    if (call?.inFlight === true) this.inFlightCount--;
    this.numbered.delete(sequence);
  }

  /**
   * Puts calls at the front of the queue, where they get new sequence numbers. The numbers of an expired session are
   * never reused, because a late reply from the old session could be mistaken for the reply to another
   * call.
   */
  requeueFirst(calls: readonly PendingCall<Body, Value>[]): void {
    if (calls.length > 0) this.waiting = new Set([...calls, ...this.waiting]);
  }

  /** Removes and returns every call for which `matches` is true. */
  take(matches: (call: PendingCall<Body, Value>) => boolean): PendingCall<Body, Value>[] {
    const taken: PendingCall<Body, Value>[] = [];
    for (const [sequence, call] of this.numbered) {
      if (!matches(call)) continue;
      this.remove(sequence);
      taken.push(call);
    }
    for (const call of this.waiting) {
      if (!matches(call)) continue;
      this.waiting.delete(call);
      taken.push(call);
    }
    return taken;
  }

  /** Removes and returns every call whose deadline has passed, unless `isExempt` is true for it. */
  takeOverdue(now: number, isExempt: (body: Body) => boolean): PendingCall<Body, Value>[] {
    const overdue: PendingCall<Body, Value>[] = [];
    for (const [sequence, call] of this.numbered) {
      if (call.deadlineAt > now || isExempt(call.body)) continue;
      this.remove(sequence);
      overdue.push(call);
    }
    // The waiting calls are ordered by deadline, so the loop can stop at the first call that is not overdue.
    for (const call of this.waiting) {
      if (call.deadlineAt > now) break;
      if (isExempt(call.body)) continue;
      this.waiting.delete(call);
      overdue.push(call);
    }
    return overdue;
  }
}
