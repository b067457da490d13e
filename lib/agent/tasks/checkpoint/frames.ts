import { crc32c } from '../../../base/primitives/index.js';

/**
 * The file of a record log:
 *
 *     frame, frame, …      frame = size u32 | CRC-32C u32 | payload      (little-endian; CRC over the payload)
 *
 * A payload is a JSON array of records that were synced together. The first frame is the header. One frame is
 * one batch: the next is written only after the last was synced, so a crash can tear the last frame only.
 */
export const FRAME_HEAD_BYTES = 8;
const ARRAY_BEGINS = 0x5b;

export function encodeFrame(records: readonly unknown[]): Uint8Array {
  const payload = Buffer.from(JSON.stringify(records));
  const frame = Buffer.alloc(FRAME_HEAD_BYTES + payload.length);
  frame.writeUInt32LE(payload.length, 0);
  frame.writeUInt32LE(crc32c(payload), 4);
  frame.set(payload, FRAME_HEAD_BYTES);
  return frame;
}

export interface FrameScan {
  readonly records: unknown[];
  /** Bytes of whole, correct frames from the start of the file. */
  readonly goodBytes: number;
  /** What follows the valid frames: nothing, a frame that a crash tore, or damage to data that had been synced. */
  readonly tail: 'clean' | 'torn' | 'damaged';
}

export function scanFrames(file: Buffer): FrameScan {
  const records: unknown[] = [];
  let at = 0;
  while (at < file.length) {
    const size = frameSize(file, at);
    if (size === undefined) return { records, goodBytes: at, tail: tailAt(file, at) };
    const payload = file.subarray(at + FRAME_HEAD_BYTES, at + size);
    for (const record of JSON.parse(payload.toString('utf8')) as unknown[]) records.push(record);
    at += size;
  }
  return { records, goodBytes: at, tail: 'clean' };
}

/** Returns the size of the frame at `at`, or undefined if it is incomplete or fails its checksum. */
function frameSize(file: Buffer, at: number): number | undefined {
  if (file.length - at < FRAME_HEAD_BYTES) return undefined;
  const size = file.readUInt32LE(at);
  const end = at + FRAME_HEAD_BYTES + size;
  if (size === 0 || end > file.length) return undefined;
  const correct = crc32c(file, 0, at + FRAME_HEAD_BYTES, end) === file.readUInt32LE(at + 4);
  return correct ? end - at : undefined;
}

/**
 * Classifies a bad frame. A torn frame is the file's last, or begins with a block of zeros that never reached the disk.
 * A bad frame with a successor had been synced, so it is damaged.
 */
function tailAt(file: Buffer, at: number): 'torn' | 'damaged' {
  if (file.length - at < FRAME_HEAD_BYTES) return 'torn';
  const size = file.readUInt32LE(at);
  if (size !== 0 && at + FRAME_HEAD_BYTES + size < file.length) return 'damaged';
  return frameFollows(file, at + 1) ? 'damaged' : 'torn';
}

/**
 * Whether a valid frame begins at or after `from`, which means that the bad frame's size field was damaged. The scan is
 * cheap: four bytes of JSON read as a size beyond any file, so few offsets need a checksum.
 */
function frameFollows(file: Buffer, from: number): boolean {
  for (let at = from; at + FRAME_HEAD_BYTES < file.length; at++) {
    if (file[at + FRAME_HEAD_BYTES] === ARRAY_BEGINS && frameSize(file, at) !== undefined) return true;
  }
  return false;
}
