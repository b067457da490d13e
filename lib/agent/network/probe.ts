// Tests the paths to other agents for `tepui doctor`. A peer's router answers a datagram with an ICMP error, so no
// process of the peer has to answer.
import { createSocket } from 'node:dgram';
import type { NetworkProbe } from '../../protocol/wire/index.js';
import { openDatagramSocket } from '../common/platform/netlink.js';
import { RESOLVER_PORT, type NetworkLayout } from './layout.js';

const MOST_PEERS = 16;
const DISCARD_PORT = 9;
const HEADER_BYTES = 28;
const TRIES = 4;
const TRY_MS = 300;
const AF_INET = 2;
const DNS_HEADER_BYTES = 12;

/**
 * Sends a small and a full-sized datagram to each peer. In a large cluster, it tries only the next `MOST_PEERS` by
 * agent id.
 */
export function probePeers({ own, peers, mtu }: NetworkLayout): Promise<NetworkProbe['peers']> {
  const later = peers.filter(({ agentId }) => agentId > own.agentId);
  const chosen = [...later, ...peers.filter(({ agentId }) => agentId < own.agentId)].slice(0, MOST_PEERS);
  return Promise.all(
    chosen.map(async ({ agentId, gateway }) => {
      const [small, full] = await Promise.all([1, mtu - HEADER_BYTES].map((size) => arrives(gateway, size)));
      return { agentId, passes: full ? 'all' : small ? 'small' : 'none' } as const;
    }),
  );
}

/** Returns whether DNS queries from the router get no answer from the agent's resolver. False if it cannot be tested. */
export function probeResolver({ own }: NetworkLayout, routerFile: string): Promise<boolean> {
  const socket = createSocket('udp4');
  let timer: NodeJS.Timeout | undefined;
  return new Promise<boolean>((resolve, reject) => {
    const send = (left: number): void => {
      if (left === 0) return resolve(true);
      // The resolver answers a bare DNS header with an error, which is proof enough.
      socket.send(Buffer.alloc(DNS_HEADER_BYTES), RESOLVER_PORT, own.hostAddress);
      timer = setTimeout(send, TRY_MS, left - 1);
    };
    socket.on('error', reject).on('message', () => resolve(false));
    socket.bind({ fd: openDatagramSocket(AF_INET, 0, routerFile) }, () => send(TRIES));
  })
    .catch(() => false)
    .finally(() => {
      clearTimeout(timer);
      socket.close();
    });
}

function arrives(address: string, bytes: number): Promise<boolean> {
  const socket = createSocket('udp4');
  let timer: NodeJS.Timeout | undefined;
  return new Promise<boolean>((resolve) => {
    const failed = (error: NodeJS.ErrnoException | null): void => {
      if (error?.code === 'ECONNREFUSED') resolve(true);
    };
    const send = (left: number): void => {
      if (left === 0) return resolve(false);
      socket.send(Buffer.alloc(bytes), failed);
      timer = setTimeout(send, TRY_MS, left - 1);
    };
    socket.on('error', failed);
    socket.connect(DISCARD_PORT, address, (error?: Error) => (error ? resolve(false) : send(TRIES)));
  }).finally(() => {
    clearTimeout(timer);
    socket.close();
  });
}
