// Adds, renews and removes the floating address on this host's interfaces.
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { FLOATING_LABELS, ipv4ToNumber } from '../../../../base/primitives/index.js';
import { assignedIpv6, subnetMatcher } from '../../../../protocol/net/index.js';
import { runTool, startTool, type RunningTool } from '../../../../base/tools/index.js';

/** The kernel removes the address this long after its last renewal, so a killed load balancer leaves none behind. */
export const LIFETIME_SECONDS = 10;
/** One `ip -batch` process gets this many renewals of the address, about a minute's worth, which bounds the harm if it hangs. */
const RENEWALS_PER_BATCH = 30;

export interface AddressPlacement {
  readonly address: string;
  /** This host's own address, from which VRRP is sent. */
  readonly source: string;
  readonly sourceDevice: string;
  /** The interface that gets the floating address. */
  readonly device: string;
}

/**
 * Returns the interface on which this host would hold the floating address, or the reason why it cannot hold it. `members`
 * lists the addresses of all load balancers' hosts.
 */
export function findPlacement(
  address: string,
  members: readonly string[],
  chosenDevice: string | undefined,
  interfaces: ReturnType<typeof networkInterfaces> = networkInterfaces(),
): AddressPlacement | string {
  const assigned = Object.entries(interfaces)
    .filter(([label]) => !label.startsWith('tepui'))
    .flatMap(([label, list = []]) => list.map((one) => ({ ...one, device: label.split(':')[0]! })))
    .filter(({ family, internal }) => family === 'IPv4' && !internal);
  if (members.includes(address)) return "it is a host's own address; choose an unused one";
  // Refuse an address that the host has permanently, since keepalived would delete it.
  const ipv6 = isIPv6(address) ? assignedIpv6().filter((one) => !one.isFloating) : [];
  const permanent = [...assigned, ...ipv6].find((one) => one.address === address);
  if (permanent !== undefined && chosenDevice !== 'lo')
    return `${permanent.device} has it already; choose an unused address, or take it out of the host's network configuration`;
  const own = assigned.find((one) => members.includes(one.address));
  if (own === undefined)
    return `this host has none of the load balancers' IPv4 addresses (${members.join(', ') || 'none is known yet'})`;
  const onLink = isIPv6(address)
    ? ipv6.find((one) => subnetMatcher([`${one.address}/${one.prefix}`])(address))
    : assigned.find(
        (one) => ((ipv4ToNumber(one.address) ^ ipv4ToNumber(address)) & ipv4ToNumber(one.netmask)) === 0,
      );
  const device = chosenDevice ?? (onLink ?? own).device;
  if (isIPv6(address) && !ipv6.some((one) => one.device === device))
    return `${device} has no IPv6; turn it on there, or use only an IPv4 address`;
  return { address, source: own.address, sourceDevice: own.device, device };
}

/**
 * Describes the address in the syntax of both `ip` and keepalived. The scope `host` for IPv4, and deprecation for IPv6,
 * keep the kernel from choosing the address as the source of a connection to another host.
 */
export function addressWords(address: string, device: string): string[] {
  return [
    hostPrefix(address),
    'dev',
    device,
    ...(isIPv6(address) ? ['preferred_lft', '0'] : ['scope', 'host']),
  ];
}

function hostPrefix(address: string): string {
  return `${address}/${isIPv6(address) ? 128 : 32}`;
}

/**
 * Keeps the floating address on one interface by renewing its lifetime. Most renewals go as lines to a running `ip -batch`
 * process, which exits at its first error.
 */
export class HeldAddress {
  readonly device: string;
  private readonly address: string;
  private batch: { readonly tool: RunningTool; readonly line: string; left: number } | null = null;

  constructor(address: string, device: string) {
    this.address = address;
    this.device = device;
  }

  async renew(): Promise<void> {
    const { address, device, batch } = this;
    if (batch !== null && batch.left > 0 && batch.tool.child.stdin.writable) {
      batch.left--;
      batch.tool.child.stdin.write(batch.line);
      return;
    }
    await this.endBatch();
    const seconds = String(LIFETIME_SECONDS);
    const words = [
      'replace',
      ...addressWords(address, device),
      'valid_lft',
      seconds,
      ...(isIPv6(address) ? ['nodad'] : ['preferred_lft', seconds]),
    ];
    const label = device === 'lo' ? FLOATING_LABELS.loopback : FLOATING_LABELS.link;
    // An older `ip` refuses a label that does not begin with the device's name. The address then keeps the label from keepalived.
    const line = isIPv6(address)
      ? await ipAddress(words)
      : await ipAddress([...words, 'label', label]).catch(() => ipAddress(words));
    const tool = startTool('ip', ['-batch', '-'], {
      cleanEnv: true,
      timeoutMs: RENEWALS_PER_BATCH * LIFETIME_SECONDS * 1000,
    });
    tool.child.stdout.resume();
    this.batch = { tool, line, left: RENEWALS_PER_BATCH };
  }

  async remove(): Promise<void> {
    await this.endBatch();
    // Ignore a failure: usually keepalived has removed the address already, and otherwise the address expires.
    await ipAddress(['delete', hostPrefix(this.address), 'dev', this.device]).catch(() => {});
  }

  private async endBatch(): Promise<void> {
    this.batch?.tool.kill();
    await this.batch?.tool.failure;
    this.batch = null;
  }
}

/** Runs `ip address` with these words, and resolves with the same command as a line for `ip -batch`. */
async function ipAddress(words: readonly string[]): Promise<string> {
  await runTool('ip', ['address', ...words], { cleanEnv: true, timeoutMs: LIFETIME_SECONDS * 1000 });
  return `address ${words.join(' ')}\n`;
}
