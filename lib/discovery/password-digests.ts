// The value of a secret that `lb.basicAuth` names. No message here quotes any of it.
import { createHmac, randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TepuiError } from '../base/index.js';
import type { api } from '../wire/index.js';
import { portRoutes } from './balancer/routes.js';

const MOST_LINES = 1000;
const LONGEST_LINE = 1024;
/** As htpasswd and crypt(3) write them. Taken for a password, a hash would let in whoever has seen it. */
const HASH = /^[^:]+:(?:\$\$?(?:apr1|[1567]|2[abxy]?|g?y|argon2\w*)\$|\{S?SHA\})/;

function refuse(why: string): never {
  throw new TepuiError('INVALID_ARGUMENT', why);
}

/** Each as `user:password`. */
function parseCredentials(value: string): string[] {
  const lines = value
    .replace(/^\uFEFF/, '')
    .replace(/\r?\n$/, '')
    .split(/\r?\n/, MOST_LINES + 1);
  if (lines.length > MOST_LINES) refuse(`it has more than ${MOST_LINES} lines`);
  const credentials = lines.flatMap((line, i) => {
    if (line.trim() === '' || line.startsWith('#')) return [];
    if (line.length > LONGEST_LINE) refuse(`line ${i + 1} has more than ${LONGEST_LINE} characters`);
    if (!/^[^:\p{Cc}]+:\P{Cc}+$/u.test(line)) refuse(`line ${i + 1} is not user:password`);
    if (HASH.test(line)) refuse(`line ${i + 1} has a password hash; write the password itself`);
    return line;
  });
  return credentials.length > 0 ? credentials : refuse('it has no line of user:password');
}

export function passwordDigests(value: string): api.PasswordDigests {
  // Hex digits are valid base64 too, and need no quoting.
  const salt = randomBytes(16).toString('hex');
  const digests = parseCredentials(value).map((line) =>
    createHmac('sha256', Buffer.from(salt, 'base64')).update(line).digest('hex').toUpperCase(),
  );
  return { salt, digests };
}

/** Why load balancers close a service's routes. A secret that is missing has a warning of its own. */
export async function passwordWarnings(
  services: readonly api.DiscoveredService[],
  readSecret: (name: string) => Promise<Buffer>,
): Promise<api.SpecWarning[]> {
  const warnings: api.SpecWarning[] = [];
  for (const { name, ports } of services)
    for (const [i, port] of ports.entries())
      for (const secret of new Set(
        portRoutes(port).flatMap(({ rules }) => rules?.basic_auth?.secret ?? []),
      )) {
        const value = await readSecret(secret).catch(() => null);
        try {
          if (value !== null) parseCredentials(value.toString());
        } catch (error) {
          const message = `routes with this basicAuth answer 503 until the secret ${secret} is set again: ${(error as Error).message}`;
          warnings.push({ kind: 'service', name, key: `ports.${i}.lb`, message });
        }
        await nextTurn();
      }
  return warnings;
}
