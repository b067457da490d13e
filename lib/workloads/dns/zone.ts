/** One process behind a name. Address records come from `host`; an SRV record also needs `port`. */
export interface DnsEndpoint {
  /** An IP address or a host name. */
  readonly host: string;
  readonly port?: number | undefined;
}

/**
 * Returns the endpoints of a lower-case name below the domain, or null if there is no such name. An empty list means
 * that the name exists, but has no ready endpoint or only has names below it.
 */
export type DnsLookup = (
  name: string,
) => readonly DnsEndpoint[] | null | Promise<readonly DnsEndpoint[] | null>;
