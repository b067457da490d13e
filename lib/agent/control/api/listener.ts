import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { Shares, TepuiError, type Logger } from '../../../base/primitives/index.js';
import {
  ConnectionSlots,
  acceptTlsToo,
  listenError,
  paceRequests,
  peerOf,
  requestQuery,
  type TlsFiles,
} from '../../../protocol/net/index.js';
import { pathSubject } from '../calls/subjects.js';
import type { Executor } from '../../tasks/executors/executor.js';
import type { AgentDirectory } from '../../common/names.js';
import { candidates, isOnThisHost, localAddress, rememberAddress, rememberedAddress } from './address.js';
import { executorWithToken } from './authenticate.js';
import { HttpRefusal, respondOnRefusal, respond, respondWithError } from './exchange.js';
import { executorOnConnection } from './executor-state.js';
import { routeOf, type AgentRoute, type RouteContext } from './routes.js';

export interface AgentListenerOptions {
  /** The host:port to listen on. Port 0 picks a free port. Default: 127.0.0.1:5051, or else a free port. */
  readonly listen: string | undefined;
  readonly tls: TlsFiles | undefined;
  readonly directory: AgentDirectory;
  readonly logger: Logger;
}

const LIMITS = {
  /** The most open connections. At this limit, a new connection evicts the oldest unauthenticated one. */
  connections: 4096,
  /** The largest request body. It is generous, because a SUBSCRIBE call repeats every unacknowledged task. */
  bodyBytes: 16 << 20,
  /** The total for all bodies that are being read. Beyond it, the client with the most buffered bytes is refused. */
  bufferedBytes: 64 << 20,
  headersMs: 10_000,
  requestMs: 30_000,
} as const;

const NEEDS_TLS =
  'This agent takes credentials from other hosts only over TLS. Use https:// with the same port.';

/** The agent's HTTP listener, which serves the executor API, the agent API, metrics and Mesos's unversioned endpoints. */
export class AgentListener {
  /** The host:port at which processes on this host reach the listener; null until it listens. */
  address: string | null = null;
  port: number | undefined;
  private readonly options: AgentListenerOptions;
  private readonly server: Server = createServer({
    headersTimeout: LIMITS.headersMs,
    // ATTACH_CONTAINER_INPUT may stream indefinitely. `limitTime` limits all other requests.
    requestTimeout: 0,
    // Mesos never closes an idle connection, and pymesos loses an update that it sends on a closed one.
    keepAliveTimeout: 0,
  });
  private readonly places: ConnectionSlots = new ConnectionSlots(LIMITS.connections);
  /** The sizes of the bodies that are being read, keyed by the function that refuses each request. */
  private readonly bodies: Shares<(status: number, message: string) => void> = new Shares();
  private closed = false;

  constructor(options: AgentListenerOptions) {
    this.options = options;
  }

  /** Starts listening. Rejects with PORT_IN_USE, TLS or CONFIG. */
  async start(context: RouteContext): Promise<void> {
    const { listen, tls, directory, logger } = this.options;
    paceRequests(this.server);
    // TLS shares the port with plain HTTP, because executors speak only plain HTTP and running ones know only this port.
    if (tls !== undefined) acceptTlsToo(this.server, tls, LIMITS.headersMs);
    this.server.on('connection', (socket: Socket) => this.places.take(socket));
    this.server.on('request', (request, response) => this.accept(request, response, context));
    const remembered = rememberedAddress(directory);
    const hasExecutors = context.executors.reports().length > 0;
    const bound = await this.bind(candidates(listen, remembered, hasExecutors));
    if (this.closed) return this.close();
    this.server.on('error', (error) => logger.warn({ error: error.message }, 'cannot accept a connection'));
    this.port = bound.port;
    this.address = localAddress(bound);
    logger.info({ address: this.address }, 'listening for HTTP');
    if (this.address === remembered) return;
    if (hasExecutors)
      logger.warn({ remembered }, 'the HTTP address has changed: running executors cannot reconnect');
    try {
      rememberAddress(directory, this.address);
    } catch (error) {
      logger.warn(
        { error: String(error) },
        'cannot record the HTTP address: it may change at the next start',
      );
    }
  }

  close(): void {
    this.closed = true;
    if (this.server.listening) this.server.close();
    this.server.closeAllConnections();
    this.places.closeUntrusted();
  }

  private async bind({ host, ports }: ReturnType<typeof candidates>): Promise<AddressInfo> {
    for (let i = 0; ; i++) {
      try {
        await once(this.server.listen({ host, port: ports[i], exclusive: true }), 'listening');
        return this.server.address() as AddressInfo;
      } catch (error) {
        if (i === ports.length - 1) throw listenError(`${host}:${ports[i]} (listen.http)`, error as Error);
      }
    }
  }

  private accept(request: IncomingMessage, response: ServerResponse, context: RouteContext): void {
    // If the response finishes first, the client gets a limited time to send the rest of its body.
    response.once('finish', () => limitTime(request));
    respondOnRefusal(response, () => {
      const route = routeOf(request);
      if (route.action === 'executor.call') return this.serve(route, request, response, context);
      const { action, forExecutor } = route;
      const serveExecutor = (executor: Executor): void => {
        context.gate.refuseWebPages(request, action);
        const body = JSON.stringify(forExecutor?.(context.calls, executor));
        respond(response, 200, body, { 'Content-Type': 'application/json' });
      };
      const bearer = forExecutor && executorWithToken(context.executors.allLive(), request);
      if (bearer !== undefined) return serveExecutor(bearer);
      const exposed = this.isExposed(request.socket);
      if (exposed && request.headers.authorization !== undefined) throw new HttpRefusal(403, NEEDS_TLS);
      const path = requestQuery(request).get('path') ?? '';
      const subject = route.action === 'sandbox.read' ? pathSubject(context.calls, path) : null;
      context.gate
        .admit({ request, response }, route.action, context.calls, subject)
        .then(
          (calls) =>
            this.serve(
              route,
              request,
              response,
              route.action === 'agent.call' ? context : { ...context, calls },
            ),
          async (refusal: unknown) => {
            const executor = forExecutor && (await executorOnConnection(request, context));
            if (executor === undefined) throw refusal;
            serveExecutor(executor);
          },
        )
        .catch((error: unknown) => {
          // Answer 403 instead of 401, since a 401 would make the client send its token without TLS.
          const challenges = exposed && error instanceof TepuiError && error.code === 'UNAUTHENTICATED';
          respondWithError(response, challenges ? new HttpRefusal(403, NEEDS_TLS) : error);
        });
    });
  }

  /** Whether the connection comes from another host without TLS, although the listener offers TLS. */
  private isExposed(socket: Socket): boolean {
    return this.options.tls !== undefined && !(socket instanceof TLSSocket) && !isOnThisHost(socket);
  }

  private serve(
    route: AgentRoute,
    request: IncomingMessage,
    response: ServerResponse,
    context: RouteContext,
  ): void {
    const keepConnection = (owner = request.headers.authorization ?? ''): void =>
      this.places.claim(peerOf(request.socket), owner);
    const serve = (body: Buffer): void =>
      respondOnRefusal(response, () => {
        const serving = route.serve({ request, body, response, keepConnection }, context);
        if (serving instanceof Promise) serving.catch((error: unknown) => respondWithError(response, error));
      });
    if (route.streams?.(request) === true) serve(Buffer.alloc(0));
    else this.readBody(request, response, serve);
  }

  private readBody(request: IncomingMessage, response: ServerResponse, onBody: (body: Buffer) => void): void {
    limitTime(request);
    const chunks: Buffer[] = [];
    const owner = this.places.ownerOf(request.socket) ?? request.socket.remoteAddress ?? '';
    let bytes = 0;
    const release = (): void => {
      this.bodies.delete(refuse);
      bytes = chunks.length = 0;
    };
    const refuse = (status: number, message: string): void => {
      release();
      respond(response, status, message);
    };
    request.on('data', (chunk: Buffer) => {
      // The rest of a refused body is read and dropped, so that its sender gets to see the answer.
      if (response.headersSent) return;
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > LIMITS.bodyBytes) return refuse(413, `The body is larger than ${LIMITS.bodyBytes} bytes`);
      this.bodies.add(refuse, owner, chunk.length);
      for (const evict of this.bodies.trim(LIMITS.bufferedBytes))
        evict(503, 'Too many large requests: try again');
    });
    request.once('end', () => {
      const body = Buffer.concat(chunks);
      release();
      if (!response.headersSent) onBody(body);
    });
    request.once('close', release);
  }
}

function limitTime(request: IncomingMessage): void {
  if (request.complete) return;
  const timer = setTimeout(() => {
    if (!request.complete) request.socket.destroy();
  }, LIMITS.requestMs).unref();
  request.once('close', () => clearTimeout(timer));
}
