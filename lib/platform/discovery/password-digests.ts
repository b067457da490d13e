// Turns the secrets that `lb.basicAuth` names into digests for the load balancers, and warns of unusable secrets.
import { createHmac, randomBytes } from 'node:crypto';
import { nextSlice } from '../../base/offload/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { parseCredentials } from '../../workloads/spec/ingress/index.js';
import type { api } from '../../protocol/wire/index.js';
import { portRoutes } from './balancer/routes.js';

export function passwordDigests(value: string): api.PasswordDigests {
  const parsed = parseCredentials(value);
  if (parsed.credentials.length === 0) throw new TepuiError('INVALID_ARGUMENT', parsed.fault!);
  // Hex digits are valid base64 too, and need no quoting.
  const salt = randomBytes(16).toString('hex');
  const digests = parsed.credentials.map((line) =>
    createHmac('sha256', Buffer.from(salt, 'base64')).update(line).digest('hex').toUpperCase(),
  );
  return { salt, digests };
}

/** Returns a warning for each secret that closes a route or locks users out. A missing secret is reported elsewhere. */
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
        const parsed = value === null ? undefined : parseCredentials(value.toString());
        if (parsed?.fault !== undefined) {
          const harm =
            parsed.credentials.length > 0
              ? 'some users of this basicAuth get 401'
              : 'routes with this basicAuth answer 503';
          const message = `${harm} until the secret ${secret} is set again: ${parsed.fault}`;
          warnings.push({ kind: 'service', name, key: `ports.${i}.lb`, message });
        }
        await nextSlice();
      }
  return warnings;
}
