import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/**
 * A TCP proxy to `target` that can be partitioned. Connections then stay open and nothing passes on them, as when a
 * network drops every packet. It can also delay replies, and close connections as a proxy without a backend does.
 */
export class TcpPath {
  /** How long the target's bytes are held back. Only raise it, or bytes would overtake each other. */
  replyDelayMs = 0;
  /** How many of the next connections are closed at their first bytes, alternately with a FIN and with a reset. */
  connectionsToClose = 0;
  private readonly server: Server;
  private readonly target: { readonly host: string; readonly port: number };
  private readonly sockets: Set<Socket> = new Set();
  private isSevered = false;

  constructor(host: string, port: number) {
    this.target = { host, port };
    this.server = createServer({ pauseOnConnect: true }, (socket) => {
      this.bridge(socket);
    });
  }

  async open(host = '127.0.0.1', port = 0): Promise<string> {
    await once(this.server.listen(port, host), 'listening');
    return `${host}:${(this.server.address() as AddressInfo).port}`;
  }

  sever(): void {
    this.isSevered = true;
    for (const socket of this.sockets) socket.pause();
  }

  heal(): void {
    this.isSevered = false;
    for (const socket of this.sockets) socket.resume();
  }

  dropConnections(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.server.close();
    this.dropConnections();
  }

  private bridge(near: Socket): void {
    const far = connect(this.target);
    near.once('data', () => {
      if (this.connectionsToClose === 0) return;
      far.destroy();
      if (this.connectionsToClose-- % 2 === 0) near.resetAndDestroy();
    });
    for (const [here, there] of [
      [near, far],
      [far, near],
    ] as const) {
      this.sockets.add(here);
      here.setNoDelay(true);
      here.on('data', (bytes) => {
        if (here === near || this.replyDelayMs === 0) there.write(bytes);
        else setTimeout(() => there.write(bytes), this.replyDelayMs);
      });
      here.on('error', () => {});
      here.on('close', () => {
        this.sockets.delete(here);
        if (!this.isSevered) there.destroy();
      });
      if (this.isSevered) here.pause();
      else here.resume();
    }
  }
}
