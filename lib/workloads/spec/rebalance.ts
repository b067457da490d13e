/** Decides which services may have their instances moved to spread them over agents. */
import { MARATHON_ANNOTATION } from './marathon/environment.js';
import type { ServiceSpec } from './service.js';
import { hasReplicas } from './unreachable.js';
import { containersOf } from './views.js';
import { stopsBeforeSuccessor } from './sole-users.js';

/** Returns why the service cannot be rebalanced, or null if it can. */
export function rebalanceObstacle(spec: ServiceSpec): string | null {
  if (!hasReplicas(spec))
    return 'instances that are stateful, are per-agent or have volumes stay on their agents';
  if (stopsBeforeSuccessor(spec))
    return 'its only instance has a network share, a device or `update.stopFirst`, and would have to stop first';
  if (spec.networkOf !== undefined) return `its instances stay with an instance of ${spec.networkOf}`;
  if (spec.packing === 'binpack')
    return '`packing: binpack` keeps its instances together; remove that key first';
  return null;
}

/**
 * Returns whether to rebalance the service. If the key `rebalance` is absent, the answer is yes unless something
 * suggests that an instance belongs on its agent or must not run twice.
 */
export function wantsRebalancing(spec: ServiceSpec): boolean {
  if (rebalanceObstacle(spec) !== null) return false;
  if (spec.rebalance !== undefined) return spec.rebalance;
  const writesToHost = containersOf(spec).some(({ mounts }) =>
    mounts.some(({ source, readOnly }) => source.startsWith('/') && !readOnly),
  );
  return (
    !writesToHost &&
    spec.networkUsers === undefined &&
    spec.affinity.length === 0 &&
    spec.unreachable.replaceAfter !== 'never' &&
    spec.annotations[MARATHON_ANNOTATION] === undefined
  );
}
