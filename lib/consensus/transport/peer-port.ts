import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, Server as TlsServer } from 'node:tls';
import {
  gateHandshakes,
  identityOf,
  listenError,
  ConnectionSlots,
  serveIfAdmitted,
  serverContext,
  type ConnectionCheck,
  type TlsMaterial,
} from '../../protocol/net/index.js';

/**
 * The first bytes that each side sends on a stream between masters. They differ from HTTP/2's preface, "PRI *
 * HTTP/2.0".
 */
export const PREFACE: Buffer = Buffer.from('TEPUI/1\n');

/** The time that a new connection gets for its TLS handshake, and again for sending its first bytes. */
const SILENCE_MS = 10_000;

/**
 * The maximum number of connections to the peer port. Each peer needs a few, and some more while it reconnects. The
 * limit saves the other file descriptors for clients and the disk.
 */
export const MAX_PEER_CONNECTIONS = 32;

/**
 * TCP keepalive is on, because a connection from a host that lost power would otherwise count against the limit
 * forever.
 */
const SOCKETS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: SILENCE_MS } as const;

/** The handlers for new connections, one for each protocol. */
export interface PeerPortHandlers {
  /** Takes a connection that began with `PREFACE`. The preface has been consumed. */
  readonly stream: (socket: Socket) => void;
  /** Takes any other connection, with none of its bytes consumed. */
  readonly http2: (socket: Socket) => void;
}

/** Who may connect to the peer port. */
export interface PeerPortAccess {
  /** Whether a certificate of the CA that has no identity counts as a master's. */
  readonly allowUnnamed?: boolean | undefined;
  /** Decides which connections are served. Absent: all. */
  readonly check?: ConnectionCheck | undefined;
}

/**
 * Listens on the peer port, which serves two protocols: streams of frames, on plain sockets for speed, and gRPC over
 * HTTP/2. A connection's first bytes decide between them. With TLS, every caller needs a master's certificate from the
 * cluster's CA.
 */
export class PeerPort {
  private readonly handlers: PeerPortHandlers;
  private readonly tls: TlsMaterial | null;
  private readonly access: PeerPortAccess;
  private readonly places: ConnectionSlots = new ConnectionSlots(MAX_PEER_CONNECTIONS);
  private server: Server | null = null;

  constructor(tls: TlsMaterial | null, takers: PeerPortHandlers, access: PeerPortAccess) {
    this.access = access;
    this.tls = tls;
    this.handlers = takers;
  }

  /**
   * Starts listening, and resolves with the bound port. Port 0 picks a free one. Rejects with PORT_IN_USE, TLS or
   * CONFIG.
   */
  async listen(host: string, port: number): Promise<number> {
    const address = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
    try {
      const server = this.open();
      this.server = server.on('connection', (socket: Socket) => this.places.take(socket));
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject);
        server.listen(port, host, resolve);
      });
      return (server.address() as AddressInfo).port;
    } catch (error) {
      throw listenError(address, error as Error);
    }
  }

  renew(tls: TlsMaterial): void {
    if (this.server instanceof TlsServer) this.server.setSecureContext(serverContext(tls));
  }

  /**
   * Stops listening, and closes the connections that were not yet passed to a handler. The handlers close the others.
   */
  close(): void {
    this.server?.close();
    this.places.closeUntrusted();
  }

  private open(): Server {
    const dispatch = (socket: Socket): void => this.dispatch(socket);
    if (this.tls === null) return createServer(SOCKETS, dispatch);
    const server = createTlsServer(
      {
        ...serverContext(this.tls),
        ...SOCKETS,
        requestCert: true,
        ALPNProtocols: ['h2'],
        handshakeTimeout: SILENCE_MS,
      },
      (socket) => {
        // The CA also signs certificates for agents and clients, which must not use this port.
        const identity = identityOf(socket.getPeerCertificate());
        if (identity === null ? this.access.allowUnnamed : identity.kind === 'master') dispatch(socket);
        else socket.destroy();
      },
    );
    server.on('tlsClientError', (_, socket) => socket.destroy());
    return gateHandshakes(server);
  }

  private dispatch(socket: Socket): void {
    // Ignore socket errors here. The handler that takes the socket learns of a failure from its `close` event.
    socket.on('error', () => undefined);
    socket.setTimeout(SILENCE_MS, () => socket.destroy());
    const read = (): void => {
      const head = socket.read(PREFACE.length) as Buffer | null;
      if (head === null) return;
      socket.off('readable', read);
      // The check comes after the first bytes, so that it costs nothing for a probe, which sends none.
      serveIfAdmitted(socket, this.access.check, () => pass(head));
    };
    const pass = (head: Buffer): void => {
      socket.setTimeout(0);
      socket.removeAllListeners('timeout');
      this.places.markTrusted(socket);
      if (head.equals(PREFACE)) return this.handlers.stream(socket);
      socket.unshift(head);
      // Join the buffered bytes into one chunk. Node 26 passes each chunk to HTTP/2 separately, and throws if an
      // earlier chunk has ended the session.
      socket.unshift(socket.read(socket.readableLength));
      this.handlers.http2(socket);
    };
    socket.on('readable', read);
  }
}
