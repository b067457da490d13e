import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type Server as TlsServer, type TLSSocket } from 'node:tls';
import type { AclIdentity } from '../../consensus/state/index.js';
import {
  detectTls,
  gateHandshakes,
  serveIfAdmitted,
  serverContext,
  type ConnectionCheck,
  type TlsMaterial,
} from '../../protocol/net/index.js';
import { certificateIdentities, pinnedCertificates } from './certificates.js';
import { remoteOf, type Refusals } from './refusals.js';

/**
 * The listen backlog, which the kernel caps at `somaxconn`. It is large because all clients of a failed master
 * reconnect at once.
 */
const BACKLOG = 4096;

export interface ClientPortOptions {
  readonly host: string;
  readonly port: number;
  /** Absent or null: plain TCP. If its `ca` is empty, clients are not asked for a certificate. */
  readonly tls?: TlsMaterial | null;
  /** Whether a port with `tls` also serves clients without TLS, like ZooKeeper's `client.portUnification`. */
  readonly alsoPlain?: boolean;
  /** Decides which connections are served. Absent: all. */
  readonly check?: ConnectionCheck | undefined;
}

/** What all ports of a listener share. */
export interface ClientPortOwner {
  readonly refusals: Refusals;
  /** How long a client has for its first byte, and for its TLS handshake. */
  readonly greetingMs: number;
  readonly requireCertificate: boolean;
  /** Counts a new socket against the connection limits. Returns false if it has closed the socket. */
  readonly admit: (socket: Socket) => boolean;
  readonly accept: (socket: Socket, identities: readonly AclIdentity[]) => void;
}

/** One TCP port of the ZooKeeper listener. It passes sockets on once they are ready for ZooKeeper's protocol. */
export class ClientPort {
  /** The bound port, once `listen` has resolved. */
  port: number;
  private readonly options: ClientPortOptions;
  private readonly owner: ClientPortOwner;
  private readonly secure: TlsServer | null;
  private readonly server: Server;
  private pinned: ReadonlySet<string>;

  constructor(options: ClientPortOptions, owner: ClientPortOwner) {
    this.options = options;
    this.owner = owner;
    this.port = options.port;
    this.pinned = pinnedCertificates(options.tls?.ca ?? '');
    this.secure = options.tls ? this.makeTlsServer(options.tls) : null;
    this.server = createServer({ noDelay: true, pauseOnConnect: this.isTlsOnly }, (socket) => {
      if (owner.admit(socket)) serveIfAdmitted(socket, options.check, () => this.connected(socket));
    });
  }

  get isTlsOnly(): boolean {
    return this.secure !== null && this.options.alsoPlain !== true;
  }

  async listen(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.server.once('error', reject);
      this.server.listen(this.options.port, this.options.host, BACKLOG, () => resolve());
    });
    const address = this.server.address();
    if (typeof address === 'object' && address !== null) this.port = address.port;
  }

  /** Stops accepting, and resolves once the owner has closed all sockets. */
  close(): Promise<void> {
    return new Promise((resolve) => this.server.close(() => resolve()));
  }

  /** Replaces the certificate and the client CA for new connections. */
  renew(tls: TlsMaterial): void {
    this.secure?.setSecureContext(serverContext(tls));
    this.pinned = pinnedCertificates(tls.ca);
  }

  private connected(socket: Socket): void {
    const { secure, owner } = this;
    if (secure === null) return owner.accept(socket, []);
    if (this.isTlsOnly) return void secure.emit('connection', socket);
    detectTls(socket, owner.greetingMs, (isTls) =>
      isTls ? secure.emit('connection', socket) : owner.accept(socket.resume(), []),
    );
  }

  /** A client whose certificate is signed by the configured CA gets an `x509` identity. */
  private makeTlsServer(tls: TlsMaterial): TlsServer {
    const { refusals, greetingMs, requireCertificate, accept } = this.owner;
    const options = {
      requestCert: tls.ca.length > 0,
      rejectUnauthorized: false,
      handshakeTimeout: greetingMs,
    };
    const server = createTlsServer({ ...serverContext(tls), ...options }, (socket: TLSSocket) => {
      const identities = certificateIdentities(socket, this.pinned);
      if (identities === null || (identities.length === 0 && requireCertificate)) {
        refusals.add('certificate', remoteOf(socket));
        socket.destroy();
      } else accept(socket, identities);
    });
    server.on('tlsClientError', (error, socket) => {
      // A hang-up on a socket without an address is no TLS failure: the client had already closed the socket.
      if (socket.remoteAddress !== undefined || error.message !== 'socket hang up')
        refusals.add('tls_handshake', remoteOf(socket), { error: error.message });
      socket.destroy();
    });
    return gateHandshakes(server);
  }
}
