import { once } from 'node:events';
import { lchown, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import path from 'node:path';
import { haproxyUser } from '../../../base/tools/index.js';
import { formatAddress, listenError } from '../../../protocol/net/index.js';
import { ipv4OnlyWarning } from './dual-stack.js';
import { READINESS_SOCKET } from './haproxy-config.js';
import type { Haproxy } from './haproxy.js';
import { IN_USE } from './listen-fault.js';

/** A readiness check this recent means that an outer load balancer is watching. Common ones check at least this often. */
const WATCHED_MS = 300_000;
const CONNECTION_LIMIT = 256;
const IDLE_MS = 5000;

/** Answers the readiness checks of an outer load balancer, both through HAProxy and on a separate port. */
export class Readiness {
  private readonly haproxy: Haproxy;
  private readonly behindHaproxy: Server = this.newServer();
  private readonly onOwnPort: Server = this.newServer();
  private readonly onIpv6: Server = this.newServer();
  private checkedMs = -Infinity;
  private isFailing = false;

  constructor(haproxy: Haproxy) {
    this.haproxy = haproxy;
  }

  /** Whether an outer load balancer has checked readiness recently, and so would notice a failing check. */
  get isWatched(): boolean {
    return performance.now() - this.checkedMs < WATCHED_MS;
  }

  async start(): Promise<void> {
    const socket = path.join(this.haproxy.directory, READINESS_SOCKET);
    // A killed `tepui lb` leaves its socket.
    await rm(socket, { force: true });
    await once(this.behindHaproxy.listen(socket), 'listening');
    const user = haproxyUser();
    if (user !== undefined) await lchown(socket, user.uid, user.gid);
  }

  /** Opens the separate port for checks. Rejects with PORT_IN_USE or CONFIG. */
  async openPort(host: string, port: number): Promise<void> {
    await once(this.onOwnPort.listen(port, host), 'listening').catch((error: Error) => {
      throw listenError(formatAddress(host, port), error);
    });
  }

  /** Opens the port for checks on IPv6 too. Resolves with a warning if another program has the port, and otherwise with null. */
  async openIpv6Port(host: string, port: number): Promise<string | null> {
    return once(this.onIpv6.listen({ host, port, ipv6Only: true }), 'listening').then(
      () => null,
      ({ code }: NodeJS.ErrnoException) => (code === 'EADDRINUSE' ? ipv4OnlyWarning(port, IN_USE) : null),
    );
  }

  /** Fails all further checks. The separate port closes, so that a check which only connects fails too. */
  fail(): void {
    this.isFailing = true;
    this.onOwnPort.close();
    this.onIpv6.close();
  }

  close(): void {
    for (const server of [this.behindHaproxy, this.onOwnPort, this.onIpv6])
      server.close().closeAllConnections();
  }

  private newServer(): Server {
    const server = createServer((_, response) => {
      const isReady = !this.isFailing && this.haproxy.running;
      response.writeHead(isReady ? 200 : 503, { connection: 'close', 'cache-control': 'no-store' });
      response.end(isReady ? 'ready\n' : 'not ready\n');
    });
    server.maxConnections = CONNECTION_LIMIT;
    return server.setTimeout(IDLE_MS).on('connection', () => (this.checkedMs = performance.now()));
  }
}
