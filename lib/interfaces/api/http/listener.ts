import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { SecureContextOptions } from 'node:tls';
import type { Logger } from '../../../base/primitives/index.js';
import {
  findRoute,
  gateHandshakes,
  paceRequests,
  requestPath,
  serverContext,
  type ConnectionCheck,
  type HttpAccess,
  type Routing,
  type TlsMaterial,
} from '../../../protocol/net/index.js';
import { inTurn } from '../../../base/offload/index.js';
import { admitRequest } from './admit.js';
import { Bodies } from './bodies.js';
import { Connections } from './connections.js';
import { EventStreams } from './event-streams.js';
import { HttpExchange, type ExchangeContext } from './exchange.js';
import { HTTP_LIMITS, type HttpLimits } from './limits.js';
import { memberAddresses } from './members.js';
import type { HttpSource, HttpRoute } from './route.js';
import { ROUTES } from './routes.js';
import { allowMemberPage } from './ui/cors.js';

export interface HttpListenerOptions extends HttpSource {
  readonly host: string;
  readonly port: number;
  /** Null: without TLS. */
  readonly tls: TlsMaterial | null;
  readonly access: Omit<HttpAccess, 'members'>;
  /** Decides which connections may use the routes whose `access` is `local` or `guarded`. Absent: all. */
  readonly check?: ConnectionCheck | undefined;
  readonly logger: Logger;
  readonly limits?: Partial<HttpLimits>;
}

type Handler = Pick<HttpRoute, 'client' | 'serve'>;

const PREFLIGHT: Handler = { client: 'visitor', serve: (exchange) => exchange.send(200) };

/** The HTTP listener of a master. It serves the table in `routes.ts`. */
export class HttpListener {
  private readonly options: HttpListenerOptions;
  private readonly server: Server;
  private readonly connections: Connections;
  private readonly context: ExchangeContext;
  private readonly access: HttpAccess;

  constructor(options: HttpListenerOptions) {
    this.options = options;
    const { tls, logger } = options;
    const limits = { ...HTTP_LIMITS, ...options.limits };
    this.connections = new Connections(limits);
    const streams = new EventStreams(this.connections, limits);
    this.context = { limits, logger, streams, bodies: new Bodies(this.connections, limits) };
    this.access = { ...options.access, members: () => memberAddresses(options.replica) };
    const answer = (request: IncomingMessage, response: ServerResponse): void =>
      this.dispatch(request, response);
    const asksCertificates = this.authenticates ? { requestCert: true, rejectUnauthorized: false } : {};
    const plain = { connectionsCheckingInterval: limits.checkMs };
    const secured = {
      ...plain,
      ...(tls && this.contextOf(tls)),
      ...asksCertificates,
      handshakeTimeout: limits.headersMs,
    };
    this.server =
      tls === null ? createServer(plain, answer) : gateHandshakes(createTlsServer(secured, answer));
    paceRequests(this.server);
    this.server.on('connection', (socket: Socket) => {
      this.connections.accept(socket);
      options.replica.giveWay();
    });
    // Else Node ends the connection of who closes its half after the request (`nc -N`), before that has had its turn.
    Object.assign(this.server, { httpAllowHalfOpen: true });
    this.server.on('secureConnection', (socket: Socket) => (socket.allowHalfOpen = true));
    this.server.timeout = limits.stuckMs;
    this.server.headersTimeout = limits.headersMs;
    this.server.requestTimeout = limits.requestMs;
    this.server.keepAliveTimeout = limits.idleMs;
  }

  /** Resolves with the port. */
  async start(): Promise<number> {
    const { host, port } = this.options;
    const { backlog } = this.context.limits;
    this.options.authority?.addHooks({
      authenticated: ({ credentials }, _, shareName) => this.connections.claim(credentials.peer, shareName),
    });
    await new Promise<void>((resolve, reject) => {
      this.server.once('error', reject);
      this.server.listen({ port, host, backlog }, () => resolve());
    });
    const address = this.server.address();
    return typeof address === 'object' && address !== null ? address.port : port;
  }

  /** Shows connections that come from now on another certificate. */
  renew(tls: TlsMaterial): void {
    if (this.server instanceof TlsServer) this.server.setSecureContext(this.contextOf(tls));
  }

  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.server.close(() => resolve()));
    this.context.streams.close();
    this.connections.close();
    await closed;
  }

  private get authenticates(): boolean {
    return (this.options.authority?.mode ?? 'off') !== 'off';
  }

  private contextOf(tls: TlsMaterial): SecureContextOptions {
    return this.authenticates ? serverContext(tls) : { cert: tls.cert, key: tls.key };
  }

  private dispatch(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    if (socket.destroyed) return;
    const routing = findRoute(ROUTES, request.method ?? '', requestPath(request));
    const [rest = ''] = routing.kind === 'found' ? routing.captures : [];
    const exchange = new HttpExchange(request, response, rest, this.context);
    const preflight = allowMemberPage(request, response, this.access);
    const { client, serve } = preflight ? PREFLIGHT : this.choose(routing, socket);
    const run = async (): Promise<void> => {
      if (!socket.destroyed) await serve(exchange, this.options);
    };
    const start = (): void => void run().catch((error: unknown) => exchange.fail(error));
    if (client === 'framework') {
      this.connections.useAsFramework(socket, response);
      start();
    } else {
      this.connections.useAsVisitor(socket, response);
      inTurn(start);
    }
  }

  /** The route's handler behind its access check, or a handler that refuses the request. */
  private choose(routing: Routing<HttpRoute>, socket: Socket): Handler {
    if (routing.kind === 'unknown-path') return refusal(404, 'there is no such page');
    if (routing.kind === 'wrong-method')
      return refusal(405, `only ${routing.allowed.join(' and ')}`, { allow: routing.allowed.join(', ') });
    const { route } = routing;
    const serve: Handler['serve'] = async (exchange, source) => {
      const isChecked = route.access === 'local' || route.access === 'guarded';
      const verdict = isChecked ? (this.options.check?.(socket) ?? null) : null;
      const why = verdict instanceof Promise ? await verdict : verdict;
      if (why !== null) return exchange.sendText(403, why);
      if (await admitRequest(exchange, route, this.access, source.authority))
        await route.serve(exchange, source);
    };
    return { client: route.client, serve };
  }
}

function refusal(status: number, message: string, headers: Record<string, string> = {}): Handler {
  return { client: 'visitor', serve: (exchange) => exchange.sendText(status, message, headers) };
}
