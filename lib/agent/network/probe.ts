// How `tepui doctor` tries the way to other agents. A peer's router refuses a datagram with an ICMP error, so no process of the peer has to answer.
import { createSocket } from 'node:dgram';
import { setTimeout as pause } from 'node:timers/promises';
import type { NetworkProbe } from '../../wire/index.js';
import type { NetworkDriver } from './driver.js';
import { RESOLVER_PORT, type Layout } from './layout.js';

const MOST_PEERS = 16;
const DISCARD_PORT = 9;
const HEADER_BYTES = 28;
const TRIES = 4;
const TRY_MS = 300;
/** Below the time that the doctor waits. */
const RESOLVER_LIMIT_MS = 2000;

/** In a large cluster, each agent tries those that follow it. */
export function probePeers({ own, peers, mtu }: Layout): Promise<NetworkProbe['peers']> {
  const later = peers.filter(({ agentId }) => agentId > own.agentId);
  const chosen = [...later, ...peers.filter(({ agentId }) => agentId < own.agentId)].slice(0, MOST_PEERS);
  return Promise.all(
    chosen.map(async ({ agentId, gateway }) => {
      const [small, full] = await Promise.all([1, mtu - HEADER_BYTES].map((size) => arrives(gateway, size)));
      return { agentId, passes: full ? 'all' : small ? 'small' : 'none' } as const;
    }),
  );
}

/** Whether queries from the router are lost on their way to the agent's resolver. False if the host is too busy to tell. */
export function probeResolver({ own }: Layout, driver: NetworkDriver): Promise<boolean> {
  // A bare header gets an error for an answer.
  const script = `
    const socket = require('node:dgram').createSocket('udp4').on('message', () => process.exit());
    const send = (left) => {
      if (left === 0) return socket.close(() => console.log('lost'));
      socket.send(Buffer.alloc(12), ${RESOLVER_PORT}, '${own.hostAddress}');
      setTimeout(send, ${TRY_MS}, left - 1);
    };
    send(${TRIES});`;
  const isLost = driver.run('router', process.execPath, ['-e', script]).then(
    (output) => output !== '',
    () => false,
  );
  return Promise.race([isLost, pause(RESOLVER_LIMIT_MS, false, { ref: false })]);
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
