import { smallDisksFault } from '../cluster/small-disks.js';
import { isZooKeeper, type WorkloadName } from '../workloads/names.js';
import { faketimeLibrary } from './clocks.js';
import { canLimitFiles } from './full-disk.js';
import { ON_SMALL_DISKS, type FaultKind } from './plan.js';
import { canSlowDisks } from './slow-disk.js';

/** What a run has, of which some faults need more than others. */
export interface Setting {
  readonly masters: number;
  readonly workloads: readonly WorkloadName[];
  readonly oldRelease?: string | undefined;
}

/** What is missing for this fault on a cluster of the harness's own, or null. */
export function unmetNeed(kind: FaultKind, { masters, workloads, oldRelease }: Setting): string | null {
  const unless = (met: boolean, need: string) => (met ? null : `needs ${need}`);
  const workload = (name: WorkloadName) => unless(workloads.includes(name), `the workload ${name}`);
  if (ON_SMALL_DISKS.includes(kind))
    return unless(smallDisksFault() === null, 'root and a mount namespace: put `unshare --mount` before the command');
  switch (kind) {
    case 'full-disk-leader':
    case 'full-disk-one':
      return unless(canLimitFiles(), 'prlimit (util-linux)');
    case 'slow-disk':
      return unless(canSlowDisks(), 'strace, and the right to attach it to a process');
    case 'clock-step':
    case 'clock-drift':
      return unless(faketimeLibrary() !== null, 'libfaketime');
    case 'ring':
      return unless(masters >= 5, 'five masters');
    case 'isolate-frameworks':
      return workload('tasks');
    case 'kill-executor':
      return workload('http');
    case 'kill-framework':
      return workload('framework');
    case 'packet-loss':
      return 'needs hosts or network namespaces of its own: use --against';
    case 'rolling-upgrade':
      return (
        unless(oldRelease !== undefined, '--from, the bin/tepui of the earlier release') ??
        unless(
          workloads.every((name) => name === 'registers' || name === 'tasks' || isZooKeeper(name)),
          'workloads that release 0.1.0 serves: registers, tasks, tree, session, lock or watch',
        )
      );
    default:
      return null;
  }
}
