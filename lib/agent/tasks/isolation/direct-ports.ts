import { createSocket } from 'node:dgram';
import { once, setMaxListeners } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from '../../../base/primitives/index.js';
import type { SpawnOrder } from '../supervisor/port.js';
import type { Container, Isolator } from './types.js';

const TIMEOUT_MS = 10_000;
const RETRY_MS = 250;

/**
 * Binds the mapped host ports that are not among the agent's resources, as Docker does. A mapping redirects packets
 * before they reach any socket, so without the bind it could silently take over the clients of a host program such as
 * sshd.
 */
export class DirectPortIsolator implements Isolator {
  private readonly logger: Logger;
  /** A controller for each container id. Aborting it closes the container's sockets. */
  private readonly bound: Map<string, AbortController> = new Map();

  constructor(logger: Logger) {
    this.logger = logger;
  }

  recover(containers: readonly Container[]): void {
    for (const container of containers)
      this.bind(container).catch((error: Error) =>
        this.logger.warn({ container: container.id }, error.message),
      );
  }

  async prepare(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    await this.bind(container);
    return order;
  }

  vacate({ id }: Container): void {
    this.bound.get(id)?.abort();
    this.bound.delete(id);
  }

  close(): void {
    for (const sockets of this.bound.values()) sockets.abort();
  }

  private async bind({ id, launch }: Container): Promise<void> {
    if (launch.direct_ports.length === 0) return;
    const sockets = new AbortController();
    const { signal } = sockets;
    setMaxListeners(Infinity, signal);
    this.bound.set(id, sockets);
    for (const { port, protocol } of launch.direct_ports) {
      signal.throwIfAborted();
      const host = launch.network?.host_addresses[`${port}/${protocol}`] ?? '0.0.0.0';
      await bindWhenFree({ port, protocol, host }, signal).catch((cause: NodeJS.ErrnoException) => {
        if (cause.code === 'EADDRNOTAVAIL')
          throw new Error(
            `the agent's host lacks the address ${host} of port ${port}/${protocol}; add a constraint for the host that has it`,
            { cause },
          );
        if (cause.code !== 'EADDRINUSE') throw cause;
        throw new Error(
          `port ${port}/${protocol} is in use on the agent's host; stop the program that \`ss -lnp --${protocol}\` shows there, or publish another port`,
          { cause },
        );
      });
    }
  }
}

/**
 * Retries a TCP port that is in use, because after a change to `mode: host` the load balancer holds it for a few more
 * seconds.
 */
async function bindWhenFree(
  { port, protocol, host }: { readonly port: number; readonly protocol: string; readonly host: string },
  signal: AbortSignal,
): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    const socket =
      protocol === 'udp'
        ? createSocket({ type: 'udp4', signal }).bind(port, host)
        : createServer((client) => client.destroy()).listen({ port, host, signal });
    // The socket serves no clients, so an error after the bind does not matter.
    socket.on('error', () => {});
    try {
      return void (await once(socket, 'listening', { signal }));
    } catch (error) {
      const isInUse = (error as NodeJS.ErrnoException).code === 'EADDRINUSE';
      if (!isInUse || protocol === 'udp' || waitedMs >= TIMEOUT_MS) throw error;
    }
    await pause(RETRY_MS, undefined, { signal });
  }
}
