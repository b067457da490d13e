// What the stream of a `Tree` offers to its writes, reads and subscriptions, and asks of them.
import type { TepuiError } from '../../base/primitives/index.js';
import { errorFromRefusal, type Given, type api } from '../../protocol/wire/index.js';
import type { MasterConnection } from '../connection/master-connection.js';

export interface ZnodeChannel {
  /** Opens the stream, unless it is open or the `Tree` is closed. */
  start(): void;
  /** Queues a request on the open stream. Returns false if the stream's buffer is now full. Throws TOO_LARGE. */
  send(request: Given<api.ZnodeRequest>): boolean;
  /** Records that the master serves requests. */
  markServing(): void;
  /** Leaves the master if it falls silent. Call it when the stream gets its only subscription, since heartbeats are due from then on. */
  expectHeartbeats(): void;
  /** Moves to the next master. For `keep`, see `Endpoints.failed`. */
  restart(error: TepuiError, keep: boolean): void;
}

export interface ChannelUser {
  /** A new stream is open. Whatever is unanswered must be sent again. */
  attach(connection: MasterConnection): void;
  /** The stream is lost. Its last message had arrived at `heardAt`. */
  detach(heardAt: number): void;
  /** A message has arrived, perhaps with replies for others. */
  heard(): void;
  receive(reply: api.ZnodeReply): void;
  drained(): void;
  /** A master has refused the credentials of a new stream. */
  denied(error: TepuiError): void;
}

/** Each user numbers its requests by itself. The remainder of an id says whose request it is. */
export const ID_KINDS = { write: 0, read: 1, subscription: 2 } as const;
const KIND_COUNT = 3;

export function requestId(kind: keyof typeof ID_KINDS, number: number): number {
  return number * KIND_COUNT + ID_KINDS[kind];
}

export function numberOfId(id: number): number {
  return Math.floor(id / KIND_COUNT);
}

export function kindOfId(id: number): number {
  return id % KIND_COUNT;
}

export function refusalError(refused: api.Refusal | undefined): TepuiError {
  const { code = '', message = 'the reply has no outcome that this client knows', retry } = refused ?? {};
  const outcomeUnknown = refused?.outcome_unknown ?? true;
  const advice = retry === undefined || retry === 'RETRY_UNSPECIFIED' ? {} : { retry };
  return errorFromRefusal({ code, message, outcomeUnknown, ...advice });
}
