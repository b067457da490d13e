export interface AgentNetworkSettings {
  readonly enabled: boolean;
  /** The host's address for the cluster network. The default is the address that the masters know the agent by. */
  readonly address?: string | undefined;
  /** The instances' MTU. The default is the most that the link with `address` can carry. */
  readonly mtu?: number | undefined;
  /** Whether the agent may open the host's firewall for its containers, in the cluster network and on the bridge. */
  readonly openFirewall?: boolean | undefined;
  /** Whether the agent may run wireguard-go if the kernel has no WireGuard. */
  readonly wireguardGo?: boolean | undefined;
}

export const AGENT_NETWORK_SETTINGS: AgentNetworkSettings = { enabled: true };
