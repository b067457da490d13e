/**
 * Node verifies every signature in a client's certificate chain as soon as the bytes arrive, even if the chain is
 * untrusted and up to 100 KB long. No option limits or delays that work. So until a handshake is complete, this file
 * reads the socket instead of Node, and passes the bytes to TLS through a `HandshakeQueue`. No other file depends on
 * these internals of a TLS socket.
 */
import { readSync } from 'node:fs';
import type { Socket } from 'node:net';
import { TLSSocket, type Server } from 'node:tls';
import { HANDSHAKE_LIMIT_BYTES, handshakeLimitBytes } from './handshake-limit.js';
import { HandshakeQueue } from './handshake-queue.js';

const HANDSHAKE_LIMIT_MS = 30_000;
const LONGEST_POLL_MS = 1_000;

interface TlsHandle {
  readonly fd: number;
  /** While this is false, Node calls `readStart` as soon as the stream wants data. */
  reading: boolean;
  readStart(): void;
  readStop(): void;
  receive(bytes: Buffer): void;
}

interface TlsSocketInternals {
  readonly _handle?: TlsHandle | null;
  _init(raw: unknown, ...rest: unknown[]): unknown;
}

const queue = new HandshakeQueue();
const READ_BUFFER = Buffer.allocUnsafeSlow(HANDSHAKE_LIMIT_BYTES);
let wrappers: WeakMap<object, TLSSocket> | null = null;

/** Limits the size and the rate of a TLS server's handshakes. It adds no cost to established connections. */
export function gateHandshakes<S extends Server>(server: S): S {
  const known = (wrappers ??= recordWrappers());
  // Node's own `connection` listener has run before this one, and has already created the TLS socket.
  return server.on('connection', (raw: Socket) => {
    const socket = known.get(raw);
    if (socket !== undefined && !raw.destroyed) feed(socket, raw, handshakeLimitBytes(server));
  });
}

/**
 * Patches `TLSSocket` to record which TLS socket wraps each raw socket. This is needed because a TLS server exposes a
 * TLS socket only after its handshake.
 */
function recordWrappers(): WeakMap<object, TLSSocket> {
  const found = new WeakMap<object, TLSSocket>();
  const prototype = TLSSocket.prototype as unknown as TlsSocketInternals;
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its socket
  const init = prototype._init;
  prototype._init = function (this: TLSSocket, raw, ...rest) {
    if (typeof raw === 'object' && raw !== null) found.set(raw, this);
    return init.call(this, raw, ...rest);
  };
  return found;
}

/**
 * Polls the socket and passes its bytes to TLS through the queue, until the handshake is complete. Destroys the socket
 * if the handshake exceeds `limitBytes` or takes too long.
 */
function feed(socket: TLSSocket, raw: Socket, limitBytes: number): void {
  const handle = (socket as unknown as TlsSocketInternals)._handle;
  if (typeof handle?.receive !== 'function' || !(handle.fd >= 0)) return;
  const source = `${raw.remoteAddress} ${raw.localPort}`;
  const acceptedMs = performance.now();
  let heardMs = acceptedMs;
  let leftBytes = limitBytes;
  let secure = false;
  const isOver = (): boolean => secure || socket.destroyed || raw.destroyed;
  const poll = (): void => {
    if (isOver()) return;
    const nowMs = performance.now();
    const bytes =
      leftBytes === 0 || nowMs - acceptedMs > HANDSHAKE_LIMIT_MS ? 'ended' : readNow(handle.fd, leftBytes);
    if (bytes === 'ended') return void socket.destroy();
    if (bytes === 'nothing')
      return void setTimeout(poll, Math.min((nowMs - heardMs) / 4, LONGEST_POLL_MS)).unref();
    pass(bytes);
  };
  const pass = (bytes: Buffer): void => {
    leftBytes -= bytes.length;
    if (leftBytes < 0) return void socket.destroy();
    queue.add(source, () => {
      if (!isOver()) handle.receive(bytes);
      heardMs = performance.now();
      poll();
    });
  };
  // Bytes may already have been read from the socket, to distinguish TLS from another protocol on the same port.
  const first = raw.readableLength > 0 ? (raw.read(raw.readableLength) as Buffer) : null;
  // A paused socket is not marked as reading. Node would then read it too, and pass later bytes to TLS before ours.
  handle.reading = true;
  handle.readStop();
  socket.prependOnceListener('secure', () => {
    secure = true;
    handle.readStart();
  });
  if (first === null) poll();
  else pass(first);
}

/**
 * Reads up to `mostBytes` from a non-blocking descriptor. Returns `nothing` if no data is available, and `ended` if the
 * connection is closed or broken.
 */
function readNow(fd: number, mostBytes: number): Buffer | 'nothing' | 'ended' {
  try {
    const size = readSync(fd, READ_BUFFER, 0, mostBytes, null);
    return size === 0 ? 'ended' : Buffer.from(READ_BUFFER.subarray(0, size));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EAGAIN' ? 'nothing' : 'ended';
  }
}
