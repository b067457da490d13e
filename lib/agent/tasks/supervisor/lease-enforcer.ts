import type { Logger } from '../../../base/primitives/index.js';
import { ENFORCE_MS } from '../../../workloads/leases/index.js';
import { killProcess } from './signals.js';
import { processesIn } from '../../common/platform/cgroup-files.js';
import type { Platform } from '../../common/platform/index.js';
import { isInForce, type HeldLease, type LeaseFiles } from './lease-files.js';

/** The polling interval without leases. It is well below a lease's length, so the first lease is seen before it expires. */
const IDLE_MS = 5000;

/**
 * Kills the tasks that use a set of copied volumes whose lease has expired. The agent, the lease guard and the task
 * supervisor each run an enforcer, and any one is enough.
 */
export class LeaseEnforcer {
  private readonly files: LeaseFiles;
  private readonly platform: Platform;
  private readonly logger: Logger;

  constructor(files: LeaseFiles, platform: Platform, logger: Logger) {
    this.files = files;
    this.platform = platform;
    this.logger = logger;
  }

  /** Enforces the leases periodically, for the life of the process. */
  watch(): void {
    const leases = this.files.readHeld();
    setTimeout(() => this.watch(), leases.length === 0 ? IDLE_MS : ENFORCE_MS).unref();
    this.enforce(leases);
  }

  enforce(leases: readonly HeldLease[]): void {
    for (const { id, users } of this.expired(leases)) {
      const pids = new Set([
        ...users.flatMap(({ cgroup }) => (cgroup === undefined ? [] : processesIn(cgroup))),
        ...this.platform.membersOf(users),
      ]);
      for (const pid of pids) killProcess(pid, 'SIGKILL');
      if (pids.size > 0)
        this.logger.warn(
          { set: id },
          'killed the users of a volume, since neither the masters nor the copies have renewed its lease',
        );
    }
  }

  /** Whether the container with this rlimit mark uses a volume whose lease has expired since the agent sent its order. */
  forbidsStart(mark: number | undefined): boolean {
    return this.expired(this.files.readHeld()).some(({ users }) => users.some((user) => user.mark === mark));
  }

  private expired(leases: readonly HeldLease[]): HeldLease[] {
    const used = leases.filter(({ users }) => users.length > 0);
    const guard = used.length === 0 ? undefined : this.files.readGuard();
    return used.filter((lease) => !isInForce(lease, guard));
  }
}
