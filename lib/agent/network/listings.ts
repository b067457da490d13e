import fs from 'node:fs';
import { orElse } from '../../base/primitives/index.js';
import { findTool } from '../../base/tools/index.js';
import { NETLINK, deviceIndex, queuedMessages, subscribe } from '../common/platform/netlink.js';
import { TUNNEL } from './layout.js';

export type ListingTool = 'ip' | 'bridge' | 'nft' | 'iptables';

const GROUPS = {
  links: 0x1,
  neighbours: 0x4,
  addresses: 0x10,
  routes: 0x40,
  rules: 0x80,
  nftables: 0x40,
} as const;
/** The netlink message types RTM_NEWNEIGH and RTM_DELNEIGH. */
const NEIGHBOUR_EVENTS: readonly number[] = [28, 29];

interface Subscription {
  readonly fd: number;
  /** The cached outputs, by command line. Each command began after the subscription, so no change is missed. */
  readonly outputs: Map<string, Promise<string>>;
}

/** Caches the output of `ip`, `nft` and similar tools for one network namespace, until netlink reports a change there. */
export class Listings {
  private readonly routerFile: string | undefined;
  /** The subscriptions to changes, by netlink protocol. */
  private readonly subscriptions: Map<number, Subscription> = new Map();

  /** `routerFile` is the namespace to watch. Without it, the host's is watched. */
  constructor(routerFile?: string) {
    this.routerFile = routerFile;
  }

  /**
   * Returns the cached output, or calls `run` if there is none. Counters and IPv6 addresses in a cached output may be
   * stale.
   */
  read(tool: ListingTool, args: readonly string[], run: () => Promise<string>): Promise<string> {
    const outputs = this.currentOutputs(tool);
    const key = [tool, ...args].join(' ');
    const output = outputs?.get(key) ?? run();
    outputs?.set(key, output);
    output.catch(() => outputs?.delete(key));
    return output;
  }

  /** Drops the cache and closes the netlink sockets, which keep the namespace alive. */
  forget(): void {
    for (const protocol of this.subscriptions.keys()) this.unsubscribe(protocol);
  }

  /** Returns the tool's cache, emptied after any change. Undefined if netlink cannot tell of changes (iptables-legacy). */
  private currentOutputs(tool: ListingTool): Subscription['outputs'] | undefined {
    const protocol = tool === 'ip' || tool === 'bridge' ? NETLINK.route : NETLINK.netfilter;
    try {
      if (tool === 'iptables' && !fs.realpathSync.native(findTool(tool)!).endsWith('-nft-multi'))
        return undefined;
      const known = this.subscriptions.get(protocol);
      if (known !== undefined && !hasChanges(known.fd)) return known.outputs;
      // Replace the socket, which is quicker than reading the rest of its queued messages.
      this.unsubscribe(protocol);
      const fresh: Subscription = {
        fd: subscribe(protocol, this.groupsOf(protocol), this.routerFile),
        outputs: new Map(),
      };
      this.subscriptions.set(protocol, fresh);
      return fresh.outputs;
    } catch {
      return undefined;
    }
  }

  private groupsOf(protocol: number): number {
    const { links, addresses, routes, rules, neighbours, nftables } = GROUPS;
    if (protocol === NETLINK.netfilter) return nftables;
    return links | addresses | routes | rules | (this.routerFile === undefined ? 0 : neighbours);
  }

  private unsubscribe(protocol: number): void {
    const known = this.subscriptions.get(protocol);
    if (known !== undefined) fs.closeSync(known.fd);
    this.subscriptions.delete(protocol);
  }
}

export const HOST_LISTINGS: Listings = new Listings();

/**
 * Returns whether netlink has reported a change. Neighbour events count only for the tunnel: ARP causes them constantly
 * elsewhere.
 */
function hasChanges(fd: number): boolean {
  let tunnel: number | undefined;
  try {
    for (const { type, body } of queuedMessages(fd))
      if (!NEIGHBOUR_EVENTS.includes(type) || body.readInt32LE(4) === (tunnel ??= tunnelIndex(fd)))
        return true;
    return false;
  } catch {
    return true;
  }
}

function tunnelIndex(fd: number): number {
  return orElse(0, () => deviceIndex(fd, TUNNEL));
}
