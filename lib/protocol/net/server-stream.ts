import {
  Metadata,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type ServerWritableStream,
} from '@grpc/grpc-js';
import { Readable, type Writable } from 'node:stream';
import type { PeerCertificate } from 'node:tls';
import { SMALL_REPLY_BYTES, holdReply, type ReplyOutlet } from './unread-replies.js';
import { FULL_ACCESS, type Access } from '../auth/index.js';
import { assert, type TepuiError } from '../../base/primitives/index.js';
import type { MessageCodec } from '../wire/index.js';
import { BATCH_HEADER, BatchWriter, unbatch } from './message-batches.js';
import { asTepuiError, grpcStatusOf } from './status.js';

/** Describes the client that made a call. */
export interface Caller {
  /** The client's network address and port. */
  readonly peer: string;
  /** The client's TLS certificate, if a trusted CA issued it. Null if the client presented no such certificate. */
  readonly certificate: PeerCertificate | null;
  /** The caller's permissions. The gRPC or HTTP listener sets them before the handler runs. */
  access: Access;
  /**
   * If true, policies are enforced for this call even in the access control mode `log`, which otherwise only logs
   * refusals.
   */
  readonly strict?: boolean;
  /** Whether the call came over gRPC, and not as JSON over HTTP. */
  readonly isGrpc?: boolean;
  /** Absent for a call from within the process. */
  readonly outlet?: ReplyOutlet | undefined;
  /** Returns whether the client has stopped waiting for the response. */
  readonly isGone?: () => boolean;
  /** Returns the value of the request's metadata (header) with this name, or null if there is none. */
  metadata(name: string): string | null;
}

type GrpcStream = ServerDuplexStream<Buffer, Buffer> | ServerWritableStream<Buffer, Buffer>;

/**
 * A stream of encoded messages, over gRPC or another protocol. To fail the stream, emit an `error` event with a gRPC
 * status on it.
 */
type RawStream = Writable & { sendMetadata(metadata: Metadata): void };

export function callerOf(call: GrpcStream | ServerUnaryCall<Buffer, Buffer>): Caller {
  return {
    peer: call.getPeer(),
    certificate: call.getAuthContext().sslPeerCertificate ?? null,
    access: FULL_ACCESS,
    isGrpc: true,
    // grpc-js does not expose a call's HTTP/2 stream.
    outlet: (call as unknown as { call?: { stream?: ReplyOutlet } }).call?.stream,
    isGone: () => call.cancelled,
    metadata(name) {
      const value = call.metadata.get(name)[0];
      return typeof value === 'string' ? value : null;
    },
  };
}

/** Receives the events of a `ServerStream`. `closed` is called exactly once, and nothing is called after it. */
export interface ServerStreamListener<Request> {
  /**
   * Called for each request. Its byte fields share memory with the received buffer. Throwing a TepuiError here fails
   * the stream with that error.
   */
  message(message: Request): void;
  /** Called when the client has finished sending. The server may still write responses. */
  ended?(): void;
  /**
   * Called when nothing more can be written, because the client is gone or the server has ended or failed the stream.
   */
  closed?(): void;
}

/**
 * The server's side of a streaming call. A request that cannot be decoded fails the stream with the decoding error.
 *
 * A client may receive the error from `fail` before messages that were written earlier. If the last message matters,
 * write it and call `end` instead.
 */
export class ServerStream<Request, Response> {
  readonly caller: Caller;
  /** Called with the size of each request before it is decoded. It can throw a TepuiError to fail the stream. */
  meter: ((bytes: number) => void) | null = null;
  /** Whether unread responses count against the caller's share of the budget for replies. */
  countsReplies: boolean = false;
  private readonly raw: RawStream;
  private readonly requests: MessageCodec<Request> | null;
  private readonly responses: MessageCodec<Response>;
  private listener: ServerStreamListener<Request> | null = null;
  private open = true;
  private batches = false;
  private isEncoded = false;
  private replies: BatchWriter | null = null;
  private failure: TepuiError | null = null;
  private after: ((error: TepuiError | null) => void) | null = null;

  constructor(
    raw: RawStream,
    caller: Caller,
    requests: MessageCodec<Request> | null,
    responses: MessageCodec<Response>,
  ) {
    this.raw = raw;
    this.requests = requests;
    this.responses = responses;
    this.caller = caller;
    raw.on('cancelled', () => {
      this.close();
    });
    raw.on('close', () => {
      this.close();
    });
  }

  get closed(): boolean {
    return !this.open;
  }

  /** Sends the response headers, so that the client learns that its call was accepted before the first response. */
  accept(): void {
    if (this.open) this.raw.sendMetadata(new Metadata());
  }

  /**
   * Sends the response headers like `accept`, and announces that the client may batch its requests. If the client
   * accepts batches too, `write` batches the responses from now on.
   */
  acceptBatches(): void {
    if (this.caller.metadata(BATCH_HEADER) !== null)
      this.replies = new BatchWriter((batch) => void (this.open && this.send(batch)), queueMicrotask);
    const headers = new Metadata();
    headers.set(BATCH_HEADER, '1');
    this.batches = true;
    if (this.open) this.raw.sendMetadata(headers);
  }

  /**
   * Calls `callback` once the stream is closed, after the listener's `closed`. A stream has only one such callback,
   * which is meant for the code that authorized the call.
   */
  afterClose(callback: (error: TepuiError | null) => void): void {
    if (this.open) this.after = callback;
    else callback(this.failure);
  }

  /**
   * Starts delivering events to `listener`. Call it only once; the call need not be in the turn in which the stream was
   * opened.
   */
  listen(listener: ServerStreamListener<Request>): void {
    assert(this.listener === null, 'a stream has one listener');
    this.listener = listener;
    if (!this.open) listener.closed?.();
    const { raw, requests } = this;
    if (requests === null) return;
    raw.on('data', (bytes: Buffer) => {
      if (this.open) this.receive(bytes, requests);
    });
    raw.on('end', () => {
      if (this.open) this.listener?.ended?.();
    });
  }

  /** Works like `listen`, for a listener that decodes the messages and calls `meter` itself. */
  listenEncoded(listener: ServerStreamListener<Buffer>): void {
    this.isEncoded = true;
    this.listen(listener as ServerStreamListener<Request>);
  }

  /**
   * Queues a message. Returns false if the caller should wait for `drained` before it writes more. Throws TOO_LARGE.
   * Does nothing once the stream is closed.
   */
  write(message: Response): boolean {
    if (!this.open) return false;
    if (this.replies === null) return this.send(this.responses.encode(message));
    this.replies.add(this.responses.encode(message));
    return !this.raw.writableNeedDrain;
  }

  /**
   * Works like `write`, for a message that the handler has already encoded. The message is never batched. `gone` is as
   * in `writeThen`.
   */
  writeEncoded(bytes: Buffer, gone?: () => void): boolean {
    return this.open && this.send(bytes, gone);
  }

  /**
   * Queues a message without batching, and returns its size in bytes. Calls `gone` when the message has been handed to
   * the operating system, or is lost.
   */
  writeThen(message: Response, gone: () => void): number {
    if (!this.open) return 0;
    const bytes = this.responses.encode(message);
    this.send(bytes, gone);
    return bytes.length;
  }

  /** Calls `callback` once, when the buffer has drained after a `write` that returned false. */
  drained(callback: () => void): void {
    if (this.open) this.raw.once('drain', callback);
  }

  /** The number of messages (not bytes) that are waiting to be sent. */
  get queued(): number {
    return this.raw.writableLength;
  }

  pause(): void {
    if (this.raw instanceof Readable) this.raw.pause();
  }

  resume(): void {
    if (this.open && this.raw instanceof Readable) this.raw.resume();
  }

  /** Ends the stream with the status OK, after all messages that were written. */
  end(): void {
    if (!this.open) return;
    this.replies?.flush();
    this.raw.end();
    this.close();
  }

  /** Ends the stream with the gRPC status and error code of `error`. */
  fail(error: TepuiError): void {
    if (!this.open) return;
    this.replies?.flush();
    this.failure = error;
    this.raw.emit('error', grpcStatusOf(error));
    this.close();
  }

  private send(bytes: Buffer, gone?: () => void): boolean {
    const isSmall = bytes.length <= SMALL_REPLY_BYTES && !this.raw.writableNeedDrain;
    if (isSmall || !this.countsReplies) return this.raw.write(bytes, gone);
    const release = holdReply(this.caller, bytes.length);
    return this.raw.write(bytes, () => {
      release();
      gone?.();
    });
  }

  private receive(bytes: Buffer, requests: MessageCodec<Request>): void {
    if (this.isEncoded) return this.listener?.message(bytes as Request);
    try {
      for (const request of this.batches ? unbatch(bytes) : [bytes]) {
        if (!this.open) return;
        this.meter?.(request.length);
        this.listener?.message(requests.decode(request));
      }
    } catch (error) {
      this.fail(asTepuiError(error));
    }
  }

  private close(): void {
    if (!this.open) return;
    this.open = false;
    this.listener?.closed?.();
    this.after?.(this.failure);
  }
}
