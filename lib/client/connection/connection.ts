import { TepuiError } from '../../base/primitives/index.js';
import { bearerOf, plaintextRefusal, type TokenOptions } from './credentials.js';
import type { Dial } from './master-connection.js';
import { dialGrpc } from './grpc.js';
import { SYSTEM, type SystemPorts } from '../../base/tools/system/index.js';

/**
 * The certificates for TLS, as PEM texts rather than file names. The SDK reads the properties for each new connection, so
 * getters can return renewed texts, as those of `connectionFromEnv` do.
 */
export interface TlsOptions {
  /** The certificate of the CA that signed the masters' certificates. */
  readonly ca: string;
  /** The client's certificate, for mutual TLS. It needs `key` too. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
}

/** How a `Framework`, `Tree` or `Operator` reaches the masters. */
export interface ConnectionOptions extends TokenOptions {
  /**
   * The gRPC addresses of some or all masters, each as `host:port`. Any master serves every call. Give several
   * addresses, so that the client survives the loss of a host.
   */
  readonly addresses: readonly string[];
  /** Default: connections are not encrypted. */
  readonly tls?: TlsOptions;
}

/** The client's access to the network, the clock, timers and randomness. Tests pass their own implementations. */
export interface ClientPorts {
  readonly dial: Dial;
  readonly world: SystemPorts;
}

/**
 * Returns the real gRPC dialler, clock and timers. Throws INVALID_ARGUMENT for a malformed token, and TLS for a
 * certificate that is no PEM text, or if the token would cross the network unencrypted.
 */
export function systemPorts(options: ConnectionOptions): ClientPorts {
  const { addresses, tls, token } = options;
  for (const name of ['ca', 'cert', 'key'] as const) {
    if (tls?.[name] && !tls[name].includes('-----BEGIN '))
      throw new TepuiError(
        'TLS',
        `tls.${name} must be the text of a PEM file; to give a file, read it first`,
      );
  }
  if (token !== undefined) {
    bearerOf(token);
    checkAddresses(addresses);
    const refusal =
      tls === undefined && addresses.map((one) => plaintextRefusal(options, one)).find((one) => one !== null);
    if (refusal) throw refusal;
  }
  return { dial: dialGrpc(tls ?? null, options), world: SYSTEM };
}

/**
 * Throws INVALID_ARGUMENT unless there is at least one address and each has the form `host:port`, with an IPv6 host in
 * brackets.
 */
export function checkAddresses(addresses: readonly string[]): void {
  if (!Array.isArray(addresses))
    throw new TepuiError('INVALID_ARGUMENT', "`addresses` must be a list, such as ['m1:5060', 'm2:5060']");
  if (addresses.length === 0) throw new TepuiError('INVALID_ARGUMENT', 'no address of a master given');
  for (const address of addresses as readonly string[]) {
    const port = Number(/^(?:\[[0-9a-fA-F:.]+\]|[^:,\s]+):(\d{1,5})$/.exec(address)?.[1] ?? Number.NaN);
    if (port >= 1 && port <= 65_535) continue;
    const comma = address.includes(',') ? ': it contains a comma, so pass each address on its own' : '';
    throw new TepuiError('INVALID_ARGUMENT', `"${address}" is not an address of the form host:port${comma}`);
  }
}
