import type { TlsFiles } from '../protocol/net/index.js';
import { grpcConnector } from './control/grpc/connector.js';
import type { MasterConnector } from './common/link.js';
import type { AgentOptions } from './options.js';

/** An agent's options with an optional `connector`. The default connector uses gRPC. */
export interface AgentSetup extends Omit<AgentOptions, 'connector'> {
  readonly connector?: MasterConnector;
  /** The agent's certificate and key, and the masters' CA. Null or absent: no TLS. */
  readonly tls?: TlsFiles | null;
}

export function withConnector<S extends Omit<AgentSetup, 'onFatal'>>(
  setup: S,
): S & { readonly connector: MasterConnector } {
  return { ...setup, connector: setup.connector ?? grpcConnector(setup.tls ?? null) };
}
