import { TepuiError } from '../../base/primitives/index.js';
import type { Service } from './services.js';

type Instance = Service['instances'][number];

/**
 * Returns the best instance of a service to connect to: a ready instance, or else one that is running. Ties go to the
 * instance whose task is `preferredTaskId`, and then to an instance of the current version. Throws UNKNOWN_TASK if no
 * instance is running.
 */
export function pickInstance({ name, instances, state }: Service, preferredTaskId?: string): Instance {
  const rank = (one: Instance): number =>
    (one.state === 'unknown' ? 0 : 8) +
    (one.ready ? 4 : 0) +
    (one.taskIds[0] === preferredTaskId ? 2 : 0) +
    (one.current ? 1 : 0);
  const [best] = instances
    .filter((one) => ['running', 'draining', 'unknown'].includes(one.state))
    .toSorted((a, b) => rank(b) - rank(a));
  if (best !== undefined) return best;
  throw new TepuiError('UNKNOWN_TASK', `service ${name} has no running instance: it is ${state}`);
}
