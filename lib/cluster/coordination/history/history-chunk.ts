import {
  ByteReader,
  ByteWriter,
  MESSAGE_ARENA,
  wordsOf,
  type SessionId,
} from '../../../base/primitives/index.js';
import type { AclEntry, NodeStat } from '../../../consensus/state/index.js';
import type { RecordedChange, ZnodeEvent } from './types.js';

type Acl = readonly AclEntry[];

/** A change of a znode with the ACL that it had then, or a change of its ACL. */
export type HistoryRecord =
  | (RecordedChange & { readonly acl: Acl })
  | { readonly kind: 'acl'; readonly path: string; readonly acl: Acl; readonly formerAcl: Acl };

const KINDS = ['created', 'set', 'deleted', 'acl'] as const;
const [CREATED, SET, DELETED, ACL] = [0, 1, 2, 3];
/** The most bytes that a record has besides its path and data. */
const FIXED_BYTES = 128;
/**
 * The encoded size of a revision. It and a stat have a fixed width, because every write encodes them, and varints are
 * slower.
 */
const REVISION_BYTES = 8;
const STAT_BYTES = 60;
const OFFSET_BYTES = 8;
/** The estimated heap memory of an ACL's entry, without its id. */
const ACL_ENTRY_BYTES = 128;
const SLASH = 0x2f;
const NO_DATA = new Uint8Array(0);

/** Returns an upper bound for the size of the event's record. */
export function recordBytes(event: ZnodeEvent): number {
  return (
    FIXED_BYTES + 3 * event.path.length + (event.kind === 'tree-changed' ? (event.data?.length ?? 0) : 0)
  );
}

/** Consecutive records of the history, encoded in one buffer, so that the garbage collector has nothing to trace. */
export class HistoryChunk {
  readonly capacity: number;
  /** The position of the first record in the history. */
  start = 0;
  /** The memory of `offsets` and `acls`. */
  private heapBytes = 0;
  private readonly writer: ByteWriter;
  private readonly buffer: Uint8Array;
  private readonly words: DataView;
  /** Where each of the first `count` records starts. A reused chunk keeps the array. */
  private readonly offsets: number[] = [];
  private count = 0;
  /** The ACLs of the chunk's records. Records refer to them by index, because an ACL can be far larger than a record. */
  private readonly acls: Acl[] = [];
  private readonly aclNumbers = new Map<Acl, number>();
  private lastAclNumber = 0;

  constructor(capacity: number) {
    this.capacity = capacity;
    this.writer = new ByteWriter(capacity);
    // The writer never outgrows its first buffer, because `append` is called only if the record fits.
    this.buffer = this.writer.skip(capacity).view();
    this.words = wordsOf(this.buffer);
    this.writer.reset();
  }

  /** The position after the last record. */
  get end(): number {
    return this.start + this.count;
  }

  get memoryBytes(): number {
    return this.capacity + this.heapBytes;
  }

  fits(bytes: number): boolean {
    return this.writer.length + this.heapBytes + bytes <= this.capacity;
  }

  /** Empties the chunk for records from `start` on. */
  reuse(start: number): this {
    this.start = start;
    this.heapBytes = this.count = this.acls.length = this.lastAclNumber = 0;
    this.aclNumbers.clear();
    this.writer.reset();
    return this;
  }

  append(event: ZnodeEvent): void {
    const { writer, words } = this;
    this.offsets[this.count++] = writer.length;
    // An ACL change counts twice, since `ChangeHistory` also lists its position.
    this.heapBytes += event.kind === 'acl-changed' ? 2 * OFFSET_BYTES : OFFSET_BYTES;
    words.setFloat64(writer.length, event.revision, true);
    writer.skip(REVISION_BYTES).text(event.path).uint(this.numberOf(event.acl));
    if (event.kind === 'acl-changed') writer.u8(ACL).uint(this.numberOf(event.formerAcl));
    else if (event.stat === null) writer.u8(DELETED);
    else {
      writer.u8(event.change === 'set' ? SET : CREATED);
      writeStat(words, writer.length, event.stat);
      writer
        .skip(STAT_BYTES)
        .text(event.stat.ephemeralOwner ?? '')
        .bytes(event.data ?? NO_DATA);
    }
  }

  revisionAt(position: number): number {
    return this.words.getFloat64(this.offsets[position - this.start]!, true);
  }

  /** Returns whether the record's path is `top`, or with `recursive` below it. `top` is in UTF-8. */
  isWithin(position: number, top: Uint8Array, recursive: boolean): boolean {
    const reader = this.readerAt(position);
    const length = reader.uint();
    if (length < top.length || !reader.takes(top)) return false;
    return length === top.length || (recursive && (top.length === 1 || reader.u8() === SLASH));
  }

  /** Decodes a record. The result shares no memory with the chunk. */
  read(position: number): HistoryRecord {
    const reader = this.readerAt(position);
    const revision = this.revisionAt(position);
    const path = reader.text();
    const acl = this.acls[reader.uint()]!;
    const kind = KINDS[reader.u8()]!;
    if (kind === 'acl') return { kind, path, acl, formerAcl: this.acls[reader.uint()]! };
    if (kind === 'deleted') return { kind, revision, path, data: NO_DATA, stat: null, acl };
    const stat = readStat(this.words, reader);
    return { kind, revision, path, data: MESSAGE_ARENA.copy(reader.bytes()), stat, acl };
  }

  /** Returns a reader that starts at the record's path. */
  private readerAt(position: number): ByteReader {
    return new ByteReader(this.buffer, this.offsets[position - this.start]! + REVISION_BYTES);
  }

  private numberOf(acl: Acl): number {
    if (this.acls[this.lastAclNumber] === acl) return this.lastAclNumber;
    let number = this.aclNumbers.get(acl);
    if (number === undefined) {
      number = this.acls.push(acl) - 1;
      this.aclNumbers.set(acl, number);
      for (const { id } of acl) this.heapBytes += ACL_ENTRY_BYTES + id.length;
    }
    return (this.lastAclNumber = number);
  }
}

function writeStat(words: DataView, at: number, stat: NodeStat): void {
  words.setFloat64(at, stat.czxid, true);
  words.setFloat64(at + 8, stat.mzxid, true);
  words.setFloat64(at + 16, stat.pzxid, true);
  words.setFloat64(at + 24, stat.ctimeMs, true);
  words.setFloat64(at + 32, stat.mtimeMs, true);
  words.setInt32(at + 40, stat.version, true);
  words.setInt32(at + 44, stat.cversion, true);
  words.setInt32(at + 48, stat.aversion, true);
  words.setInt32(at + 52, stat.dataLength, true);
  words.setInt32(at + 56, stat.numChildren, true);
}

function readStat(words: DataView, reader: ByteReader): NodeStat {
  const at = reader.offset;
  reader.skip(STAT_BYTES);
  return {
    czxid: words.getFloat64(at, true),
    mzxid: words.getFloat64(at + 8, true),
    pzxid: words.getFloat64(at + 16, true),
    ctimeMs: words.getFloat64(at + 24, true),
    mtimeMs: words.getFloat64(at + 32, true),
    version: words.getInt32(at + 40, true),
    cversion: words.getInt32(at + 44, true),
    aversion: words.getInt32(at + 48, true),
    ephemeralOwner: (reader.text() || null) as SessionId | null,
    dataLength: words.getInt32(at + 52, true),
    numChildren: words.getInt32(at + 56, true),
  };
}
