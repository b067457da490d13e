// A resolver starts its successor and passes its sockets on, so the port is never closed and no query is lost.
// These messages pass between releases, so they never change.
import type { ChildProcess } from 'node:child_process';
import type { Socket as UdpSocket } from 'node:dgram';
import type { Server } from 'node:net';
import type { DnsServer } from '../../../../workloads/dns/index.js';

/**
 * A successor's progress. `started`: it has the lock and the agent's socket. `ready`: it has the names. `serving`: it
 * has the DNS sockets.
 */
type FromSuccessor = 'started' | 'ready' | 'serving';

type ToSuccessor =
  | { readonly op: 'socket' }
  /** A reply for the successor to send, to a UDP query that the predecessor received before the handover. */
  | { readonly op: 'reply'; readonly base64: string; readonly port: number; readonly address: string };

/** How long the old resolver waits for TCP clients that keep their connections open. */
const FINISH_LIMIT_MS = 15_000;

/**
 * Passes the DNS sockets to the successor, and resolves when this process may exit. If the successor dies, the agent
 * starts a new one.
 */
export function handOver(server: DnsServer, successor: ChildProcess, onStarted: () => void): Promise<void> {
  const send = (message: ToSuccessor, socket?: Server | UdpSocket): Promise<unknown> =>
    new Promise((sent) => successor.send(message, socket, sent));
  return new Promise((resolve) => {
    successor.on('error', () => resolve()).on('exit', () => resolve());
    successor.on('message', (message: FromSuccessor) => {
      if (message === 'started') return onStarted();
      if (message === 'ready')
        return server.listeners.forEach((socket) => void send({ op: 'socket' }, socket));
      setTimeout(resolve, FINISH_LIMIT_MS);
      void server
        .finish((reply, port, address) =>
          send({ op: 'reply', base64: reply.toString('base64'), port, address }),
        )
        .then(resolve);
    });
  });
}

export function reportToPredecessor(message: FromSuccessor): void {
  process.send?.(message, () => {});
}

/** Takes over the predecessor's sockets and serves on them. Returns false if there is no predecessor, or it died. */
export function takeOver(server: DnsServer): Promise<boolean> {
  if (!process.connected) return Promise.resolve(false);
  return new Promise((resolve) => {
    process.once('disconnect', () => resolve(false));
    process.on('message', (message: ToSuccessor, socket) => {
      if (message.op === 'reply')
        return server.sendReply(Buffer.from(message.base64, 'base64'), message.port, message.address);
      server.adopt(socket as Server | UdpSocket);
      if (server.listeners.length < 2) return;
      reportToPredecessor('serving');
      resolve(true);
    });
    reportToPredecessor('ready');
  });
}
