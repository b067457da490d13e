import { crc32c, wordsOf } from '../../base/index.js';
import { packKey } from '../keys.js';
import type { KvOperation } from '../types.js';
import { HEAD_BYTES, itemEnd, nameEnd, sealPack, type Pack } from './pack.js';

/** What it costs to have a pack at all, in bytes that take as long to load. */
const PACK_COST_BYTES = 2 << 10;
/** From here on the size of an item is remembered: one of them may be most of its segment. */
const LARGE_BYTES = 4 << 10;

/**
 * The records from one name up to the first name of the next segment. Pack 0, its base, holds them as they once were;
 * each further pack what one batch changed. In memory is only what tells when to fold them into a new base.
 */
export class Segment {
  /** No name in it sorts before. Empty in the first segment. */
  readonly first: Uint8Array;
  readonly firstWords: DataView;
  /** Packs in the database, numbered from 0. */
  stored = 0;
  /** Packs of the batch that is being made. */
  fresh: Pack[] = [];
  baseBytes = 0;
  /** Bytes of the packs after the base, and twice those of the base that they took away, about. */
  debtBytes = 0;
  /** Mean size of the base's items that are not large. */
  private usualBytes = 0;
  /** Sizes of the others, by the checksum of their names. */
  private readonly large: Map<number, number> = new Map();

  constructor(first: Uint8Array) {
    this.first = first;
    this.firstWords = wordsOf(first);
  }

  /** One that is in the database. */
  static found(first: Uint8Array, packs: readonly Pack[]): Segment {
    const segment = new Segment(first);
    segment.noteBase(packs[0]!);
    for (const pack of packs.slice(1)) segment.noteChanges(pack);
    segment.stored = packs.length;
    return segment;
  }

  /** One that the batch being made brings. */
  static begun(first: Uint8Array, base: Pack): Segment {
    const segment = new Segment(first);
    segment.noteBase(base);
    segment.fresh.push(base);
    return segment;
  }

  /** From 1 on it is due to be folded: it has doubled, or half of it is gone. */
  get urgency(): number {
    return this.debtBytes / Math.max(1, this.baseBytes);
  }

  add(changes: Pack): void {
    this.noteChanges(changes);
    this.fresh.push(changes);
  }

  /** What stores its fresh packs, which count as stored from now on. */
  store(): KvOperation[] {
    return this.fresh.splice(0).map((pack) => {
      const key = packKey(this.first, this.stored++);
      return { type: 'put', key, value: sealPack(key, pack) };
    });
  }

  /** What takes it out of the database. */
  removal(): KvOperation[] {
    return Array.from({ length: this.stored }, (_, number) => ({
      type: 'delete',
      key: packKey(this.first, number),
    }));
  }

  private noteBase(pack: Pack): void {
    let smallBytes = 0;
    for (const start of pack.starts) {
      const size = itemEnd(pack.words, start) - start;
      if (size < LARGE_BYTES) smallBytes += size;
      else this.large.set(nameChecksum(pack, start), size);
    }
    this.baseBytes = pack.bytes.length;
    this.usualBytes = Math.ceil(smallBytes / Math.max(1, pack.starts.length - this.large.size));
  }

  private noteChanges(pack: Pack): void {
    this.debtBytes += PACK_COST_BYTES + pack.bytes.length;
    for (const start of pack.starts) {
      const known = this.large.size === 0 ? undefined : this.large.get(nameChecksum(pack, start));
      const size = itemEnd(pack.words, start) - start;
      this.debtBytes += 2 * Math.max(0, (known ?? this.usualBytes) - size);
    }
  }
}

function nameChecksum({ bytes, words }: Pack, start: number): number {
  return crc32c(bytes, 0, start + HEAD_BYTES, nameEnd(words, start));
}
