import {
  status as Status,
  type ClientDuplexStream,
  type ClientReadableStream,
  type Metadata,
  type ServiceError,
  type StatusObject,
} from '@grpc/grpc-js';
import { assert, must, type TepuiError } from '../../base/primitives/index.js';
import type { MessageCodec } from '../wire/index.js';
import { BATCH_HEADER, BatchWriter, unbatch } from './message-batches.js';
import { asTepuiError } from './status.js';

type RawStream = ClientDuplexStream<Buffer, Buffer> | ClientReadableStream<Buffer>;

/** Receives the events of a `ClientStream`. `closed` is called exactly once, and nothing is called after it. */
export interface ClientStreamListener<Response> {
  /** Called for each response. Its byte fields share memory with the received buffer. */
  message(message: Response): void;
  /** Called when the response headers arrive, which means that the server has accepted the call. */
  started?(): void;
  /** Called when the stream has ended. `error` is null if the server ended it normally. */
  closed(error: TepuiError | null): void;
}

/** The client's side of a streaming gRPC call. */
export class ClientStream<Request, Response> {
  private readonly raw: RawStream;
  private readonly requests: MessageCodec<Request> | null;
  private readonly responses: MessageCodec<Response>;
  private listener: ClientStreamListener<Response> | null = null;
  private ending: { readonly error: TepuiError | null } | null = null;
  private batches: BatchWriter | null = null;
  private getsBatches = false;
  private open = true;
  private cancelled = false;

  constructor(
    raw: RawStream,
    requests: MessageCodec<Request> | null,
    responses: MessageCodec<Response>,
    toError: (status: StatusObject) => TepuiError,
  ) {
    this.raw = raw;
    this.requests = requests;
    this.responses = responses;
    // grpc-js emits `error` in addition to `status` for a failed call. Both carry the same status, so the first one is
    // kept.
    raw.on('error', (error: ServiceError) => {
      this.ending ??= { error: toError(error) };
    });
    raw.on('status', (status: StatusObject) => {
      this.ending ??= { error: status.code === Status.OK ? null : toError(status) };
      // If the stream is paused, messages that arrived before the status may still be buffered. Close only after they
      // are delivered.
      if (raw.readableLength === 0) this.close();
      else
        raw.once('end', () => {
          this.close();
        });
    });
  }

  get closed(): boolean {
    return !this.open;
  }

  /**
   * Starts delivering events to `listener`. Call it once, in the same turn of the event loop that opened the stream.
   */
  listen(listener: ClientStreamListener<Response>): void {
    assert(this.listener === null, 'a stream has one listener');
    this.listener = listener;
    this.raw.on('metadata', (headers: Metadata) => {
      this.getsBatches = headers.get(BATCH_HEADER).length > 0;
      if (this.getsBatches) this.batches = new BatchWriter(this.sendBatch);
      if (this.open && !this.cancelled) listener.started?.();
    });
    this.raw.on('data', (bytes: Buffer) => {
      if (this.open && !this.cancelled) this.receive(bytes, listener);
    });
  }

  /**
   * Sends the requests of one turn of the event loop as one message of about `batchBytes` at most. Each request must be
   * a message with only list fields, since protobuf then joins the lists.
   */
  joinRequests(batchBytes: number): void {
    this.batches = new BatchWriter(this.sendBatch, setImmediate, {
      batchBytes,
      join: (parts) => Buffer.concat(parts),
    });
  }

  /**
   * Queues a message. Returns false if the caller should wait for `drained` before it writes more. Throws TOO_LARGE.
   * Does nothing once the stream is closed. A successful write does not mean that the server has received the message.
   */
  write(message: Request): boolean {
    const requests = must(this.requests, 'this stream sends no requests');
    if (!this.open || this.cancelled || !('write' in this.raw)) return false;
    if (this.batches === null) return this.raw.write(requests.encode(message));
    this.batches.add(requests.encode(message));
    return !this.raw.writableNeedDrain;
  }

  /** Calls `callback` once, when the buffer has drained after a `write` that returned false. */
  drained(callback: () => void): void {
    if (this.open) this.raw.once('drain', callback);
  }

  /**
   * Queues a message like `write`, for a caller that does its own flow control. Calls `gone` when the message has been
   * handed to the operating system, or is lost.
   */
  writeThen(message: Request, gone: () => void): void {
    const requests = must(this.requests, 'this stream sends no requests');
    if (!this.open || this.cancelled || !('write' in this.raw)) return;
    this.raw.write(requests.encode(message), gone);
  }

  /** The number of messages that are waiting to be sent. */
  get queued(): number {
    return 'writableLength' in this.raw ? this.raw.writableLength : 0;
  }

  pause(): void {
    this.raw.pause();
  }

  resume(): void {
    if (this.open) this.raw.resume();
  }

  /** Ends the client's side of the stream. Responses still arrive. */
  end(): void {
    this.batches?.flush();
    if (this.open && !this.cancelled && 'end' in this.raw) this.raw.end();
  }

  /**
   * Cancels the call. The listener's `closed` is called later, with `why` if it is given, or else with the error from
   * the call's status.
   */
  cancel(why: TepuiError | null = null): void {
    if (!this.open) return;
    if (why !== null) this.ending ??= { error: why };
    this.cancelled = true;
    // Defer the cancellation, because the caller may be inside nghttp2's callback for a stream that the server has
    // reset. Resetting another stream from that callback makes Node 20 buffer frames in an endless loop.
    setImmediate(() => this.raw.cancel());
  }

  private readonly sendBatch = (message: Buffer): void => {
    if (this.open && !this.cancelled && 'write' in this.raw) this.raw.write(message);
  };

  private receive(bytes: Buffer, listener: ClientStreamListener<Response>): void {
    let messages: Response[];
    try {
      messages = (this.getsBatches ? unbatch(bytes) : [bytes]).map((one) => this.responses.decode(one));
    } catch (error) {
      this.cancel(asTepuiError(error));
      return;
    }
    for (const message of messages) if (this.open && !this.cancelled) listener.message(message);
  }

  private close(): void {
    if (!this.open) return;
    this.open = false;
    this.listener?.closed(this.ending?.error ?? null);
  }
}
