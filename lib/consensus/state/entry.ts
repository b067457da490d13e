import {
  ByteReader,
  ByteWriter,
  ENTRY_ARENA,
  FRONT_BYTES,
  MalformedError,
  newerFormat,
  withFront,
  type NodeId,
} from '../../base/primitives/index.js';
import { isTaskCommand } from './registry.js';

/**
 * The version of the log entry format. A Raft entry holds one batch of sub-batches:
 *
 *     codec u8 │ timeMs uint │ count uint │ count × (length uint, sub-batch)
 *
 * A sub-batch holds the commands that one master sent from its proposal queue at once. The leader copies it into the
 * entry without decoding the commands:
 *
 *     node id text │ boot uint │ number uint │ count uint │ count × (length uint, command)
 */
export const ENTRY_CODEC = 1;

export interface SubBatchHead {
  readonly proposer: NodeId;
  readonly boot: number;
  /** The sub-batch's sequence number, which starts at 1 in each boot of the proposing master. */
  readonly number: number;
  /** The number of commands in the sub-batch. */
  readonly count: number;
}

export interface SubBatch extends SubBatchHead {
  /** The encoded sub-batch, as a view into the entry. */
  readonly bytes: Uint8Array;
  /**
   * Command `i` is in `bytes` from `bounds[2 * i]` to `bounds[2 * i + 1]`. Offsets avoid allocating a short-lived view
   * for each command.
   */
  readonly bounds: readonly number[];
}

export interface DecodedEntry {
  readonly timeMs: number;
  readonly batches: readonly SubBatch[];
  /** The number of sub-batches that could not be decoded. */
  readonly malformed: number;
}

/** Encodes a sub-batch on the master that received the requests. `commands` are results of `encodeCommand`. */
export function encodeSubBatch(
  proposer: NodeId,
  boot: number,
  number: number,
  commands: readonly Uint8Array[],
): Uint8Array {
  let size = 40 + proposer.length;
  for (const command of commands) size += command.length + 4;
  const w = new ByteWriter(size);
  w.text(proposer).uint(boot).uint(number).uint(commands.length);
  for (const command of commands) w.bytes(command);
  return w.give();
}

function readHead(r: ByteReader): SubBatchHead {
  return { proposer: r.text() as NodeId, boot: r.uint(), number: r.uint(), count: r.uint() };
}

/** Decodes only the header of a sub-batch, without its commands. Throws `MalformedError`. */
export function peekSubBatch(bytes: Uint8Array): SubBatchHead {
  return readHead(new ByteReader(bytes));
}

/** Returns the number of commands in a sub-batch, or null unless all of them are about tasks. */
export function countTaskCommands(bytes: Uint8Array): number | null {
  try {
    const r = new ByteReader(bytes);
    const { count } = readHead(r);
    for (let i = 0; i < count; i++) if (!isTaskCommand(r.bytes())) return null;
    return count;
  } catch (cause) {
    if (cause instanceof MalformedError) return null;
    throw cause;
  }
}

/**
 * Encodes a log entry on the leader, and reserves space in front of it for the log's own header. `timeMs` is the
 * leader's wall clock in whole milliseconds.
 */
export function encodeEntry(timeMs: number, subBatches: readonly Uint8Array[]): Uint8Array {
  let size = 16;
  for (const batch of subBatches) size += batch.length + 5;
  const w = new ByteWriter(FRONT_BYTES + size, ENTRY_ARENA).skip(FRONT_BYTES);
  w.u8(ENTRY_CODEC).uint(timeMs).uint(subBatches.length);
  for (const batch of subBatches) w.bytes(batch);
  return withFront(w.give());
}

function readSubBatch(bytes: Uint8Array): SubBatch {
  const r = new ByteReader(bytes);
  const { proposer, boot, number, count } = readHead(r);
  if (count > r.remaining) throw new MalformedError(`${count} commands in ${r.remaining} bytes`);
  const bounds: number[] = [];
  for (let i = 0; i < count; i++) {
    const size = r.uint();
    r.skip(size);
    bounds.push(r.offset - size, r.offset);
  }
  r.expectEnd('sub-batch');
  return { proposer, boot, number, count, bytes, bounds };
}

/**
 * Returns a copy of the sub-batch in which the selected commands are empty. Apply refuses an empty command, so it has
 * no effect, and the other commands keep their positions.
 */
export function blankOutCommands(bytes: Uint8Array, isBlank: (position: number) => boolean): Uint8Array {
  const batch = readSubBatch(bytes);
  const commands = commandsOf(batch).map((command, at) => (isBlank(at) ? command.subarray(0, 0) : command));
  return encodeSubBatch(batch.proposer, batch.boot, batch.number, commands);
}

/** Returns the encoded commands of the sub-batch, as views into its bytes. */
export function commandsOf({ count, bytes, bounds }: SubBatch): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => bytes.subarray(bounds[2 * i], bounds[2 * i + 1]));
}

/**
 * Returns null if the sub-batch is malformed. No master executes it, so the next sub-batch from the same master is out
 * of sequence and is skipped too.
 */
function tryReadSubBatch(bytes: Uint8Array): SubBatch | null {
  try {
    return readSubBatch(bytes);
  } catch (cause) {
    if (cause instanceof MalformedError) return null;
    throw cause;
  }
}

/**
 * Decodes a log entry. Throws `MalformedError` if the entry itself cannot be read, because an unreadable committed
 * entry means corruption and cannot be answered with a refusal.
 */
export function decodeEntry(data: Uint8Array): DecodedEntry {
  // Storage returns Node Buffers, whose `slice` does not copy. Wrap the data in a plain Uint8Array, or apply could
  // write into the log's bytes through a slice.
  const r = new ByteReader(new Uint8Array(data.buffer, data.byteOffset, data.length));
  const codec = r.u8();
  if (codec > ENTRY_CODEC) throw newerFormat('an entry of the log', codec, ENTRY_CODEC);
  if (codec !== ENTRY_CODEC) throw new MalformedError(`an entry of version ${codec}`);
  const timeMs = r.uint();
  const batches: SubBatch[] = [];
  let malformed = 0;
  for (let left = r.uint(); left > 0; left--) {
    const batch = tryReadSubBatch(r.bytes());
    if (batch === null) malformed++;
    else batches.push(batch);
  }
  r.expectEnd('entry');
  return { timeMs, batches, malformed };
}
