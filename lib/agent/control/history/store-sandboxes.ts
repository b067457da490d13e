import { HISTORY_ROLE } from '../../../protocol/auth/index.js';
import type { Containers } from '../../tasks/isolation/containers.js';

/**
 * Returns whether the sandbox is that of a history store. Its volume links are not followed, or a caller who may read all
 * sandboxes could read the store's files.
 */
export function isStoreSandbox(containers: Containers, sandbox: string): boolean {
  return containers.all().some((one) => one.role === HISTORY_ROLE && one.sandbox === sandbox);
}
