// Warns of certificates that load balancers refuse, or will soon refuse, since they report that only in their own logs.
import { X509Certificate } from 'node:crypto';
import { nextSlice } from '../../base/offload/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { certificateFault, normalizedPem } from './balancer/pem.js';
import { portRoutes } from './balancer/routes.js';

/** A certificate gets a warning this long before it expires, or in the last tenth of its life if that is shorter. */
const NOTICE_MS = 14 * 86_400_000;

/** Returns a warning for each unusable or expiring certificate. A missing secret is reported elsewhere. */
export async function certificateWarnings(
  services: readonly api.DiscoveredService[],
  readSecret: (name: string) => Promise<Buffer>,
  nowMs: number,
): Promise<api.SpecWarning[]> {
  const warnings: api.SpecWarning[] = [];
  for (const { name, ports } of services)
    for (const [i, port] of ports.entries()) {
      const routes = portRoutes(port);
      const [lb] = routes;
      if (!lb?.tls?.version) continue;
      const { secret } = lb.tls;
      const value = await readSecret(secret).catch(() => null);
      const fault =
        value && faultOf(value.toString(), [...new Set(routes.flatMap(({ hosts }) => hosts))], nowMs);
      const message = `the secret ${secret} needs to be set again: ${fault}`;
      if (fault !== null) warnings.push({ kind: 'service', name, key: `ports.${i}.lb.certificate`, message });
      await nextSlice();
    }
  return warnings;
}

function faultOf(value: string, hosts: readonly string[], nowMs: number): string | null {
  try {
    const leaf = new X509Certificate(normalizedPem(value));
    const [from, to] = [new Date(leaf.validFrom).getTime(), new Date(leaf.validTo).getTime()];
    const isDue = to - nowMs < Math.min(NOTICE_MS, (to - from) / 10);
    const fault = hosts.map((host) => certificateFault(leaf, host, nowMs)).find((one) => one !== null);
    return fault ?? (isDue ? `its certificate expires at ${new Date(to).toISOString()}` : null);
  } catch (error) {
    if (error instanceof TepuiError) return error.message;
    throw error;
  }
}
