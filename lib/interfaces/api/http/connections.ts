import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ConnectionSlots } from '../../../protocol/net/index.js';
import type { HttpLimits } from './limits.js';

/** TCP keep-alive probes start after this long, so that connections of vanished hosts are closed. */
const PROBE_AFTER_MS = 60_000;

/**
 * The connections of the listener, in three pools so that one kind of client cannot displace another. A connection starts in
 * the pool of new ones, and its requests move it on. `ConnectionSlots` says which connection a full pool closes.
 */
export class Connections {
  private readonly fresh: ConnectionSlots;
  private readonly visitors: ConnectionSlots;
  private readonly frameworks: ConnectionSlots;
  private readonly frameworkSockets: WeakSet<Socket> = new WeakSet();

  constructor(limits: HttpLimits) {
    this.fresh = new ConnectionSlots(limits.newConnections);
    this.visitors = new ConnectionSlots(limits.visitorConnections);
    this.frameworks = new ConnectionSlots(limits.frameworkConnections);
  }

  accept(socket: Socket): void {
    this.fresh.take(socket);
  }

  /** Keeps strangers from displacing the connection from `peer`, on which a principal has authenticated. */
  claim(peer: string, team: string): void {
    this.visitors.claim(peer, team);
    this.frameworks.claim(peer, team);
  }

  /** The team that first authenticated on the connection, or else its address. */
  ownerOf(socket: Socket): string {
    return (
      this.frameworks.ownerOf(socket) ?? this.visitors.ownerOf(socket) ?? `address ${socket.remoteAddress}`
    );
  }

  /** A connection that a framework has used stays a framework's. */
  useAsVisitor(socket: Socket, response: ServerResponse): void {
    if (this.fresh.release(socket)) this.visitors.take(socket);
    else if (this.frameworkSockets.has(socket)) keepOpen(socket, response);
  }

  useAsFramework(socket: Socket, response: ServerResponse): void {
    if (this.fresh.release(socket) || this.visitors.release(socket)) {
      this.frameworks.take(socket);
      this.frameworkSockets.add(socket);
      socket.setKeepAlive(true, PROBE_AFTER_MS);
    }
    // A call may wait for an election, and has a deadline of its own.
    socket.setTimeout(0);
    keepOpen(socket, response);
  }

  /** Protects the connection of an event stream from being displaced. */
  pin(socket: Socket): void {
    this.frameworks.markTrusted(socket);
  }

  /** Closes every connection that is not pinned. */
  close(): void {
    for (const pool of [this.fresh, this.visitors, this.frameworks]) pool.closeUntrusted();
  }
}

/** Some Mesos clients take the loss of an idle connection for the loss of the master. */
function keepOpen(socket: Socket, response: ServerResponse): void {
  // With this header set, Node.js does not announce its idle timeout.
  if (response.shouldKeepAlive) response.setHeader('connection', 'keep-alive');
  response.once('finish', () => socket.setTimeout(0));
}
