// One gRPC stream on its own connection, as an agent has it. It speaks just enough HTTP/2 for that, so that ten thousand of them
// leave the processors to the masters.
import { connect, type Socket } from 'node:net';
import { parseAddress } from '../../lib/protocol/net/index.js';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 } as const;
const FLAG = { endStream: 1, acknowledge: 1, endHeaders: 4 } as const;
const FRAME_HEAD_BYTES = 9;
const MESSAGE_HEAD_BYTES = 5;
const FRAME_BYTES = 16_384;
const WINDOW_BYTES = 65_535;
const INITIAL_WINDOW_SETTING = 4;
const STREAM = 1;
const EMPTY: Buffer = Buffer.alloc(0);

export interface RawEvents {
  connected?(): void;
  message(bytes: Buffer): void;
  closed(reason: string): void;
}

function frame(type: number, flags: number, stream: number, body: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEAD_BYTES + body.length);
  bytes.writeUIntBE(body.length, 0, 3);
  bytes.writeUInt8(type, 3);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(stream, 5);
  body.copy(bytes, FRAME_HEAD_BYTES);
  return bytes;
}

/** HPACK literals without indexing; every name and value is under 127 bytes. */
function headerBlock(headers: Readonly<Record<string, string>>): Buffer {
  const literal = (text: string): number[] => [text.length, ...Buffer.from(text)];
  return Buffer.from(
    Object.entries(headers).flatMap(([name, value]) => [0, ...literal(name), ...literal(value)]),
  );
}

export class RawStream {
  private readonly socket: Socket;
  private readonly events: RawEvents;
  private open = true;
  private frames = EMPTY;
  private messages = EMPTY;
  private unsent: Buffer[] = [];
  private unacknowledgedBytes = 0;
  /** Of the connection and of the stream. */
  private readonly windows: [number, number] = [WINDOW_BYTES, WINDOW_BYTES];

  constructor(address: string, path: string, events: RawEvents) {
    this.events = events;
    this.socket = connect({ ...parseAddress(address), noDelay: true })
      .on('connect', () => events.connected?.())
      .on('data', (chunk) => this.read(chunk))
      .on('error', (error: NodeJS.ErrnoException) => this.lost(error.code ?? error.message))
      .on('close', () => this.lost('closed'));
    const request = { ':method': 'POST', ':scheme': 'http', ':path': path, ':authority': address };
    const headers = headerBlock({ ...request, 'content-type': 'application/grpc', te: 'trailers' });
    const opening = [
      frame(FRAME.settings, 0, 0, EMPTY),
      frame(FRAME.headers, FLAG.endHeaders, STREAM, headers),
    ];
    this.socket.write(Buffer.concat([PREFACE, ...opening]));
  }

  send(message: Buffer): void {
    const head = Buffer.alloc(MESSAGE_HEAD_BYTES);
    head.writeUInt32BE(message.length, 1);
    if (this.unsent.push(head, message) === 2) queueMicrotask(() => this.flush());
  }

  close(): void {
    this.open = false;
    this.socket.destroy();
  }

  private lost(reason: string): void {
    if (!this.open) return;
    this.close();
    this.events.closed(reason);
  }

  private flush(): void {
    if (!this.open || this.unsent.length === 0) return;
    let bytes = Buffer.concat(this.unsent);
    for (
      let size;
      (size = Math.min(bytes.length, FRAME_BYTES, ...this.windows)) > 0;
      bytes = bytes.subarray(size)
    ) {
      this.socket.write(frame(FRAME.data, 0, STREAM, bytes.subarray(0, size)));
      this.windows[0] -= size;
      this.windows[1] -= size;
    }
    this.unsent = bytes.length === 0 ? [] : [bytes];
  }

  private read(chunk: Buffer): void {
    let input = this.frames.length === 0 ? chunk : Buffer.concat([this.frames, chunk]);
    while (this.open && input.length >= FRAME_HEAD_BYTES) {
      const end = FRAME_HEAD_BYTES + input.readUIntBE(0, 3);
      if (input.length < end) break;
      this.take(input[3]!, input[4]!, input.readUInt32BE(5), input.subarray(FRAME_HEAD_BYTES, end));
      input = input.subarray(end);
    }
    this.frames = input;
  }

  private take(type: number, flags: number, stream: number, body: Buffer): void {
    const flagged = (flags & FLAG.acknowledge) !== 0;
    if (type === FRAME.data) this.received(body);
    else if (type === FRAME.settings && !flagged) this.settings(body);
    else if (type === FRAME.ping && !flagged) this.socket.write(frame(FRAME.ping, FLAG.acknowledge, 0, body));
    else if (type === FRAME.windowUpdate) {
      this.windows[stream === 0 ? 0 : 1] += body.readUInt32BE(0);
      this.flush();
    }
    const ends = type <= FRAME.headers && (flags & FLAG.endStream) !== 0;
    if (ends || type === FRAME.reset || type === FRAME.goAway) this.lost('ended by the master');
  }

  private settings(body: Buffer): void {
    for (let at = 0; at < body.length; at += 6) {
      if (body.readUInt16BE(at) === INITIAL_WINDOW_SETTING)
        this.windows[1] += body.readUInt32BE(at + 2) - WINDOW_BYTES;
    }
    this.socket.write(frame(FRAME.settings, FLAG.acknowledge, 0, EMPTY));
  }

  private received(body: Buffer): void {
    this.unacknowledgedBytes += body.length;
    if (this.unacknowledgedBytes >= WINDOW_BYTES / 2) {
      const increment = Buffer.alloc(4);
      increment.writeUInt32BE(this.unacknowledgedBytes);
      this.socket.write(Buffer.concat([0, STREAM].map((id) => frame(FRAME.windowUpdate, 0, id, increment))));
      this.unacknowledgedBytes = 0;
    }
    let data = this.messages.length === 0 ? body : Buffer.concat([this.messages, body]);
    while (this.open && data.length >= MESSAGE_HEAD_BYTES) {
      const end = MESSAGE_HEAD_BYTES + data.readUInt32BE(1);
      if (data.length < end) break;
      this.events.message(data.subarray(MESSAGE_HEAD_BYTES, end));
      data = data.subarray(end);
    }
    this.messages = data;
  }
}
