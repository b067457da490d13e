import { asTepuiError } from '../../protocol/net/index.js';
import { operatorService } from '../../protocol/wire/index.js';
import type { Dial, MasterConnection } from '../connection/master-connection.js';
import { toStatusReply, type StatusReply } from './replies.js';

/**
 * The connections over which a client asks each master for its own status. A monitor asks several times a second, so a
 * connection that returned a reply is kept for the next request.
 */
export class MemberConnections {
  private readonly dial: Dial;
  private readonly kept: Map<string, MasterConnection> = new Map();
  private readonly connecting: Set<MasterConnection> = new Set();
  private closed = false;

  constructor(dial: Dial) {
    this.dial = dial;
  }

  /**
   * Returns the status of the master at `address`. If `member` is given, that master forwards the request to `member`.
   * `leftMs` returns the time left until the deadline. Rejects with a `TepuiError`.
   */
  async status(address: string, leftMs: () => number, member: string = ''): Promise<StatusReply> {
    const before = this.kept.get(address);
    this.kept.delete(address);
    if (before !== undefined) {
      try {
        return await this.ask(before, leftMs(), member);
      } catch (error) {
        if (asTepuiError(error).code === 'DEADLINE') throw error;
        // The master may have restarted since this connection was kept, so try again with a new connection.
      }
    }
    return new Promise((resolve, reject) => {
      this.askAnew(this.dial(address), leftMs, member).then(resolve, reject);
      // The first master of a name may be frozen, so its other masters are asked too.
      void this.dial.resolve?.(address).then((ips) => {
        if (ips.length === 1 || this.closed) return;
        for (const ip of ips)
          this.askAnew(this.dial(address, ip), leftMs, member).then(resolve, () => undefined);
      });
    });
  }

  close(): void {
    this.closed = true;
    for (const connection of [...this.kept.values(), ...this.connecting]) connection.close();
    this.kept.clear();
  }

  private async askAnew(
    connection: MasterConnection,
    leftMs: () => number,
    member: string,
  ): Promise<StatusReply> {
    this.connecting.add(connection);
    await new Promise<void>((resolve, reject) => {
      connection.ready(leftMs(), (error) => {
        this.connecting.delete(connection);
        if (error === null) return resolve();
        connection.close();
        reject(error);
      });
    });
    return this.ask(connection, leftMs(), member);
  }

  private async ask(connection: MasterConnection, timeoutMs: number, member: string): Promise<StatusReply> {
    try {
      const reply = toStatusReply(
        await connection.call(operatorService.methods.status, { member }, timeoutMs),
      );
      this.keep(connection);
      return reply;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  private keep(connection: MasterConnection): void {
    // A concurrent request may already have kept a connection to the same address.
    if (this.closed || this.kept.has(connection.address)) connection.close();
    else this.kept.set(connection.address, connection);
  }
}
