import type { Writable } from 'node:stream';
import { TepuiError } from '../../../base/primitives/index.js';
import type { TaskRef } from '../../common/types.js';
import type { HeldTask, Limitation, ProcessOutcome, SpawnOrder } from './port.js';

/**
 * The protocol between agent and task supervisor: frames of `length u32 little-endian | JSON` on the socket. A
 * supervisor outlives upgrades of its agent, so fields may be added here but never change their meaning.
 */
export const PROTOCOL_VERSION = 1;

export type ToSupervisor =
  | { readonly op: 'run'; readonly order: SpawnOrder }
  | { readonly op: 'kill'; readonly ref: TaskRef; readonly graceMs: number; readonly limitation?: Limitation }
  | { readonly op: 'forget'; readonly ref: TaskRef }
  | { readonly op: 'shut-down' };

export type FromSupervisor =
  | {
      readonly op: 'hello';
      readonly version: number;
      readonly pid: number;
      /** Absent up to 0.6.0, whose supervisors ignore an order's `view`, and start programs through forwarding files. */
      readonly views?: true;
      /** Sent by 0.2.0 to 0.6.0. A supervisor with neither field would ignore parts of an order, such as `noNewPrivs`. */
      readonly stop?: true;
      readonly tasks: readonly HeldTask[];
    }
  | { readonly op: 'started'; readonly ref: TaskRef; readonly pid: number }
  | { readonly op: 'ended'; readonly ref: TaskRef; readonly outcome: ProcessOutcome };

export function expiredSupervisorError(pid: number): TepuiError {
  const message = `the task supervisor (pid ${pid}) is of release 0.1.0, which this release cannot use: stop it and its tasks with \`kill ${pid}\`, and start the agent again`;
  return new TepuiError('HOST_NOT_READY', message, { fields: { pid } });
}

/** The largest frame. One `hello` of 20,000 tasks takes about 4 MiB. */
const FRAME_LIMIT_BYTES = 32 << 20;

/** Sends the message in one write with all others of this turn of the event loop. */
export function sendMessage(socket: Writable, message: ToSupervisor | FromSupervisor): void {
  if (socket.writableCorked === 0) {
    socket.cork();
    setImmediate(() => socket.uncork());
  }
  socket.write(encodeMessage(message));
}

export function encodeMessage(message: ToSupervisor | FromSupervisor): Buffer {
  const text = JSON.stringify(message);
  const size = Buffer.byteLength(text);
  const frame = Buffer.allocUnsafe(4 + size);
  frame.writeUInt32LE(size, 0);
  frame.write(text, 4, 'utf8');
  return frame;
}

/** Splits a byte stream into messages. Both ends are Tepui's own code, so the shape of a message is not validated. */
export class MessageReader<T extends ToSupervisor | FromSupervisor> {
  private chunks: Buffer[] = [];
  private heldBytes = 0;
  private neededBytes = 4;

  /**
   * Passes on each complete message. Throws TOO_LARGE for an oversized frame and MALFORMED for broken JSON; the
   * connection is then unusable.
   */
  push(chunk: Buffer, onMessage: (message: T) => void): void {
    this.chunks.push(chunk);
    this.heldBytes += chunk.length;
    if (this.heldBytes < this.neededBytes) return;
    const whole = this.chunks.length === 1 ? chunk : Buffer.concat(this.chunks);
    const used = this.readAll(whole, onMessage);
    this.chunks = used === whole.length ? [] : [whole.subarray(used)];
    this.heldBytes = whole.length - used;
  }

  private readAll(whole: Buffer, onMessage: (message: T) => void): number {
    let at = 0;
    this.neededBytes = 4;
    while (whole.length - at >= 4) {
      const size = whole.readUInt32LE(at);
      if (size > FRAME_LIMIT_BYTES)
        throw new TepuiError('TOO_LARGE', `frame of ${size} bytes between agent and task supervisor`);
      if (whole.length - at < 4 + size) {
        this.neededBytes = 4 + size;
        break;
      }
      onMessage(parse(whole.toString('utf8', at + 4, at + 4 + size)) as T);
      at += 4 + size;
    }
    return at;
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new TepuiError('MALFORMED', 'a frame between agent and task supervisor is not JSON', { cause });
  }
}
