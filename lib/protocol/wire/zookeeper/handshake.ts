import { JuteReader } from './jute-reader.js';
import type { JuteWriter } from './jute-writer.js';

/** The session id 0, which means "no session". A client sends it to ask for a new session. */
export const NO_SESSION = '0000000000000000';

/** The first frame that a ZooKeeper client sends on a connection. */
export interface ConnectRequest {
  readonly protocolVersion: number;
  /** The highest zxid that the client has seen. A server that is behind this zxid must not serve the client. */
  readonly lastZxidSeen: number;
  /** The session timeout that the client asks for. */
  readonly timeoutMs: number;
  /** The id of the session to resume, as 16 hexadecimal digits. `NO_SESSION` asks for a new session. */
  readonly session: string;
  readonly password: Uint8Array;
  /**
   * Whether the client accepts a read-only server. Null for clients up to ZooKeeper 3.3, which do not send this byte
   * and do not expect it in the response.
   */
  readonly readOnly: boolean | null;
}

export interface ConnectResponse {
  /** The session timeout that the server grants. 0 means that the session is unknown or has expired. */
  readonly timeoutMs: number;
  readonly session: string;
  readonly password: Uint8Array;
  /** Whether the server is read-only. Null leaves the byte out, for clients whose request had no `readOnly`. */
  readonly readOnly: boolean | null;
}

/**
 * Decodes a ConnectRequest. Like ZooKeeper, it ignores trailing fields that newer clients may add. Throws
 * `MalformedError`.
 */
export function readConnectRequest(frame: Buffer): ConnectRequest {
  const r = new JuteReader(frame);
  const protocolVersion = r.int();
  const lastZxidSeen = r.long();
  const timeoutMs = r.int();
  const session = r.hexLong();
  const password = r.buffer() ?? new Uint8Array(0);
  const readOnly = r.remaining > 0 ? r.boolean() : null;
  return { protocolVersion, lastZxidSeen, timeoutMs, session, password, readOnly };
}

export function writeConnectRequest(w: JuteWriter, request: ConnectRequest): void {
  const frame = w.begin();
  w.int(request.protocolVersion).long(request.lastZxidSeen).int(request.timeoutMs);
  w.hexLong(request.session).buffer(request.password);
  if (request.readOnly !== null) w.boolean(request.readOnly);
  w.end(frame);
}

/** Writes a ConnectResponse frame. Its body has 37 bytes, or 36 for a client that sent no `readOnly`. */
export function writeConnectResponse(w: JuteWriter, response: ConnectResponse): void {
  const frame = w.begin();
  w.int(0).int(response.timeoutMs).hexLong(response.session).buffer(response.password);
  if (response.readOnly !== null) w.boolean(response.readOnly);
  w.end(frame);
}

/** Decodes a ConnectResponse. Throws `MalformedError` if the frame is truncated or malformed. */
export function readConnectResponse(frame: Buffer): ConnectResponse {
  const r = new JuteReader(frame);
  r.int();
  const timeoutMs = r.int();
  const session = r.hexLong();
  const password = r.buffer() ?? new Uint8Array(0);
  return { timeoutMs, session, password, readOnly: r.remaining > 0 ? r.boolean() : null };
}
