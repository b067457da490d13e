import { eachInSlices } from '../../../base/offload/index.js';
import { TepuiError, exactBackoffMs, type TimerHandle } from '../../../base/primitives/index.js';
import type { MasterContext } from '../../../cluster/master/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { SOFTWARE_CHECKSUM, type PeerSoftwareMethods } from '../../../protocol/wire/index.js';
import { ABANDONED_MS, Arrivals, type Arrival } from './arrivals.js';
import { StoreDisk, type IncomingFile, type DiskOptions } from './disk.js';
import type { StorePeers } from './peers.js';

const CHANGE_MS = 20;
const RETRY = { firstMs: 1_000, maxMs: 60_000, factor: 2 } as const;
const QUIET_FAILURES = 3;
const COPIES_AT_ONCE = 4;
/** A file is not pulled from other masters if a sender has added to it within this time. */
const ARRIVING_MS = 5_000;

type ReadMethod = PeerSoftwareMethods['read'];
type PeerReadRequest = ReturnType<ReadMethod['request']['decode']>;

/** The settings and hooks of one kind of stored file: packages' archives, or tasks' files. */
export interface StoredKind extends DiskOptions {
  /** The namespace of the files' records, whose keys are checksums. */
  readonly namespace: string;
  readonly readMethod: ReadMethod;
  /** How often all files are compared with the records. */
  readonly comparisonMs: number;
  /** A file without a record stays this long after its last write, since its record may be about to commit. */
  readonly unrecordedMs: number;
  /** Returns the file's size, or null unless a record says that the file belongs on disk. */
  sizeOf(sha256: string): number | null;
  /** Returns the error for a file that every connected master lacks. */
  missing(sha256: string): TepuiError;
  /** Reports how many files this master lacks. It is called after each check of the directory, and again after pulling files. */
  report(missingCount: number, moment: 'compared' | 'changed' | 'copied'): Promise<void>;
}

/**
 * Keeps one directory of this master in step with its records: pulls missing or damaged files, and deletes files
 * without a record.
 */
export class StoreMirror {
  readonly disk: StoreDisk;
  readonly arrivals: Arrivals;
  private readonly context: MasterContext;
  private readonly kind: StoredKind;
  private readonly peers: StorePeers;
  /** The names of the files that the next `review` checks against their records. */
  private due: Set<string> = new Set();
  /**
   * The checksums of the files that no connected master had. They are requested again only when all files are compared with
   * the records, or when their own record changes.
   */
  private readonly lost: Set<string> = new Set();
  private comparisonAtMs = 0;
  private isRunning = false;
  private wake: { readonly atMs: number; readonly timer: TimerHandle } | null = null;
  private lastReview: Promise<void> = Promise.resolve();
  private isReviewQueued = false;
  private failures = 0;
  /** When the last complete `linkInto` began, by the wall clock. That call has verified all older files. */
  private linkedMs = 0;

  constructor(context: MasterContext, kind: StoredKind, peers: StorePeers) {
    this.context = context;
    this.kind = kind;
    this.peers = peers;
    this.disk = new StoreDisk(kind);
    this.arrivals = new Arrivals(this.disk, context.clock);
  }

  /** Starts to keep the directory in step with the files' records, and returns a function that stops it. */
  start(): () => void {
    this.isRunning = true;
    const compare = (): void => this.compareIn(CHANGE_MS);
    const stopListening = this.context.replica.listen({
      applied: (events) => {
        for (const event of events) {
          if (event.kind === 'restored') compare();
          if (event.kind === 'record-changed' && event.namespace === this.kind.namespace)
            this.lookAt(event.key, CHANGE_MS);
        }
      },
      reset: compare,
      peerUp: compare,
      leadership: () => this.reviewIn(CHANGE_MS),
      peerDown: (id) => this.peers.disconnect(id),
    });
    compare();
    return () => {
      this.isRunning = false;
      stopListening();
      this.wake?.timer.cancel();
    };
  }

  /** Adds a sender's part to its transfer, and schedules a cleanup in case the transfer is abandoned. */
  async append(delivery: IncomingFile, offset: number, data: Uint8Array): Promise<Arrival> {
    this.compareIn(ABANDONED_MS);
    const arrival = await this.arrivals.append(delivery, offset, data);
    if (arrival.stored === arrival.size && this.lost.has(arrival.sha256))
      this.lookAt(arrival.sha256, CHANGE_MS);
    return arrival;
  }

  private lookAt(name: string, delayMs: number): void {
    this.due.add(name);
    this.reviewIn(delayMs);
  }

  /** Reads a part, from another master if this master lacks the file. Resolves with no bytes at the end. */
  async read(sha256: string, offset: number): Promise<Uint8Array> {
    return (await this.readOwn(sha256, offset)) ?? this.readFromPeers(sha256, offset);
  }

  async serveRead(request: PeerReadRequest, caller: Caller): Promise<{ data: Uint8Array }> {
    this.peers.checkCaller(request, caller);
    const data = await this.readOwn(request.sha256, request.offset);
    if (data === null) throw this.kind.missing(request.sha256);
    return { data };
  }

  /** Resolves with whether this master has an intact copy. A damaged copy is deleted, and later pulled again. */
  async verify(sha256: string): Promise<boolean> {
    const outcome = await this.disk.removeIfDamaged(sha256);
    if (outcome === 'intact') return true;
    if (outcome === 'removed')
      this.context.logger.warn({ sha256 }, 'a stored file is damaged, and is copied again');
    // Schedule no pull of a file that no master had, or two masters that both lack it would keep prompting each other.
    if (this.kind.sizeOf(sha256) !== null && !this.lost.has(sha256)) this.lookAt(sha256, RETRY.firstMs);
    return false;
  }

  /**
   * Links all files into a backup's `directory`. A file that this master cannot get is left out, since the state is
   * still worth saving, and the doctor reports the file.
   */
  async linkInto(directory: string): Promise<void> {
    const { replica, clock, timers } = this.context;
    const startMs = clock.wallMs();
    const keys = [...replica.stateMachine.store.keysOf(this.kind.namespace)];
    const lacking = new Set<string>();
    for (const sha256 of keys) {
      // Stat the file first, so that a long run of inline files still yields to the event loop.
      const stats = await this.disk.stat(sha256);
      if (this.kind.sizeOf(sha256) === null) continue;
      // Verify only the files that have changed since the last backup, since restic reads only those.
      const isGood = (stats !== null && stats.mtimeMs < this.linkedMs) || (await this.verify(sha256));
      if (isGood) await this.disk.linkInto(directory, sha256);
      else lacking.add(sha256);
    }
    while ([...lacking].some((sha256) => this.isArriving(sha256)))
      await new Promise<void>((resolve) => timers.after(RETRY.firstMs, resolve));
    await this.review();
    for (const sha256 of lacking) await this.disk.linkInto(directory, sha256);
    this.linkedMs = startMs;
  }

  /** Pulls the missing files in `due`, and deletes those without a record. Calls run one at a time, and never reject. */
  review(): Promise<void> {
    if (this.isReviewQueued) return this.lastReview;
    this.isReviewQueued = true;
    this.lastReview = this.lastReview.then(async () => {
      this.isReviewQueued = false;
      try {
        await this.reconcile();
        this.failures = 0;
      } catch (error) {
        if (this.failures >= QUIET_FAILURES)
          this.context.logger.warn(
            { why: String(error), of: this.kind.namespace },
            'cannot copy stored files',
          );
        this.reviewIn(exactBackoffMs(RETRY, this.failures++));
      }
    });
    return this.lastReview;
  }

  /** Schedules a comparison of all files with the records, within `delayMs`. */
  private compareIn(delayMs: number): void {
    this.comparisonAtMs = Math.min(
      this.comparisonAtMs,
      this.context.clock.monotonicMs() + delayMs - CHANGE_MS,
    );
    this.reviewIn(delayMs);
  }

  private reviewIn(delayMs: number): void {
    const { clock, timers } = this.context;
    const atMs = clock.monotonicMs() + delayMs;
    if (!this.isRunning || atMs >= (this.wake?.atMs ?? Infinity)) return;
    this.wake?.timer.cancel();
    const timer = timers.after(delayMs, () => {
      this.wake = null;
      void this.review();
    });
    this.wake = { atMs, timer };
  }

  private async reconcile(): Promise<void> {
    const { replica, clock } = this.context;
    await this.arrivals.dropAbandoned();
    const compares = clock.monotonicMs() >= this.comparisonAtMs;
    if (compares) await this.compare();
    const hasRecords = replica.stateMachine.store.keysOf(this.kind.namespace).size > 0;
    // An empty store sets no timer.
    if (!hasRecords && this.due.size === 0 && this.arrivals.list().length === 0) return;
    this.reviewIn(Math.max(CHANGE_MS, this.comparisonAtMs - clock.monotonicMs()));
    // A file is deleted only after a linearizable read has shown no record.
    await currentState(replica);
    const [names, missing] = [this.due, new Set<string>()];
    this.due = new Set();
    try {
      for (const name of names) {
        this.lost.delete(name);
        if (this.kind.sizeOf(name) === null) await this.removeStray(name);
        else if ((await this.disk.stat(name)) === null) missing.add(name);
        if (!missing.has(name)) names.delete(name);
      }
      await this.kind.report(missing.size + this.lost.size, compares ? 'compared' : 'changed');
      if (missing.size > 0) await this.copyAll(names);
    } finally {
      for (const name of names) this.due.add(name);
    }
  }

  /** Marks every file without a record, and every record without a file, as due for a review. */
  private async compare(): Promise<void> {
    const { replica, clock } = this.context;
    this.comparisonAtMs = clock.monotonicMs() + this.kind.comparisonMs;
    const names = await this.disk.names();
    this.lost.clear();
    await eachInSlices([...replica.stateMachine.store.keysOf(this.kind.namespace)], (sha256) => {
      if (!names.delete(sha256) && this.kind.sizeOf(sha256) !== null) this.due.add(sha256);
    });
    for (const name of names) this.due.add(name);
  }

  private async removeStray(name: string): Promise<void> {
    const keptMs = SOFTWARE_CHECKSUM.test(name) ? this.kind.unrecordedMs : ABANDONED_MS;
    const isGone =
      !this.arrivals.uses(name) &&
      (await this.disk.removeIfOlder(name, this.context.clock.wallMs() - keptMs));
    if (!isGone) this.compareIn(Math.max(keptMs, RETRY.firstMs));
  }

  /**
   * Pulls the missing files, and throws the first failure. Each file that needs no further try is removed from
   * `missing`.
   */
  private async copyAll(missing: Set<string>): Promise<void> {
    const queue = [...missing];
    const failures: unknown[] = [];
    const work = async (): Promise<void> => {
      for (let sha256 = queue.pop(); sha256 !== undefined && this.isRunning; sha256 = queue.pop()) {
        try {
          await this.copy(sha256);
          missing.delete(sha256);
        } catch (error) {
          if (!this.isMissing(error)) failures.push(error);
          else if (missing.delete(sha256)) this.lost.add(sha256);
        }
      }
    };
    await Promise.all(Array.from({ length: COPIES_AT_ONCE }, work));
    await this.kind.report(missing.size + this.lost.size, 'copied');
    if (failures.length > 0) throw failures[0];
  }

  private async copy(sha256: string): Promise<void> {
    const size = this.kind.sizeOf(sha256);
    if (size === null || (await this.disk.stat(sha256)) !== null) return;
    if (this.isArriving(sha256)) throw new Error(`${sha256} is still arriving`);
    const delivery = { sha256, size, sender: null };
    let stored = await this.disk.append(delivery, 0, new Uint8Array(0));
    while (stored < size && this.isRunning) {
      const part = await this.readFromPeers(sha256, stored);
      if (part.length === 0) {
        // The other master's copy is too short. Read its start, which makes that master verify the file and delete it if
        // damaged.
        await this.readFromPeers(sha256, 0);
        throw new Error(`another master has only ${stored} of the ${size} bytes of ${sha256}`);
      }
      stored = await this.disk.append(delivery, stored, part);
    }
  }

  private isArriving(sha256: string): boolean {
    const sinceMs = this.context.clock.monotonicMs() - ARRIVING_MS;
    return this.arrivals
      .list()
      .some((one) => one.sha256 === sha256 && one.stored > 0 && one.touchedMs > sinceMs);
  }

  private async readOwn(sha256: string, offset: number): Promise<Uint8Array | null> {
    if (!SOFTWARE_CHECKSUM.test(sha256) || (offset === 0 && !(await this.verify(sha256)))) return null;
    return this.disk.read(sha256, offset, this.kind.sizeOf(sha256) ?? Infinity);
  }

  private async readFromPeers(sha256: string, offset: number): Promise<Uint8Array> {
    let failure = this.kind.missing(sha256);
    for (const id of this.peers.connected()) {
      try {
        return (await this.peers.call(id, this.kind.readMethod, { sha256, offset })).data;
      } catch (cause) {
        if (!this.isMissing(cause))
          failure = new TepuiError('UNREACHABLE', `cannot read a file from master ${id}: ${String(cause)}`, {
            cause,
          });
      }
    }
    throw failure;
  }

  private isMissing(error: unknown): boolean {
    return error instanceof TepuiError && error.code === this.kind.missing('').code;
  }
}
