import { isIPv4 } from 'node:net';
import { TepuiError } from '../../base/primitives/index.js';
import { parseAddress } from '../../protocol/net/index.js';

export interface TokenOptions {
  /**
   * A token that the cluster issued, or a JWT. If it is a function, the SDK calls it for each call and stream, so that
   * it can return a renewed token.
   */
  readonly token?: string | (() => string) | undefined;
  /** Set to true to send the token without TLS even to addresses other than loopback. Default: false. */
  readonly allowPlaintextToken?: boolean | undefined;
}

/**
 * Returns the value of the gRPC header `authorization`. Throws INVALID_ARGUMENT for a malformed token. The message
 * quotes no part of the token.
 */
export function bearerOf(token: string | (() => string)): string {
  const text = (typeof token === 'string' ? token : token()).trim();
  if (/^[\w.~+/-]+=*$/.test(text)) return `Bearer ${text}`;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    'the token is empty or contains invalid characters; check that it was copied whole and without quotes',
  );
}

/** Returns the error that forbids sending the token to this address without TLS, or null if that is allowed. */
export function plaintextRefusal(
  { token, allowPlaintextToken }: TokenOptions,
  address: string,
): TepuiError | null {
  if (token === undefined || allowPlaintextToken === true) return null;
  const { host } = parseAddress(address);
  if (host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'))) return null;
  const reason = 'the token would be sent without TLS';
  return new TepuiError(
    'TLS',
    `${reason} to ${address}; give the cluster's CA certificate, or set allowPlaintextToken (TEPUI_ALLOW_PLAINTEXT_TOKEN=1 for commands)`,
    { fields: { reason } },
  );
}
