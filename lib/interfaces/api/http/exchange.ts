import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import { FULL_ACCESS, type Access } from '../../../protocol/auth/index.js';
import { TepuiError, type ErrorCode, type Logger } from '../../../base/primitives/index.js';
import {
  requestPath,
  requestQuery,
  SMALL_REPLY_BYTES,
  holdReply,
  type Caller,
} from '../../../protocol/net/index.js';
import { endWith, type Text } from '../../../base/offload/index.js';
import type { Bodies } from './bodies.js';
import type { HttpEventStream, EventStreams, StreamListener } from './event-streams.js';
import type { HttpLimits } from './limits.js';

/** What all exchanges of a listener share. */
export interface ExchangeContext {
  readonly limits: HttpLimits;
  readonly bodies: Bodies;
  readonly streams: EventStreams;
  readonly logger: Logger;
}

const ACCESS_STATUSES: Partial<Record<ErrorCode, number>> = { UNAUTHENTICATED: 401, PERMISSION_DENIED: 403 };
/** Some of Mesos's clients send their password only after a challenge. */
const CHALLENGE = { 'www-authenticate': 'Basic realm="tepui"' };
const COMMON_HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };

/** One request and its response, as a route sees them. */
export class HttpExchange {
  readonly headers: IncomingHttpHeaders;
  /** The part of the path after the route's own: empty, or starting with a slash. */
  readonly rest: string;
  /** What the client may do. The listener has checked the route's own action. */
  access: Access = FULL_ACCESS;
  /** Refusals are enforced in the mode `log` too. */
  strict: boolean = false;
  /** Gets the size of the body before it is decoded, and throws a TepuiError to refuse the request. */
  meter: ((bytes: number) => void) | null = null;
  private readonly request: IncomingMessage;
  private readonly response: ServerResponse;
  private readonly context: ExchangeContext;
  private parameters: URLSearchParams | null = null;

  constructor(request: IncomingMessage, response: ServerResponse, rest: string, context: ExchangeContext) {
    this.headers = request.headers;
    this.rest = rest;
    this.request = request;
    this.response = response;
    this.context = context;
  }

  get method(): string {
    return this.request.method ?? 'GET';
  }

  get query(): URLSearchParams {
    return (this.parameters ??= requestQuery(this.request));
  }

  get isClosed(): boolean {
    return this.request.socket.destroyed;
  }

  /** The client as a gRPC handler sees it. */
  get caller(): Caller {
    const { socket, headers } = this.request;
    return {
      peer: `${socket.remoteAddress}:${socket.remotePort}`,
      certificate: socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate() : null,
      access: this.access,
      strict: this.strict,
      outlet: this.response,
      metadata: (name) => headers[name]?.toString() ?? null,
    };
  }

  /** From now on the response ends with the client's credential. `ended` is called once, with the status that was sent. */
  admitted(access: Access, ended: (status: number) => void): void {
    const { request, response } = this;
    this.access = access;
    if (request.socket.destroyed) return ended(0);
    const cancel = access.onEnd(() => request.socket.destroy());
    response.once('close', () => {
      cancel();
      ended(response.headersSent ? response.statusCode : 0);
    });
  }

  /** A parameter of the query that counts something; null if it is absent. Throws INVALID_ARGUMENT. */
  count(name: string): number | null {
    const text = this.query.get(name);
    if (text === null || /^\d{1,15}$/.test(text)) return text === null ? null : Number(text);
    throw new TepuiError('INVALID_ARGUMENT', `the parameter ${name} must be a whole number of 0 or more`);
  }

  /** Resolves with null if the body was refused; the response is then sent already. */
  async readBody(): Promise<Buffer | null> {
    const body = await this.context.bodies.read(this.request);
    if (Buffer.isBuffer(body)) return this.metered(body);
    this.sendText(body.status, body.message);
    return null;
  }

  private metered(body: Buffer): Buffer | null {
    try {
      this.meter?.(body.length);
      return body;
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      this.sendText(error.code === 'TOO_LARGE' ? 413 : 429, error.message);
      return null;
    }
  }

  /** For a response that may take long to make: until it is sent, silence does not close the connection. */
  takeTime(): void {
    this.request.socket.setTimeout(0);
  }

  send(status: number, headers: OutgoingHttpHeaders = {}, body: Text = ''): void {
    const { request, response } = this;
    if (request.socket.destroyed) return;
    request.socket.setTimeout(this.context.limits.stuckMs);
    const length = typeof body === 'string' ? { 'content-length': Buffer.byteLength(body) } : {};
    this.hold(length['content-length'] ?? 0);
    const challenge = status === 401 ? CHALLENGE : status === 429 ? { 'retry-after': '1' } : {};
    response.writeHead(status, { ...challenge, ...headers, ...length, ...COMMON_HEADERS });
    endWith(response, request.method === 'HEAD' ? '' : body, (error) => this.fail(error));
  }

  /** Status 200, with a body that is already encoded. `headers` may allow caching. */
  sendParts(headers: OutgoingHttpHeaders, parts: readonly Uint8Array[]): void {
    const body = Buffer.concat(parts);
    this.hold(body.length);
    this.request.socket.setTimeout(this.context.limits.stuckMs);
    this.response.writeHead(200, { ...COMMON_HEADERS, ...headers, 'content-length': body.length }).end(body);
  }

  sendText(status: number, line: string, headers: OutgoingHttpHeaders = {}): void {
    this.send(status, { 'content-type': 'text/plain; charset=utf-8', ...headers }, `${line}\n`);
  }

  /** Prepares a response that stays open. Until `HttpEventStream.open` is called, `send` may be used instead. */
  stream(listener: StreamListener): HttpEventStream {
    return this.context.streams.create(
      this.request.socket,
      this.response,
      COMMON_HEADERS,
      listener,
      (bytes) => this.hold(bytes),
    );
  }

  /** A defect in a route ends its request, never the master. What `access.check` threw becomes 401 or 403. */
  fail(error: unknown): void {
    const status = error instanceof TepuiError ? ACCESS_STATUSES[error.code] : undefined;
    if (status !== undefined && !this.response.headersSent)
      return this.sendText(status, (error as Error).message);
    const path = requestPath(this.request);
    this.context.logger.error({ err: error, path }, 'an HTTP request failed');
    if (this.response.headersSent) this.request.socket.destroy();
    else this.sendText(500, 'see the log of this member');
  }

  private hold(bytes: number): (() => void) | undefined {
    return bytes > SMALL_REPLY_BYTES ? holdReply(this.caller, bytes) : undefined;
  }
}
