import { totalmem } from 'node:os';
import { MEGABYTE } from '../../../../base/primitives/index.js';
import { processesIn } from '../../../common/platform/cgroup-files.js';
import { replaceOomScore } from '../../../common/platform/oom-score.js';
import type { SpawnOrder } from '../../supervisor/port.js';
import { limitOf, requestOf } from '../demand.js';
import type { Container, Isolator } from '../types.js';
import type { CgroupsIsolator } from './isolator.js';

const FIRST_TO_GO = 1000;
/** The most passes over a container's processes. One may fork between being listed and being changed. */
const MOST_PASSES = 4;

/**
 * Makes a container that may use more memory than it requested the OOM killer's first choice. The kernel kills the
 * process with the highest sum of its size and its score, which counts in thousandths of the host's memory.
 */
export class MemoryBorrowers implements Isolator {
  private readonly cgroups: Pick<CgroupsIsolator, 'cgroup' | 'load'>;
  /** The containers whose last check found them within their request, and set their score. */
  private readonly settled: WeakSet<Container> = new WeakSet();

  constructor(cgroups: MemoryBorrowers['cgroups']) {
    this.cgroups = cgroups;
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    if (!mayBorrow(container) || this.cgroups.cgroup(container) === undefined) return order;
    return { ...order, oomScore: scoreWithinRequest(container) };
  }

  update(container: Container): void {
    this.settled.delete(container);
    if (mayBorrow(container)) this.setScore(container, scoreWithinRequest(container));
  }

  /** While a container exceeds its request, this also reaches the processes that checks and `exec` have added. */
  check(container: Container): undefined {
    if (!mayBorrow(container)) return;
    const { memoryBytes = 0 } = this.cgroups.load(container);
    if (memoryBytes > requestOf(container, 'mem') * MEGABYTE) {
      this.settled.delete(container);
      this.setScore(container, FIRST_TO_GO);
    } else if (!this.settled.has(container)) {
      this.settled.add(container);
      this.setScore(container, scoreWithinRequest(container));
    }
  }

  private setScore(container: Container, score: number): void {
    const cgroup = this.cgroups.cgroup(container);
    if (cgroup === undefined) return;
    for (let pass = 0; pass < MOST_PASSES; pass++) {
      const changes = processesIn(cgroup).map((pid) => replaceOomScore(pid, score));
      if (!changes.includes(true)) return;
    }
  }
}

/** The load balancer is exempt, since it has precedence over all tasks. */
function mayBorrow(container: Container): boolean {
  return container.isBalancer !== true && limitOf(container, 'mem') > requestOf(container, 'mem');
}

/** Kubernetes's score for a burstable pod: a process that outgrows its request between two checks still goes first. */
function scoreWithinRequest(container: Container): number {
  const share = Math.ceil((1000 * requestOf(container, 'mem') * MEGABYTE) / totalmem());
  return Math.max(1, FIRST_TO_GO - share, container.launch.oom_score_adj ?? 0);
}
