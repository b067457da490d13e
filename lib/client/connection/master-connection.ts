import type { TepuiError } from '../../base/primitives/index.js';
import type { Given, Unary } from '../../protocol/wire/index.js';
import type { StreamTypes } from './messages.js';

/**
 * A connection to one master's gRPC listener. `grpc.ts` has the real implementation, and `test/unit/client` has an
 * in-memory one. Streams use callbacks instead of promises, because they carry many messages.
 */
export interface MasterConnection {
  readonly address: string;
  /**
   * Waits for the connection, without sending a request. Calls `done` once: with null when the connection is
   * established, or with an error such as UNREACHABLE when it is refused or `timeoutMs` has passed.
   */
  ready(timeoutMs: number, done: (error: TepuiError | null) => void): void;
  open<M extends keyof StreamTypes>(
    method: M,
    handlers: StreamHandlers<StreamTypes[M]['reply']>,
  ): CallStream<StreamTypes[M]['request']>;
  /**
   * Makes a unary call. Rejects with UNREACHABLE if the request was certainly not sent. Otherwise a failure is the
   * master's refusal, DEADLINE or OUTCOME_UNKNOWN.
   */
  call<Request, Reply>(
    method: Unary<Request, Reply>,
    request: Given<Request>,
    timeoutMs: number,
  ): Promise<Reply>;
  /** Closes the connection. Open streams end, and pending `ready` callbacks receive UNREACHABLE. */
  close(): void;
}

export interface CallStream<Request> {
  /**
   * Queues a message. Returns false if the buffer is now full, in which case `drain` is called later. The message is
   * queued either way.
   */
  write(request: Request): boolean;
  /** Cancels the stream. No handler is called afterwards. */
  cancel(): void;
}

export interface StreamHandlers<Reply> {
  message(reply: Reply): void;
  drain(): void;
  /**
   * Called when the stream has ended, as its last callback. It is never called before `open` has returned, or after
   * `cancel`.
   */
  ended(error: TepuiError): void;
}

export interface Dial {
  /** With `ip`, the connection goes to that one of the addresses of the host's name. */
  (address: string, ip?: string): MasterConnection;
  /**
   * Resolves with the IP addresses of the host, or with none if the lookup fails. Without this function, each address
   * is one master.
   */
  readonly resolve?: (address: string) => Promise<readonly string[]>;
}
