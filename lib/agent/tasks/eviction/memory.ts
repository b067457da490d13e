import fs from 'node:fs';
import { totalmem } from 'node:os';
import { MEGABYTE } from '../../../base/primitives/index.js';
import { defaultMinFreeMemMb, type HostMemory } from '../../../cluster/metrics/index.js';
import { memoryLimitOf } from '../isolation/cgroups/controls.js';
import { directoryIn, hierarchiesIn, lineage } from '../isolation/cgroups/hierarchies.js';
import { requestOf } from '../isolation/demand.js';
import type { Container } from '../isolation/types.js';
import { readControl, readCounters } from '../../common/platform/cgroup-files.js';
import { anonymousBytes, familyOf, processUsage } from '../../common/platform/process-usage.js';
import type { TaskConsumption } from './history.js';
import type { EvictionSettings } from './settings.js';
import type { Gauge } from './watch.js';

export interface MemoryUser {
  readonly container: Container;
  readonly stateful: boolean;
}

/**
 * Returns a reader for the host's memory, and one for each cgroup that limits the agent together with its tasks, as
 * when the agent runs in a container.
 */
export function memoryReaders(): (() => HostMemory)[] {
  return [hostMemory, ...limitingCgroups().map((cgroup) => () => cgroupMemory(cgroup))];
}

export function memoryGauges(
  settings: EvictionSettings,
  users: () => readonly MemoryUser[],
): Gauge<Container>[] {
  return memoryReaders().map((read) => ({
    resource: 'memory',
    fastestPerSecond: 4096 * MEGABYTE,
    level() {
      const { totalBytes, availableBytes } = read();
      const thresholdMb = settings.minFreeMemMb ?? defaultMinFreeMemMb(totalBytes / MEGABYTE);
      return Promise.resolve({ free: availableBytes, threshold: thresholdMb * MEGABYTE });
    },
    holdings: () => Promise.resolve(measure(users())),
  }));
}

/**
 * Measures each container's anonymous memory. With mapped files and shared memory, a database's buffers would count
 * once per process.
 */
function measure(users: readonly MemoryUser[]): Map<string, TaskConsumption<Container>> {
  const holdings = new Map<string, TaskConsumption<Container>>();
  const processes = users.length === 0 ? [] : processUsage();
  for (const { container, stateful } of users) {
    if (container.pid === null) continue;
    holdings.set(`${container.id}/${container.pid}`, {
      task: container,
      used: [...familyOf(processes, container.pid)].reduce((sum, { pid }) => sum + anonymousBytes(pid), 0),
      reserved: requestOf(container, 'mem') * MEGABYTE,
      startsEmpty: true,
      stateful,
    });
  }
  return holdings;
}

function hostMemory(): HostMemory {
  const kilobytes = /^MemAvailable:\s+(\d+)/m.exec(fs.readFileSync('/proc/meminfo', 'latin1'))?.[1];
  if (kilobytes === undefined) throw new Error('/proc/meminfo has no MemAvailable');
  return { totalBytes: totalmem(), availableBytes: 1024 * Number(kilobytes) };
}

function limitingCgroups(): string[] {
  const hierarchy = hierarchiesIn(fs.readFileSync('/proc/self/mountinfo', 'utf8')).find(({ controllers }) =>
    controllers.includes('memory'),
  );
  const own = hierarchy && directoryIn(hierarchy, fs.readFileSync('/proc/self/cgroup', 'utf8'));
  if (hierarchy === undefined || own === undefined) return [];
  return lineage(hierarchy, own).filter((cgroup) => memoryLimitOf(cgroup) < totalmem());
}

function cgroupMemory(cgroup: string): HostMemory {
  const totalBytes = Math.min(memoryLimitOf(cgroup), totalmem());
  const used = readControl(cgroup, 'memory.current') ?? readControl(cgroup, 'memory.usage_in_bytes') ?? 0;
  const counters = readCounters(cgroup, 'memory.stat');
  const cache = ['active_file', 'inactive_file', 'slab_reclaimable'].reduce(
    (sum, name) => sum + (counters[`total_${name}`] ?? counters[name] ?? 0),
    0,
  );
  return { totalBytes, availableBytes: Math.max(0, totalBytes - Number(used) + cache) };
}
