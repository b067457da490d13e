// The types of what `ip` and `bridge` report about a network namespace.

/** The WireGuard device that all agents of a host share. It carries the host's address, as the physical link does. */
export const WIREGUARD_DEVICE = 'tepui-wg';

export interface NetworkLink {
  readonly ifname: string;
  readonly mtu: number;
  readonly flags: readonly string[];
  readonly ifalias?: string;
  readonly linkinfo?: { readonly info_kind?: string };
  readonly addr_info: readonly { readonly local?: string; readonly prefixlen?: number }[];
}

export interface KernelRoute {
  /** The destination: `default`, an address or a subnet. */
  readonly dst: string;
  readonly type?: string;
  readonly gateway?: string;
  readonly dev?: string;
  readonly prefsrc?: string;
  readonly metric?: number;
  readonly table?: string;
}

export interface NetworkNamespace {
  readonly links: readonly NetworkLink[];
  readonly routes: readonly KernelRoute[];
}

export interface RouterNamespace extends NetworkNamespace {
  /** The neighbour entries of the VXLAN tunnel. */
  readonly neighbours: readonly { readonly dst: string; readonly lladdr?: string }[];
  readonly forwarding: readonly { readonly mac: string; readonly dst?: string }[];
}

export function findLinkWithAddress({ links }: NetworkNamespace, address: string): NetworkLink | undefined {
  return links.find(
    (link) => link.ifname !== WIREGUARD_DEVICE && link.addr_info.some(({ local }) => local === address),
  );
}
