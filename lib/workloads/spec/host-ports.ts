import type { JobSpec } from './job.js';
import type { ServiceSpec } from './service.js';

/**
 * Returns whether an admin could give this spec a `hostPort` that no agent offers: it is a service in the cluster
 * network with such a key. A stateful service does not qualify, since its instances must reserve their ports.
 */
export function mayUseUnofferedHostPort(spec: ServiceSpec | JobSpec): boolean {
  return (
    spec.kind === 'service' &&
    !spec.stateful &&
    spec.network === 'cluster' &&
    spec.ports.some(({ hostPort }) => hostPort !== undefined)
  );
}
