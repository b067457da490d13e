import type { MasterNotice, ProgramCall, ProgramCallOutcome } from '../workloads/program/evidence.js';

/** What a decoder finds in one connection. */
export type DecodedMessage =
  /** The client uses the session with this id of 16 hexadecimal digits. It comes before the session's first call. */
  | { readonly kind: 'session'; readonly session: string }
  /** The client uses the gRPC znode session with this key. The key is a secret, so it stays out of the history. */
  | { readonly kind: 'znode-session'; readonly key: string }
  /**
   * `id` matches the call to its outcome within the connection. `retryKey` is the same for each transmission of a call
   * that the masters run at most once.
   */
  | { readonly kind: 'call'; readonly id: string; readonly call: ProgramCall; readonly retryKey?: string }
  /** `id` may also belong to a request that was no `call`. */
  | { readonly kind: 'outcome'; readonly id: string; readonly outcome: ProgramCallOutcome }
  | { readonly kind: 'notice'; readonly notice: MasterNotice }
  /** The connection's last subscribed stream has ended. */
  | { readonly kind: 'unsubscribed' }
  /** A `Scheduler`'s replica asks to become the active one, with the token of its contender for this lock. */
  | { readonly kind: 'activation'; readonly lock: string; readonly token: number }
  /** A `Scheduler` asks for a task's result without submitting the task, as it does after a reconnect. */
  | { readonly kind: 'watch'; readonly task: string }
  /** The replica has finished the scheduler with this lock. */
  | { readonly kind: 'finished'; readonly lock: string }
  /** A `Scheduler` has had a task accepted, or has got a result, which `notice` describes. A replay repeats the `key`. */
  | { readonly kind: 'work'; readonly key: string; readonly notice?: MasterNotice };

export type EmitDecoded = (message: DecodedMessage) => void;

/**
 * Reads both directions of one connection between a replica and a master. It emits a call before the event loop can
 * read that call's reply, so a fault can drop the reply. Its methods throw if the framing is malformed.
 */
export interface ConnectionDecoder {
  fromClient(bytes: Buffer): void;
  fromMaster(bytes: Buffer): void;
  close?(): void;
}

/** Reads the messages of one gRPC stream, in order. */
export interface StreamDecoder {
  readonly isSubscribed?: boolean;
  request(message: Buffer): void;
  reply(message: Buffer): void;
  end(): void;
}

/** Returns null if a message is malformed. The master refuses such a request, and the connection goes on. */
export function unlessMalformed<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch {
    return null;
  }
}
