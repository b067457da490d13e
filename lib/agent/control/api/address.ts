import fs from 'node:fs';
import { isIPv6, type AddressInfo, type Socket } from 'node:net';
import { DEFAULT_AGENT_PORT } from '../../../base/primitives/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { swapFileSync } from '../../../base/tools/index.js';
import type { AgentDirectory } from '../../common/names.js';

const DEFAULT_HOST = '127.0.0.1';

/** Returns the listener's last local address, or null if the agent has never listened. */
export function rememberedAddress({ httpAddress }: AgentDirectory): string | null {
  try {
    const address = fs.readFileSync(httpAddress, 'utf8').trim();
    parseAddress(address);
    return address;
  } catch {
    return null;
  }
}

/** Saves the address without a sync: only running executors depend on it, and a power failure ends them too. */
export function rememberAddress({ httpAddress }: AgentDirectory, address: string): void {
  swapFileSync(httpAddress, `${address}\n`);
}

/**
 * Returns the host and the ports to try, in order; 0 means any free port. Unless a port is configured, the previous port
 * comes first while executors run, since they know only that port.
 */
export function candidates(
  configured: string | undefined,
  remembered: string | null,
  hasExecutors: boolean,
): { readonly host: string; readonly ports: readonly number[] } {
  const earlier = remembered === null ? [] : [parseAddress(remembered).port];
  if (configured === undefined) {
    const preferred = hasExecutors ? [...earlier, DEFAULT_AGENT_PORT] : [DEFAULT_AGENT_PORT, ...earlier];
    return { host: DEFAULT_HOST, ports: [...preferred, 0] };
  }
  const { host, port } = parseAddress(configured);
  return { host, ports: port === 0 ? [...earlier, 0] : [port] };
}

/** Returns the host:port at which a process on this host reaches the listener. */
export function localAddress({ address, port }: AddressInfo): string {
  // A listener on :: accepts IPv4 too, and many executors cannot parse an IPv6 address.
  if (address === '0.0.0.0' || address === '::') return `${DEFAULT_HOST}:${port}`;
  return isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;
}

/** Whether the client runs on this host. Its source address is then a loopback address, or the address that it dialled. */
export function isOnThisHost({ remoteAddress = '', localAddress: dialled }: Socket): boolean {
  return remoteAddress === dialled || /^(::1$|(::ffff:)?127\.)/.test(remoteAddress);
}
