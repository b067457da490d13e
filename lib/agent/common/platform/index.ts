import { genericPlatform } from './generic.js';
import { linuxPlatform } from './linux.js';
import type { Platform } from './types.js';

export {
  identityOf,
  isAlive,
  type Kinship,
  type Platform,
  type ProcessIdentity,
  type TaskMark,
} from './types.js';

/** Returns the `Platform` for this operating system. */
export function thisPlatform(): Platform {
  return process.platform === 'linux' ? linuxPlatform() : genericPlatform();
}
