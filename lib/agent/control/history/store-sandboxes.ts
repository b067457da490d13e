import { HISTORY_ROLE } from '../../../protocol/auth/index.js';
import type { Containers } from '../../tasks/isolation/containers.js';

/**
 * Whether this is a history store's sandbox. A caller who may read all sandboxes names no task, and must not reach the
 * store's files through the sandbox's volume links.
 */
export function isStoreSandbox(containers: Containers, sandbox: string): boolean {
  return containers.all().some((one) => one.role === HISTORY_ROLE && one.sandbox === sandbox);
}
