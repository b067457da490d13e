export interface ResolverSettings {
  readonly domains: readonly string[];
  readonly ttlSeconds: number;
  /**
   * The upstream DNS servers, each an IP address with an optional port. Absent: the host's resolvers. Empty: nothing is
   * forwarded.
   */
  readonly forwarders?: readonly string[] | undefined;
}

export interface AgentDnsSettings extends ResolverSettings {
  /** The subnets that may send queries, besides this host and its bridge. */
  readonly allow: readonly string[];
}

export interface AgentDnsOptions extends AgentDnsSettings {
  /** The listener's address, as `ip:port`. */
  readonly listen: string;
}
