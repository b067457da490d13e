import { HistoryChunk, recordBytes } from './history-chunk.js';
import type { WatchLimits } from './limits.js';
import type { ZnodeEvent } from './types.js';

/**
 * The latest changes of znodes that this master has applied. Each record has a position, which counts from the start of
 * the process and is never used again. The oldest chunks are dropped whether or not a watcher still needs them.
 */
export class ChangeHistory {
  /** The position of the oldest record. */
  start = 0;
  /** The position of the next record. */
  end = 0;
  /** The revision of the latest change of a policy or a token. */
  accessChangedAt = 0;
  /** The history has every change after this revision. */
  private floor = 0;
  private readonly limits: WatchLimits;
  private chunks: HistoryChunk[] = [];
  private last: HistoryChunk | null = null;
  /** The positions of the records that change an ACL, in ascending order. */
  private aclChanges: number[] = [];
  /** The memory of all chunks but the last. */
  private sealedBytes = 0;

  constructor(limits: WatchLimits) {
    this.limits = limits;
  }

  get memoryBytes(): number {
    return this.sealedBytes + (this.last?.memoryBytes ?? 0);
  }

  /** Drops all records, because the state at `revision` does not follow from them. */
  clear(revision: number): void {
    this.start = this.end;
    this.floor = revision;
    this.accessChangedAt = 0;
    this.chunks = [];
    this.aclChanges = [];
    this.last = null;
    this.sealedBytes = 0;
  }

  /** Appends the event's record, and returns its position. */
  append(event: ZnodeEvent): number {
    const bytes = recordBytes(event);
    const chunk = this.last?.fits(bytes) === true ? this.last : this.addChunk(bytes);
    chunk.append(event);
    if (event.kind === 'acl-changed') this.aclChanges.push(this.end);
    return this.end++;
  }

  /** Returns the position of the first record after `revision`, or null if a change after it is no longer here. */
  positionAfter(revision: number): number | null {
    if (revision < this.floor) return null;
    return firstWhere(this.start, this.end, (at) => this.chunkAt(at).revisionAt(at) > revision);
  }

  /** Returns the position of the first change of an ACL from `position` on, or `end` if there is none. */
  nextAclChange(position: number): number {
    return this.aclChanges[this.aclChangesBefore(position)] ?? this.end;
  }

  /** Returns the chunk that has the record at `position`, which must be at least `start` and below `end`. */
  chunkAt(position: number): HistoryChunk {
    const { chunks } = this;
    return chunks[firstWhere(0, chunks.length, (at) => chunks[at]!.end > position)]!;
  }

  private aclChangesBefore(position: number): number {
    const { aclChanges } = this;
    return firstWhere(0, aclChanges.length, (at) => aclChanges[at]! >= position);
  }

  private addChunk(bytes: number): HistoryChunk {
    const { chunkBytes, historyBytes } = this.limits;
    // A large record gets a chunk with space for several of its size, so that little of the chunk stays unused.
    const capacity =
      4 * bytes <= chunkBytes ? chunkBytes : Math.max(bytes, Math.min(4 * bytes, 16 * chunkBytes));
    this.sealedBytes = this.memoryBytes;
    let spare: HistoryChunk | null = null;
    while (this.chunks.length > 0 && this.sealedBytes + capacity > historyBytes) {
      const oldest = this.chunks.shift()!;
      this.sealedBytes -= oldest.memoryBytes;
      this.start = oldest.end;
      this.floor = oldest.revisionAt(oldest.end - 1);
      if (oldest.capacity >= capacity && oldest.capacity <= 2 * capacity) spare = oldest;
    }
    this.aclChanges.splice(0, this.aclChangesBefore(this.start));
    this.last = (spare ?? new HistoryChunk(capacity)).reuse(this.end);
    this.chunks.push(this.last);
    return this.last;
  }
}

/** Returns the first number in [from, to) for which `holds` is true, or `to`. It must be true for all later ones. */
function firstWhere(from: number, to: number, holds: (at: number) => boolean): number {
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (holds(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
