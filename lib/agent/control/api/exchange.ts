import type { IncomingMessage, ServerResponse } from 'node:http';
import { TepuiError, errorMessage, type ErrorCode } from '../../../base/primitives/index.js';
import type { MesosMediaType, Negotiation } from '../../../protocol/wire/index.js';

/** One HTTP request with its whole body. */
export interface AgentExchange {
  readonly request: IncomingMessage;
  readonly body: Buffer;
  readonly response: ServerResponse;
  /** Marks the connection as authenticated, so that new ones cannot evict it. `owner` defaults to its Authorization header. */
  keepConnection(owner?: string): void;
}

/** Thrown by a route to refuse a request. Nothing has changed. */
export class HttpRefusal extends Error {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

/** Turns any error from decoding a client's input into a 400 or 413, so that bad input cannot crash the agent. */
export function codecRefusal(error: unknown): HttpRefusal {
  const tooLarge = error instanceof TepuiError && error.code === 'TOO_LARGE';
  return new HttpRefusal(tooLarge ? 413 : 400, errorMessage(error));
}

export function requireMediaType(negotiation: Negotiation): MesosMediaType {
  if (!negotiation.ok) throw new HttpRefusal(negotiation.status, negotiation.message);
  return negotiation.mediaType;
}

export const COMMON_HEADERS = { 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' } as const;

export function respond(
  response: ServerResponse,
  status: number,
  body: string | Buffer = '',
  headers: Readonly<Record<string, string>> = {},
): void {
  response.writeHead(status, {
    ...COMMON_HEADERS,
    ...(body === '' ? {} : { 'Content-Type': 'text/plain; charset=utf-8' }),
    'Content-Length': Buffer.byteLength(body),
    ...headers,
  });
  response.end(body);
}

/** Calls `serve`. If it throws an `HttpRefusal`, sends that as the response. */
export function respondOnRefusal(response: ServerResponse, serve: () => void): void {
  try {
    serve();
  } catch (error) {
    if (!(error instanceof HttpRefusal)) throw error;
    respond(response, error.status, error.message, error.headers);
  }
}

const STATUS: Partial<Record<ErrorCode, number>> = {
  MALFORMED: 400,
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NO_FILE: 404,
  UNKNOWN_CONTAINER: 404,
  TOO_LARGE: 413,
  RATE_LIMITED: 429,
  UNSUPPORTED: 501,
  NO_LEADER: 503,
  UNREACHABLE: 503,
  OVERLOADED: 503,
};

/** Sends an error as the response, with the matching HTTP status. If the response has begun, closes the connection. */
export function respondWithError(response: ServerResponse, error: unknown): void {
  if (response.writableEnded) return;
  if (response.headersSent) return void response.destroy();
  if (error instanceof HttpRefusal) return respond(response, error.status, error.message, error.headers);
  if (!(error instanceof TepuiError)) return respond(response, 500, String(error));
  const challenge = error.code === 'UNAUTHENTICATED' ? { 'WWW-Authenticate': 'Bearer realm="tepui"' } : {};
  respond(response, STATUS[error.code] ?? 500, error.message, challenge);
}
