// Checks whether a host can encrypt. Each `…Obstacle` function returns a reason with its remedy, or undefined.
import { isIPv4 } from 'node:net';
import { findTool } from '../../../base/tools/index.js';
import { toolOutput } from '../firewall/tools.js';
import { WIREGUARD_DEVICE, findLinkWithAddress, type NetworkNamespace } from '../host.js';

const PACKAGES = { ip: 'iproute2', nft: 'nftables', wg: 'wireguard-tools' };

export function privilegeObstacle(): string | undefined {
  if (process.platform !== 'linux') return 'encryption needs an agent on Linux';
  return process.getuid?.() === 0 ? undefined : 'run the agent as root';
}

export function packageObstacle(): string | undefined {
  const missing = Object.entries(PACKAGES).flatMap(([tool, name]) =>
    findTool(tool) === undefined ? name : [],
  );
  return missing.length === 0 ? undefined : `install ${missing.join(', ')} on the host`;
}

/**
 * Tests for WireGuard by creating a device in a temporary namespace. That loads the module, and leaves no device
 * behind.
 */
export function kernelHasWireguard(): Promise<boolean> {
  return toolOutput('unshare', ['--net', 'ip', 'link', 'add', WIREGUARD_DEVICE, 'type', 'wireguard']).then(
    () => true,
    () => false,
  );
}

/** Returns why wireguard-go cannot be used on a host whose kernel has no WireGuard. */
export function userspaceObstacle(isAllowed: boolean): string | undefined {
  const remedies = [
    ...(findTool('wireguard-go') === undefined ? ['install wireguard-go'] : []),
    ...(isAllowed ? [] : ["set `network.wireguardGo: true` in the agent's configuration"]),
  ];
  return remedies.length === 0 ? undefined : `the kernel has no WireGuard; ${remedies.join(', and ')}`;
}

/** Returns why this host cannot have a WireGuard device, or undefined if it can. Changes nothing. */
export async function wireguardObstacle(allowsUserspace: boolean): Promise<string | undefined> {
  const lack = privilegeObstacle() ?? packageObstacle();
  return lack ?? ((await kernelHasWireguard()) ? undefined : userspaceObstacle(allowsUserspace));
}

/**
 * Returns why `address`, at which the masters see the agent, cannot be its WireGuard endpoint. `configured` is
 * `network.address`.
 */
export function endpointObstacle(
  address: string,
  configured: string | undefined,
  host: NetworkNamespace,
): string | undefined {
  if (!isIPv4(address) || findLinkWithAddress(host, address) === undefined)
    return `the masters see it at ${address}, which is not an IPv4 address of its host; connect the hosts without NAT`;
  if (configured === undefined || configured === address) return undefined;
  return `its \`network.address\` is ${configured}, but it connects to the masters from ${address}; use one address for both`;
}
