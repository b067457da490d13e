import { MEGABYTE, type Clock } from '../../../base/primitives/index.js';
import { familyOf, processUsage, type ProcessUsage } from '../../common/platform/process-usage.js';
import { limitOf, requestOf } from './demand.js';
import type { Container, Isolator, ContainerLoad, ContainerUsage } from './types.js';

/** A scan of the host's processes is reused for this long, so that one scan serves all containers in a request. */
const FRESH_MS = 200;

/** Reports each container's requests and limits. For one without cgroups, it also sums the usage of its processes. */
export class UsageIsolator implements Isolator {
  private readonly clock: Clock;
  private readonly hasCgroups: (container: Container) => boolean;
  private processes: readonly ProcessUsage[] = [];
  private lookedMs = -Infinity;

  constructor(clock: Clock, hasCgroups: (container: Container) => boolean) {
    this.clock = clock;
    this.hasCgroups = hasCgroups;
  }

  usage(container: Container): ContainerUsage {
    const [cpus, mem] = [limitOf(container, 'cpus'), limitOf(container, 'mem')];
    return {
      cpus_soft_limit: requestOf(container, 'cpus'),
      mem_soft_limit_bytes: String(Math.round(requestOf(container, 'mem') * MEGABYTE)),
      ...(cpus < Infinity ? { cpus_limit: cpus } : {}),
      ...(mem * MEGABYTE < Number.MAX_SAFE_INTEGER
        ? { mem_limit_bytes: String(Math.round(mem * MEGABYTE)) }
        : {}),
      ...(container.pid === null || this.hasCgroups(container) ? {} : this.measure(container.pid)),
    };
  }

  load(container: Container): ContainerLoad {
    if (container.pid === null || this.hasCgroups(container)) return {};
    const usage = this.measure(container.pid);
    return {
      cpuSeconds: usage.cpus_user_time_secs! + usage.cpus_system_time_secs!,
      memoryBytes: Number(usage.mem_rss_bytes),
    };
  }

  private measure(leader: number): ContainerUsage {
    if (this.clock.monotonicMs() - this.lookedMs > FRESH_MS) {
      this.processes = processUsage();
      this.lookedMs = this.clock.monotonicMs();
    }
    const family = familyOf(this.processes, leader);
    const sum = (field: keyof ProcessUsage): number =>
      [...family].reduce((total, one) => total + one[field], 0);
    return {
      cpus_user_time_secs: sum('userSeconds'),
      cpus_system_time_secs: sum('systemSeconds'),
      mem_rss_bytes: String(sum('rssBytes')),
      // Report the resident memory here too, as the Singularity framework reads only this field. The page cache is unknown.
      mem_total_bytes: String(sum('rssBytes')),
      processes: family.size,
      threads: sum('threads'),
    };
  }
}
