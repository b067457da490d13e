import { readCredential } from '../../base/documents/input/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { checkAddresses, type ConnectionOptions, type TlsOptions } from './connection.js';
import { followTlsFiles } from './tls-files.js';

/** The masters of the cluster that `tepui dev` starts. */
export const DEV_MASTERS = '127.0.0.1:5060,127.0.0.1:5160,127.0.0.1:5260';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the connection options that the variables of the `tepui` command give. It does not read the command's saved
 * contexts. An empty variable counts as unset. Throws INVALID_ARGUMENT for a malformed value or an unreadable file.
 *
 * - `TEPUI_MASTERS`: the masters' gRPC addresses, separated by commas. Default: those of `tepui dev`.
 * - `TEPUI_TOKEN`: a token, or `@FILE`. The file is read for each call, so that a renewed token is found.
 * - `TEPUI_TLS_CA`: the file of the CA's certificate. It turns TLS on, and no other CA is trusted.
 * - `TEPUI_TLS_CERT` and `TEPUI_TLS_KEY`: the files of a client certificate. All three are read for each new connection.
 * - `TEPUI_ALLOW_PLAINTEXT_TOKEN`: `1` sends the token without TLS even to addresses other than loopback.
 */
export function connectionFromEnv(env: Environment = process.env): ConnectionOptions {
  const addresses = (env['TEPUI_MASTERS'] || DEV_MASTERS).split(',').map((address) => address.trim());
  naming('TEPUI_MASTERS', () => checkAddresses(addresses));
  const tls = tlsOf(env);
  const token = tokenOf(env['TEPUI_TOKEN'] ?? '');
  return {
    addresses,
    ...(tls !== null && { tls }),
    ...(token !== '' && { token }),
    ...(allowsPlaintextToken(env) && { allowPlaintextToken: true }),
  };
}

export function allowsPlaintextToken(env: Environment): boolean {
  return /^(1|true|yes)$/i.test(env['TEPUI_ALLOW_PLAINTEXT_TOKEN'] ?? '');
}

function tokenOf(given: string): string | (() => string) {
  if (!given.startsWith('@')) return given;
  const read = (): string => naming('TEPUI_TOKEN', () => readCredential(given.slice(1)));
  read();
  return read;
}

function tlsOf(env: Environment): TlsOptions | null {
  const [ca, cert, key] = ['TEPUI_TLS_CA', 'TEPUI_TLS_CERT', 'TEPUI_TLS_KEY'].map((name) =>
    env[name] ? naming(name, () => readCredential(env[name]!)) : undefined,
  );
  const files = { ca: env['TEPUI_TLS_CA'], cert: env['TEPUI_TLS_CERT'], key: env['TEPUI_TLS_KEY'] };
  if (cert === undefined && key === undefined) return ca === undefined ? null : followTlsFiles(files, { ca });
  if (ca !== undefined && cert !== undefined && key !== undefined)
    return followTlsFiles(files, { ca, cert, key });
  throw new TepuiError(
    'INVALID_ARGUMENT',
    'a client certificate needs all of TEPUI_TLS_CERT, TEPUI_TLS_KEY and TEPUI_TLS_CA',
  );
}

function naming<T>(variable: string, use: () => T): T {
  try {
    return use();
  } catch (cause) {
    throw new TepuiError('INVALID_ARGUMENT', `${variable}: ${(cause as Error).message}`, { cause });
  }
}
