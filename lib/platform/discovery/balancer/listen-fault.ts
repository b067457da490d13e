import { once } from 'node:events';
import { createServer } from 'node:net';

export const IN_USE = 'another program has it';
export const NO_ADDRESS = 'this host does not have that address';
export const NO_FAMILY = 'this host has no IPv6';
const LISTEN_FAULTS: Readonly<Record<string, string>> = {
  EADDRINUSE: IN_USE,
  EACCES: 'that needs root or CAP_NET_BIND_SERVICE',
  EADDRNOTAVAIL: NO_ADDRESS,
  EAFNOSUPPORT: NO_FAMILY,
};

/** Tries to listen on a port. Resolves with the reason if that fails, or with null if the port is free. */
export async function listenFault(
  host: string,
  port: number,
  { ipv6Only = false }: { ipv6Only?: boolean } = {},
): Promise<string | null> {
  const server = createServer();
  try {
    await once(server.listen({ host, port, ipv6Only, exclusive: true }), 'listening');
    await once(server.close(), 'close');
    return null;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return LISTEN_FAULTS[code ?? ''] ?? message;
  }
}
