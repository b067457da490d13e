import { smallDisksFault } from '../cluster/small-disks.js';
import { canLimitFiles } from './full-disk.js';
import { ON_SMALL_DISKS, type FaultKind } from './plan.js';

/** What is missing for this fault on a cluster of the harness's own, or null. */
export function unmetNeed(kind: FaultKind): string | null {
  if (ON_SMALL_DISKS.includes(kind) && smallDisksFault() !== null)
    return 'needs root and a mount namespace: start the command with `unshare --mount`';
  if (kind.startsWith('full-disk-') && !canLimitFiles()) return 'needs prlimit (util-linux)';
  return null;
}
