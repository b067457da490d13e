import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIPv6, type AddressInfo, Server, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { LOOP_BUDGET } from '../../base/tools/system/index.js';
import { listenError } from '../../protocol/net/index.js';
import { QUERY_LIMIT_BYTES, type Responder } from './responder.js';

/** The most queries that may be pending. A further query is dropped over UDP, and closes its connection over TCP. */
const WAITING_LIMIT = 1000;
/** The most queries that are answered in one turn of the event loop, so that a flood does not starve Raft. */
const QUERIES_PER_TURN = 8;
const CONNECTION_LIMIT = 256;
const IDLE_MS = 10_000;
const FINISH_POLL_MS = 20;

const queries = LOOP_BUDGET.queue({ unitsPerTurn: QUERIES_PER_TURN, countsPromises: true });

type SendReply = (reply: Buffer, port: number, address: string) => Promise<unknown>;

/** A DNS listener, on UDP and TCP. */
export class DnsServer {
  private readonly responder: Responder;
  private readonly tcp: Server = createServer(
    { allowHalfOpen: true },
    (socket) => void this.converse(socket),
  );
  private readonly sockets: Set<Socket> = new Set();
  private udp: UdpSocket | null = null;
  private pending = 0;
  /** Passes replies for UDP to the process that has adopted the UDP socket. Null while this process has the socket. */
  private relay: ((...reply: Parameters<SendReply>) => void) | null = null;

  constructor(responder: Responder) {
    this.responder = responder;
    this.tcp.maxConnections = CONNECTION_LIMIT;
    // A failed accept concerns only one client, so it is ignored, like a failed receive on UDP.
    this.tcp.on('error', () => {});
  }

  /** The server's listening sockets, for another process to adopt. */
  get listeners(): (Server | UdpSocket)[] {
    return [...(this.tcp.listening ? [this.tcp] : []), ...(this.udp === null ? [] : [this.udp])];
  }

  /** Listens on TCP and UDP, and resolves with the port. Rejects with PORT_IN_USE or CONFIG. */
  async start(host: string, wanted: number): Promise<number> {
    const udp = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    this.adopt(udp);
    try {
      await once(this.tcp.listen(wanted, host), 'listening');
      const { port } = this.tcp.address() as AddressInfo;
      await once(udp.bind(port, host), 'listening');
      return port;
    } catch (error) {
      this.stop();
      throw listenError(`${host}:${wanted}`, error as Error);
    }
  }

  adopt(listener: Server | UdpSocket): void {
    if (listener instanceof Server) return void this.tcp.listen(listener);
    this.udp = listener;
    listener.on('error', () => {});
    listener.on('message', (query, from) => {
      void this.answer(query, 'udp', from.address).then((reply) => {
        if (reply !== null && from.port > 0) this.sendReply(reply, from.port, from.address);
      });
    });
  }

  sendReply(reply: Buffer, port: number, address: string): void {
    if (this.udp === null) this.relay?.(reply, port, address);
    else this.udp.send(reply, port, address, () => {});
  }

  /** Stops listening after another process has adopted the sockets, and resolves when the remaining clients are served. */
  async finish(relay: SendReply): Promise<void> {
    let lastSent: Promise<unknown> | undefined;
    this.relay = (...reply) => void (lastSent = relay(...reply));
    this.stopListening();
    while (this.pending + this.sockets.size > 0) await pause(FINISH_POLL_MS);
    await lastSent;
  }

  stop(): void {
    this.stopListening();
    for (const socket of this.sockets) socket.destroy();
  }

  private stopListening(): void {
    this.udp?.close();
    this.udp = null;
    this.tcp.close();
  }

  /** Serves one TCP connection, one query at a time. Each message is preceded by its length in two bytes. */
  private async converse(socket: Socket): Promise<void> {
    // A client that may not send queries must not hold one of the few connections.
    if (!this.responder.admits(socket.remoteAddress ?? '')) return void socket.destroy();
    this.sockets.add(socket);
    socket.once('close', () => this.sockets.delete(socket));
    socket.setTimeout(IDLE_MS, () => socket.destroy());
    let input = Buffer.alloc(0);
    try {
      for await (const chunk of socket) {
        input = Buffer.concat([input, chunk as Buffer]);
        while (input.length >= 2) {
          const end = 2 + input.readUInt16BE(0);
          if (end > 2 + QUERY_LIMIT_BYTES) return;
          if (input.length < end) break;
          const reply = await this.answer(input.subarray(2, end), 'tcp', socket.remoteAddress ?? '');
          if (reply === null || socket.destroyed) return;
          input = input.subarray(end);
          const length = Buffer.of(reply.length >> 8, reply.length & 0xff);
          await new Promise((written) => socket.write(Buffer.concat([length, reply]), written));
        }
      }
    } catch {
      // The client is gone.
    }
  }

  private async answer(query: Buffer, transport: 'udp' | 'tcp', client: string): Promise<Buffer | null> {
    if (this.pending >= WAITING_LIMIT) return null;
    this.pending++;
    await new Promise<void>((resolve) => queries.add(resolve));
    const reply = await this.responder.answer(query, transport, client);
    this.pending--;
    return reply;
  }
}
