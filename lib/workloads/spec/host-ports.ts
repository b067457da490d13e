import type { JobSpec } from './job.js';
import type { ServiceSpec } from './service.js';

/**
 * Returns whether a spec has a `hostPort` for which an admin may choose a port that no agent offers. A stateful service
 * does not qualify, since its instances must reserve their ports.
 */
export function mayUseUnofferedHostPort(spec: ServiceSpec | JobSpec): boolean {
  return (
    spec.kind === 'service' &&
    !spec.stateful &&
    spec.network === 'cluster' &&
    spec.ports.some(({ hostPort }) => hostPort !== undefined)
  );
}
