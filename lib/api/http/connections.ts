import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Places } from '../../net/index.js';
import type { HttpLimits } from './limits.js';

/** TCP keep-alive probes start after this long, so that connections of vanished hosts are closed. */
const PROBE_AFTER_MS = 60_000;

/**
 * The connections of the listener, in three pools so that one kind of client cannot displace another. A connection starts in
 * the pool of new ones, and its requests move it on. A full pool closes the oldest connection of the address that has most.
 */
export class Connections {
  private readonly limits: HttpLimits;
  private readonly fresh: Places;
  private readonly visitors: Places;
  private readonly frameworks: Places;
  private readonly frameworkSockets: WeakSet<Socket> = new WeakSet();
  private readonly waiting: WeakMap<Socket, number> = new WeakMap();

  constructor(limits: HttpLimits) {
    this.limits = limits;
    this.fresh = new Places(limits.newConnections);
    this.visitors = new Places(limits.visitorConnections);
    this.frameworks = new Places(limits.frameworkConnections);
  }

  accept(socket: Socket): void {
    this.fresh.take(socket);
  }

  /** Calls `serve` once the earlier responses of the connection are sent. Closes it if too many requests wait. */
  inOrder(socket: Socket, response: ServerResponse, serve: () => void): void {
    if (response.socket !== null) return serve();
    const { frameworkPipeline, visitorPipeline } = this.limits;
    const limit = this.frameworkSockets.has(socket) ? frameworkPipeline : visitorPipeline;
    if (this.countWaiting(socket, 1) > limit) return void socket.destroy();
    response.once('socket', () => {
      this.countWaiting(socket, -1);
      // Node.js is still finishing the previous response. Also, requests that are refused at once must not all run in one turn.
      setImmediate(serve);
    });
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
    this.frameworks.known(socket);
  }

  /** Closes every connection that is not pinned. */
  close(): void {
    for (const pool of [this.fresh, this.visitors, this.frameworks]) pool.closeStrangers();
  }

  private countWaiting(socket: Socket, more: number): number {
    const count = (this.waiting.get(socket) ?? 0) + more;
    this.waiting.set(socket, count);
    return count;
  }
}

/** Some Mesos clients take the loss of an idle connection for the loss of the master. */
function keepOpen(socket: Socket, response: ServerResponse): void {
  // With this header set, Node.js does not announce its idle timeout.
  if (response.shouldKeepAlive) response.setHeader('connection', 'keep-alive');
  response.once('finish', () => socket.setTimeout(0));
}
