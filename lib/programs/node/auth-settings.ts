import { hashSecret } from '../../protocol/auth/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { decodeText, readInput } from '../../base/documents/input/index.js';
import type { AuthSettings } from '../../cluster/master/index.js';
import type { MasterConfig } from './config/master-config.js';
import { loadAuthModules } from './modules.js';

const MAX_CREDENTIALS_BYTES = 16 << 20;

/** Returns on which listeners a certificate without an identity is an agent's. Only the gRPC listener trusts `tls.agentCa`. */
export function unnamedAgentsOf({ tls }: Pick<MasterConfig, 'tls'>): AuthSettings['unnamedAgents'] {
  if (tls?.agentCa !== undefined) return 'grpc';
  return tls?.allowUnnamed === true ? 'all' : undefined;
}

/** Reads the files that `auth` names. Throws CONFIG. */
export function authSettingsOf({ auth, modules, tls }: MasterConfig): AuthSettings {
  if (auth === undefined) return { mode: 'off' };
  return {
    ...auth,
    ...loadAuthModules(modules),
    ownsCa: tls?.managed === true && tls.agentCa === undefined,
    unnamedAgents: unnamedAgentsOf({ tls }),
    passwords: auth.credentialsFile === undefined ? undefined : readPasswords(auth.credentialsFile),
  };
}

export function authWarnings({ auth, tls }: MasterConfig, exposed: boolean): string[] {
  if (auth === undefined || tls !== undefined) return [];
  const warnings = exposed ? ['`auth` is set without `tls`, so tokens cross the network in the clear'] : [];
  if (auth.mode === 'enforce' && !auth.anonymous.includes('agent')) {
    warnings.push(
      'agents authenticate with certificates, so none can connect; set `tls`, or add `agent` to `auth.anonymous`',
    );
  }
  return warnings;
}

/** Errors quote nothing of the file, which holds secrets. */
function readPasswords(file: string): Map<string, Buffer> {
  const wrong = (why: string): TepuiError =>
    new TepuiError('CONFIG', `auth.credentialsFile: ${file}: ${why}`);
  let text: string;
  try {
    // One line in another encoding must not stop a master from starting.
    const bytes = readInput(file, MAX_CREDENTIALS_BYTES);
    text = decodeText('it', bytes, { code: 'CONFIG', noun: 'credential' }, MAX_CREDENTIALS_BYTES).text.trim();
  } catch (error) {
    if (error instanceof TepuiError) throw wrong(error.message);
    throw wrong(`cannot be read: ${(error as NodeJS.ErrnoException).code}`);
  }
  const pairs = text.startsWith('{') ? jsonPairs(text) : linePairs(text);
  if (pairs === null) throw wrong('must be JSON like {"credentials": [{"principal": "…", "secret": "…"}]}');
  const passwords = new Map<string, Buffer>();
  for (const [i, [principal, secret, ...rest]] of pairs.entries()) {
    if (typeof principal !== 'string' || typeof secret !== 'string' || secret === '' || rest.length > 0) {
      throw wrong(`credential ${i + 1} must be a principal and a secret`);
    }
    if (!/^[^:]+$/.test(principal))
      throw wrong(`the principal of credential ${i + 1} is empty or has a colon`);
    if (passwords.has(principal)) throw wrong(`credential ${i + 1} repeats a principal`);
    passwords.set(principal, hashSecret(secret));
  }
  return passwords;
}

function jsonPairs(text: string): unknown[][] | null {
  try {
    const { credentials } = JSON.parse(text) as { credentials: { principal?: unknown; secret?: unknown }[] };
    return credentials.map(({ principal, secret }) => [principal, secret]);
  } catch {
    return null;
  }
}

function linePairs(text: string): string[][] {
  const lines = text.split(/[\r\n]+/).map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#')).map((line) => line.split(/\s+/));
}
