import { assert, type Clock, type Timers, type Timing } from '../../../base/primitives/index.js';
import type { Configuration } from '../../raft/index.js';
import type { StateFlush, StateMachine } from '../../state/index.js';
import type { FlushMeta, StateStore } from '../../storage/index.js';
import type { ReplicaLimits } from '../limits.js';
import { stretchAfter } from './stretch.js';

/**
 * A state flush whose set of changed records is frozen, with the Raft configuration and the log's chain hash at its
 * index.
 */
interface Frozen {
  readonly flush: StateFlush;
  readonly configuration: Configuration;
  readonly chain: Uint8Array;
}

type FlusherState =
  | { readonly kind: 'idle' }
  | { readonly kind: 'encoding'; readonly frozen: Frozen }
  /** `next` is the flush for a checkpoint that was applied during this write. */
  | { readonly kind: 'writing'; readonly next: Frozen | null }
  /** No flush may begin, because a snapshot is replacing the state directory or the member has stopped. */
  | { readonly kind: 'suspended' };

export interface StateFlusherHost {
  readonly limits: ReplicaLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Receives the time from the start of each flush's encoding until the flush is durable. */
  readonly timing?: Timing | undefined;
  readonly stateMachine: () => StateMachine | null;
  /** Returns the index and term of the last applied entry. */
  readonly applied: () => { readonly index: number; readonly term: number };
  /** Returns the entry bytes applied since the process started. */
  readonly appliedBytes: () => number;
  /** Returns whether the member is still replaying the committed entries that its log held at startup. */
  readonly replaying: () => boolean;
  readonly store: () => StateStore;
  /** Returns the Raft configuration that was in effect at an applied index. */
  readonly configurationAt: (index: number) => Configuration;
  readonly chainAt: (index: number) => Uint8Array | null;
  readonly begins: (index: number) => void;
  /** Called when a state flush is durable. */
  readonly written: (meta: FlushMeta) => void;
  readonly fatal: (error: unknown) => void;
}

const RECORDS_PER_STEP = 64;
/**
 * An upper estimate of the record bytes that normally change per byte of log. Writes of small nodes, and writes that
 * carry their own data, stay far below it.
 */
const USUAL_CHANGE_FACTOR = 16;

/**
 * The most flush intervals for which a small state flush is postponed. A flush delays the writes that coincide with it,
 * and under a trickle of writes those are enough to set the p99 latency. A small flush also saves almost no replay at a
 * restart. So while less than `flushTrickleBytes` has changed or would be replayed, the flush waits for a tick without
 * writes.
 */
export const TRICKLE_INTERVALS = 10;

/**
 * Schedules and writes state flushes. A flush at index i freezes the set of changed records, encodes them in slices of
 * a few milliseconds, and writes them in one synced batch. The state on disk is then exactly the state at i.
 */
export class StateFlusher {
  private readonly host: StateFlusherHost;
  private state: FlusherState = { kind: 'idle' };
  private lastMs: number;
  private afterFlush: (() => void) | null = null;
  private stopped = false;
  private begunMs = 0;
  /** The record bytes that have changed since the last flush was frozen, as of the last `poll`. */
  private changedBytes = 0;
  /** The values of `appliedBytes` when the last flush was frozen (`frozenAt`) and at the last poll (`polledAt`). */
  private frozenAt = 0;
  private polledAt = 0;
  /** Whether a caller, such as a backup, is waiting for the next flush. */
  private wanted = false;

  constructor(host: StateFlusherHost) {
    this.host = host;
    this.lastMs = host.clock.monotonicMs();
  }

  /**
   * Whether the running flush needs a larger share of the event loop, so that apply should yield. A flush encodes one
   * slice per turn, and a busy member changes more records than that in a turn. Each flush would then be larger than
   * the previous one, and so would the log to replay.
   */
  get lagging(): boolean {
    return this.state.kind !== 'idle' && this.changedBytes >= this.host.limits.flushLagBytes;
  }

  /**
   * Whether apply must pause until the next flush has begun, to limit memory: a flush takes four times its size while
   * it is written. The limit on the log to replay normally bounds a flush. But short commands can change large records,
   * and so the whole state within a second.
   */
  get overflowing(): boolean {
    const stateMachine = this.host.stateMachine();
    if (stateMachine === null || this.state.kind === 'suspended') return false;
    const { changedBytes } = stateMachine.changes();
    const logBytes = this.host.appliedBytes() - this.frozenAt;
    return changedBytes >= Math.max(this.host.limits.flushBytes, USUAL_CHANGE_FACTOR * logBytes);
  }

  /** How long the database has been writing the current flush, or 0 if it is writing none. */
  get writingMs(): number {
    return this.state.kind === 'writing' ? this.host.clock.monotonicMs() - this.lastMs : 0;
  }

  /** Begins a state flush if one is due. Called on each tick. */
  poll(): void {
    const stateMachine = this.host.stateMachine();
    if (stateMachine === null) return;
    const { changedBytes, changedRecords } = stateMachine.changes();
    const { limits, clock, appliedBytes } = this.host;
    const flowing = appliedBytes() > this.polledAt;
    this.changedBytes = changedBytes;
    this.polledAt = appliedBytes();
    if (this.state.kind !== 'idle' || changedRecords === 0) return;
    const unflushBytes = Math.max(changedBytes, this.polledAt - this.frozenAt);
    // Clients are waiting for the replay to end, and flushes would take a third of its time. So the flush interval
    // starts only when the replay has ended.
    if (unflushBytes < limits.flushBytes && this.host.replaying()) this.lastMs = clock.monotonicMs();
    const trickles = flowing && unflushBytes < limits.flushTrickleBytes;
    const intervalMs = limits.flushIntervalMs * (trickles && !this.wanted ? TRICKLE_INTERVALS : 1);
    if (clock.monotonicMs() - this.lastMs >= intervalMs || changedBytes >= limits.flushBytes)
      this.begin(stateMachine);
  }

  /** Makes the next flush start at the normal interval, even during a trickle of writes. */
  want(): void {
    this.wanted = true;
  }

  /**
   * Freezes a flush for a checkpoint. The flush must be at exactly the checkpoint's index, so this is called during
   * apply.
   *
   * If an earlier flush is being written, the new one is queued. A busy member with a slow disk is always writing, and
   * its digest would otherwise never be compared with the other members'. If an earlier flush is frozen but not yet
   * encoded, this checkpoint is skipped, because the state machine can hold only one frozen set.
   */
  checkpoint(): void {
    const stateMachine = this.host.stateMachine();
    if (stateMachine === null || this.afterFlush !== null) return;
    if (this.state.kind === 'idle') this.begin(stateMachine);
    else if (this.state.kind === 'writing' && this.state.next === null)
      this.state = { kind: 'writing', next: this.freeze(stateMachine) };
  }

  /**
   * Prevents new flushes, and calls `done` once none is running. A flush that has begun is completed, because the state
   * machine already counts its frozen records as written.
   */
  suspend(done: () => void): void {
    assert(
      this.afterFlush === null && this.state.kind !== 'suspended',
      'state flushes are already suspended',
    );
    if (this.state.kind === 'idle') {
      this.state = { kind: 'suspended' };
      done();
    } else this.afterFlush = done;
  }

  /** Stops flushing permanently, and drops a flush that is still being encoded. */
  stop(): void {
    this.stopped = true;
    if (this.state.kind !== 'writing') this.state = { kind: 'suspended' };
  }

  resume(): void {
    if (this.stopped) return;
    assert(this.state.kind === 'suspended', `state flushes resumed while ${this.state.kind}`);
    this.state = { kind: 'idle' };
    this.lastMs = this.host.clock.monotonicMs();
  }

  private begin(stateMachine: StateMachine): void {
    this.begunMs = this.host.clock.monotonicMs();
    this.state = { kind: 'encoding', frozen: this.freeze(stateMachine) };
    this.slice();
  }

  private freeze(stateMachine: StateMachine): Frozen {
    const { index, term } = this.host.applied();
    const flush = stateMachine.beginFlush(index, term);
    this.changedBytes = 0;
    this.wanted = false;
    this.frozenAt = this.host.appliedBytes();
    const chain = this.host.chainAt(flush.index);
    assert(
      chain !== null,
      () => `no chain hash at ${flush.index}: the log was compacted above the last state flush`,
    );
    this.host.begins(flush.index);
    return { flush, configuration: this.host.configurationAt(flush.index), chain };
  }

  private slice(waitedMs = 0): void {
    if (this.state.kind !== 'encoding') return;
    const { frozen } = this.state;
    const { clock, limits, timers } = this.host;
    const until = clock.monotonicMs() + limits.flushSliceMs * stretchAfter(waitedMs, limits);
    while (!frozen.flush.encodeSlice(RECORDS_PER_STEP)) {
      const nowMs = clock.monotonicMs();
      if (nowMs >= until) {
        timers.soon(() => this.slice(clock.monotonicMs() - nowMs));
        return;
      }
    }
    this.write(frozen);
  }

  private write({ flush, configuration, chain }: Frozen): void {
    const { index, term, revision, digest } = flush;
    const meta: FlushMeta = { index, term, revision, digest, configuration, chain };
    this.state = { kind: 'writing', next: null };
    this.lastMs = this.host.clock.monotonicMs();
    this.host
      .store()
      .writeFlush(meta, flush.records, flush.deletions, flush.whole)
      .then(
        () => {
          flush.release();
          this.finish(meta);
        },
        (error: unknown) => this.host.fatal(error),
      );
  }

  private finish(meta: FlushMeta): void {
    if (this.stopped) return;
    assert(this.state.kind === 'writing', `a state flush was written while ${this.state.kind}`);
    const nowMs = this.host.clock.monotonicMs();
    this.host.timing?.observe(nowMs - this.begunMs);
    if (this.state.next !== null) {
      this.begunMs = nowMs;
      this.state = { kind: 'encoding', frozen: this.state.next };
      this.host.written(meta);
      return this.slice();
    }
    const then = this.afterFlush;
    this.afterFlush = null;
    this.state = then === null ? { kind: 'idle' } : { kind: 'suspended' };
    this.host.written(meta);
    then?.();
  }
}
