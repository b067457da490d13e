import { haproxyUser, raiseCpuPriority, raiseSession } from '../../../base/tools/index.js';
import { processesIn, readControl } from '../../common/platform/cgroup-files.js';
import { identityOf, thisPlatform } from '../../common/platform/index.js';
import { lowerOomScore } from '../../common/platform/oom-score.js';
import { markOf } from './containers.js';
import type { Container, Isolator } from './types.js';

/** The most passes over the load balancer's processes. One may fork between being listed and being changed. */
const MOST_PASSES = 4;

/** Protects the load balancer's processes from the OOM killer, and raises their priority. Its cgroup's weight is set with its limits. */
export class BalancerIsolator implements Isolator {
  private readonly cgroupOf: (container: Container) => string | undefined;

  constructor(cgroupOf: BalancerIsolator['cgroupOf']) {
    this.cgroupOf = cgroupOf;
  }

  update(container: Container): void {
    const { isBalancer, pid } = container;
    if (isBalancer !== true || pid === null || process.platform !== 'linux') return;
    for (let pass = 0; pass < MOST_PASSES; pass++) {
      const members = [pid, ...this.members(container, pid)];
      const changes = members.flatMap((one) => [lowerOomScore(one), raiseCpuPriority(one)]);
      members.forEach(raiseSession);
      if (!changes.includes(true)) return;
    }
  }

  /**
   * Returns the load balancer's processes. HAProxy does not descend from the leader, so without a cgroup it is found by
   * the task's mark. Any process can give itself that mark, so the user must be the leader's or HAProxy's.
   */
  private members(container: Container, leader: number): number[] {
    const cgroup = this.cgroupOf(container);
    if (cgroup !== undefined) return processesIn(cgroup);
    const platform = thisPlatform();
    const identity = identityOf(platform, leader);
    if (identity === undefined) return [];
    // Passing the leader excludes older processes, such as the supervisor, which has the rlimit mark during the spawn.
    const marked = platform.membersOf([{ leader: identity, leaderIsOurs: false, mark: markOf(container) }]);
    const users = [realUser(leader), String(haproxyUser()?.uid)];
    return marked.filter((pid) => users.includes(realUser(pid)));
  }
}

function realUser(pid: number): string | undefined {
  return /^Uid:\t(\d+)/m.exec(readControl(`/proc/${pid}`, 'status') ?? '')?.[1];
}
