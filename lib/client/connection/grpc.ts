import { lookup } from 'node:dns/promises';
import { LONGEST_TIMER_MS, TepuiError, orElse } from '../../base/primitives/index.js';
import {
  GrpcChannel,
  HANDSHAKE_CLOSED,
  NOT_TLS,
  asTepuiError,
  channelCredentials,
  formatAddress,
  parseAddress,
} from '../../protocol/net/index.js';
import { CLIENT_WINDOW_BYTES, type Given, type MessageCodec, type Unary } from '../../protocol/wire/index.js';
import type { TlsOptions } from './connection.js';
import { bearerOf, plaintextRefusal, type TokenOptions } from './credentials.js';
import type { Dial, MasterConnection, CallStream, StreamHandlers } from './master-connection.js';
import { openGrpcStream } from './grpc-streams.js';
import type { StreamTypes } from './messages.js';
import { probeTcp } from './tcp-probe.js';

/** Returns a function that creates gRPC connections to masters, with these TLS options and this token. */
export function dialGrpc(tls: TlsOptions | null, options: TokenOptions = {}): Dial {
  const dial: Dial = (address, ip) => new GrpcConnection(address, ip, tls, options);
  return Object.assign(dial, { resolve: resolveHost });
}

async function resolveHost(address: string): Promise<string[]> {
  try {
    const found = await lookup(parseAddress(address).host, { all: true });
    return [...new Set(found.map((one) => one.address))];
  } catch {
    // The connection to this address reports the failure.
    return [];
  }
}

/** If the handshake takes longer than this, a health check is sent to find out why. */
const HEALTH_CHECK_AFTER_MS = 50;

const NO_FIELDS: MessageCodec<object> = { encode: () => Buffer.alloc(0), decode: () => ({}) };
/** The standard gRPC health check. It needs no credentials, so it leaves no refusal in the audit log. */
const HEALTH_CHECK: Unary<object, object> = {
  name: 'check',
  path: '/grpc.health.v1.Health/Check',
  shape: 'unary',
  request: NO_FIELDS,
  response: NO_FIELDS,
};

/** A pending call of `ready`. */
interface PendingReady {
  stop: () => void;
  readonly end: (error: TepuiError | null) => void;
}

class GrpcConnection implements MasterConnection {
  readonly address: string;
  /** Where the TCP connection goes. */
  private readonly target: string;
  private readonly channel: GrpcChannel;
  private readonly streams: Set<{ connectionClosed(): void }> = new Set();
  private readonly waiting: Set<PendingReady> = new Set();
  /**
   * The error that blocks this connection because the token would be sent unencrypted, or null. Each connection checks
   * this itself, because the client also dials addresses that the masters advertise.
   */
  private readonly unsafe: TepuiError | null;
  private readonly usesTls: boolean;
  private closed = false;

  constructor(address: string, ip: string | undefined, tls: TlsOptions | null, options: TokenOptions) {
    this.address = address;
    this.target = ip === undefined ? address : formatAddress(ip, parseAddress(address).port);
    this.usesTls = tls !== null;
    const credentials = channelCredentials(tls === null ? null : materialOf(tls), tls?.cert !== undefined);
    this.unsafe = tls === null ? plaintextRefusal(options, address) : null;
    const { token } = options;
    const authorization = token === undefined || this.unsafe !== null ? undefined : authorizationOf(token);
    this.channel = new GrpcChannel(address, {
      credentials,
      ip,
      authorization,
      windowBytes: CLIENT_WINDOW_BYTES,
    });
  }

  ready(wantedMs: number, done: (error: TepuiError | null) => void): void {
    const timeoutMs = Math.min(wantedMs, LONGEST_TIMER_MS);
    if (this.closed || this.unsafe !== null) {
      done(this.unsafe ?? unreachable(this.address, 'was disconnected by this client'));
      return;
    }
    const deadlineAt = performance.now() + timeoutMs;
    const end = (error: TepuiError | null): void => {
      if (!this.waiting.delete(waiting)) return;
      waiting.stop();
      done(error);
    };
    const waiting: PendingReady = { stop: () => undefined, end };
    this.waiting.add(waiting);
    waiting.stop = probeTcp(this.target, timeoutMs, (reason) => {
      if (reason !== null) end(unreachable(this.address, reason));
      else waiting.stop = this.handshake(Math.max(1, deadlineAt - performance.now()), end);
    });
  }

  /**
   * Waits for the TLS and HTTP/2 handshakes, after the TCP probe has succeeded. They can still time out, because a
   * stopped process accepts connections but never replies. Returns a function that cancels the pending health check.
   */
  private handshake(timeoutMs: number, end: (error: TepuiError | null) => void): () => void {
    // Waiting for the channel never reveals why it is not ready, but a call fails with the reason, usually a
    // certificate.
    const ask = setTimeout(() => {
      this.channel
        .call(HEALTH_CHECK, {}, { deadlineMs: timeoutMs })
        .catch((error: unknown) => end(this.healthCheckError(asTepuiError(error))));
    }, HEALTH_CHECK_AFTER_MS);
    this.channel.ready(timeoutMs).then(
      () => end(null),
      (error: unknown) => end(this.handshakeError(asTepuiError(error))),
    );
    return () => clearTimeout(ask);
  }

  open<M extends keyof StreamTypes>(
    method: M,
    handlers: StreamHandlers<StreamTypes[M]['reply']>,
  ): CallStream<StreamTypes[M]['request']> {
    const stream = openGrpcStream(this.channel, method, handlers, () => {
      this.streams.delete(stream);
    });
    this.streams.add(stream);
    return stream;
  }

  call<Request, Reply>(
    method: Unary<Request, Reply>,
    request: Given<Request>,
    timeoutMs: number,
  ): Promise<Reply> {
    return this.channel.call(method, request as Request, { deadlineMs: timeoutMs });
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    for (const stream of this.streams) stream.connectionClosed();
    for (const { end } of this.waiting) end(unreachable(this.address, 'was disconnected by this client'));
    this.channel.close();
  }

  /** A master with TLS drops a plaintext connection, whereas a stopped one lets the deadline pass. */
  private healthCheckError(error: TepuiError): TepuiError {
    if (this.usesTls || error.code !== 'UNREACHABLE') return this.handshakeError(error);
    return unreachable(
      this.address,
      "closed the connection, so it may need TLS with the cluster's CA (TEPUI_TLS_CA)",
    );
  }

  private handshakeError(error: TepuiError): TepuiError {
    if (error.code !== 'TLS') {
      const reason = [HANDSHAKE_CLOSED, NOT_TLS].find((one) => error.message.includes(one));
      return unreachable(this.address, reason ?? 'no answer');
    }
    const message = `${this.address}: ${error.message}`;
    return new TepuiError('TLS', message, {
      fields: { reason: `TLS failed: ${error.message}` },
      cause: error,
    });
  }
}

/**
 * Returns a function that builds the `authorization` header and never throws, because streams are opened from timers,
 * where an error could not be caught. A bad token gives an empty bearer value, which the master refuses with a reason.
 */
function authorizationOf(token: NonNullable<TokenOptions['token']>): () => string {
  return () => {
    return orElse('Bearer', () => bearerOf(token));
  };
}

/** Converts the PEM texts to buffers. The client presents a certificate only if `cert` and `key` are given. */
function materialOf({ ca, cert, key }: TlsOptions): { ca: Buffer; cert: Buffer; key: Buffer } {
  return { ca: Buffer.from(ca), cert: Buffer.from(cert ?? ''), key: Buffer.from(key ?? '') };
}

function unreachable(address: string, reason: string): TepuiError {
  return new TepuiError('UNREACHABLE', `${address}: ${reason}`, { fields: { reason } });
}
