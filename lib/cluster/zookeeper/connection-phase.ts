import type { AttachedSession } from '../coordination/index.js';
import type { Handshake } from './handshake.js';
import type { RequestHandler } from './request-handler.js';

/** The state of a client's connection, from its first byte to its end. */
export type ConnectionPhase =
  /** The connection waits for its first four bytes, which are either a four-letter word or the length of a frame. */
  | { readonly kind: 'fresh'; readonly sinceMs: number; readonly head: Buffer }
  /** The connection waits for the client to read the last output, and ignores further input. */
  | { readonly kind: 'leaving'; readonly sinceMs: number }
  /** The connection waits for the first frame, the connect request. */
  | { readonly kind: 'greeting'; readonly sinceMs: number }
  /** The connection waits for its session to be opened or attached. */
  | { readonly kind: 'arriving'; readonly sinceMs: number; readonly handshake: Handshake }
  | { readonly kind: 'attached'; readonly session: AttachedSession; readonly handler: RequestHandler }
  | { readonly kind: 'closed' };
