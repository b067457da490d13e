/** What `tepui lb` prints while it runs. */
import { DAY_MS } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { labelWarnings, type BalancerPlan } from '../../../platform/discovery/balancer/index.js';
import { swapFileSync } from '../../../base/tools/index.js';
import { authService, type api } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { printable } from '../table.js';
import type { LbFlags } from './settings.js';

const EXPIRY_NOTICE_MS = 14 * DAY_MS;

export async function warnOfExpiry(operator: Operator, warn: (text: string) => void): Promise<void> {
  const expiresMs =
    (await operator.invoke(authService.methods.whoAmI, {}).catch(() => null))?.expires_ms ?? 0;
  if (expiresMs > 0 && expiresMs - Date.now() < EXPIRY_NOTICE_MS)
    warn(`its credentials expire at ${new Date(expiresMs).toISOString()}, and its routes then stop changing`);
}

/** Prints each warning about `HAPROXY_` labels once. */
export function labelReporter({
  io,
}: Context<LbFlags>): (services: readonly api.DiscoveredService[]) => void {
  let before = new Set<string>();
  return (services) => {
    const warnings = labelWarnings(services);
    for (const text of warnings) if (!before.has(text)) io.err(`tepui: warning: ${printable(text)}\n`);
    before = warnings;
  };
}

/** Prints the backends whose servers changed, and each conflict once. */
export function reporter(
  context: Context<LbFlags>,
  warn: (text: string) => void,
): (plan: BalancerPlan) => void {
  let before: BalancerPlan | null = null;
  return (plan) => {
    const known = new Map(before?.backends.map(({ name, servers }) => [name, servers.join()]));
    const lines = plan.backends
      .filter(({ name, servers }) => known.get(name) !== servers.join())
      .map(({ name, servers }) => `${name}: ${servers.length} ready\n`);
    const secure = plan.https === undefined ? '' : `, and for HTTPS on port ${plan.https.port}`;
    const { listen, onDemand, statusFile } = context.flags;
    const where = onDemand === true ? 'the ports that routes need' : listen + secure;
    if (before === null) lines.unshift(`HAProxy listens on ${where}. Ctrl-C stops it.\n`);
    if (statusFile !== undefined) swapFileSync(statusFile, JSON.stringify(plan.outcomes));
    const reported = new Set(before?.conflicts);
    for (const conflict of plan.conflicts) if (!reported.has(conflict)) warn(conflict);
    context.io.out(context.flags.json === true ? `${JSON.stringify(plan)}\n` : lines.join(''));
    before = plan;
  };
}
