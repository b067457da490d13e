import { readControl, readCounters, type Cgroup } from '../../../common/platform/cgroup-files.js';
import type { ContainerLoad, ContainerUsage } from '../types.js';
import { lineage, type CgroupParent } from './hierarchies.js';

/** The cgroup limits of one container. Infinity means no limit. */
export interface Limits {
  /** The container's weight when the CPUs are busy; 1024 for one CPU. */
  readonly cpuShares: number;
  readonly maxCpus: number;
  /** The memory request. The kernel reclaims first from containers that use more than this. */
  readonly requestBytes: number;
  readonly maxBytes: number;
  readonly maxPids: number;
}

const PERIOD_US = 100_000;
const MIN_QUOTA_US = 1000;
/** The clock ticks per second, in which `cpuacct.stat` counts. */
const TICKS_PER_SECOND = 100;

/** Returns the control files and values for the limits, without the files that this kernel lacks. */
export function settingsOf(parent: CgroupParent, limits: Limits): Cgroup['settings'] {
  const all = parent.version === 1 ? settingsV1(parent, limits) : settingsV2(limits);
  return Object.entries(all).filter(([file]) => parent.files.has(file));
}

function settingsV1(parent: CgroupParent, limits: Limits): Record<string, string> {
  const { cpuShares, maxCpus, requestBytes, maxBytes, maxPids } = limits;
  // The kernel refuses a quota above an ancestor's. Set none in that case, since the ancestor's quota applies anyway.
  const exceeds = parent.controllers.includes('cpu') && maxCpus > cpusOfAncestors(parent);
  return {
    'cpu.shares': String(clamp(cpuShares, 2, 262_144)),
    'cpu.cfs_quota_us': exceeds ? '-1' : written(quotaOf(maxCpus), '-1'),
    'memory.soft_limit_in_bytes': String(requestBytes),
    'memory.limit_in_bytes': written(maxBytes, '-1'),
    // Memory and swap together.
    'memory.memsw.limit_in_bytes': written(maxBytes, '-1'),
    'pids.max': written(maxPids, 'max'),
  };
}

function settingsV2({ cpuShares, maxCpus, requestBytes, maxBytes, maxPids }: Limits): Record<string, string> {
  return {
    // The default weight of 100 stands for one CPU, as the default of 1024 shares does.
    'cpu.weight': String(clamp((cpuShares * 100) / 1024, 1, 10_000)),
    'cpu.max': `${written(quotaOf(maxCpus), 'max')} ${PERIOD_US}`,
    'memory.low': String(requestBytes),
    'memory.max': written(maxBytes, 'max'),
    'memory.swap.max': '0',
    'memory.oom.group': '1',
    'pids.max': written(maxPids, 'max'),
  };
}

function quotaOf(cpus: number): number {
  return Math.max(MIN_QUOTA_US, Math.round(cpus * PERIOD_US));
}

function cpusOfAncestors(parent: CgroupParent): number {
  const quotas = lineage(parent, parent.directory).map(
    (one) => Number(readControl(one, 'cpu.cfs_quota_us')) / Number(readControl(one, 'cpu.cfs_period_us')),
  );
  return Math.min(...quotas.filter((cpus) => cpus > 0));
}

/** Formats a limit. One that is too large for an exact integer counts as unlimited. */
function written(value: number, unlimited: string): string {
  return Number.isSafeInteger(value) ? String(value) : unlimited;
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(most, Math.max(least, Math.round(value)));
}

/** Returns the cgroup's memory limit in bytes, or Infinity if it has none. */
export function memoryLimitOf(cgroup: string): number {
  const bytes = Number(readControl(cgroup, 'memory.max') ?? readControl(cgroup, 'memory.limit_in_bytes'));
  return Number.isSafeInteger(bytes) ? bytes : Infinity;
}

/** Reads the usage fields that this cgroup's controllers provide. */
export function usageOf(
  { version, controllers }: CgroupParent,
  cgroup: string,
  inner: readonly string[] = [],
): ContainerUsage {
  const cpu = controllers.includes('cpu') ? cpuCounters(cgroup, inner) : {};
  const ticks = controllers.includes('cpuacct') ? readCounters(cgroup, 'cpuacct.stat') : {};
  const memory = controllers.includes('memory') ? readCounters(cgroup, 'memory.stat') : {};
  const [anon, file, mapped] = (
    version === 1 ? ['total_rss', 'total_cache', 'total_mapped_file'] : ['anon', 'file', 'file_mapped']
  ).map((name) => memory[name]?.toString());
  const threads = readControl(cgroup, 'pids.current');
  const fields = {
    cpus_user_time_secs: per(cpu['user_usec'], 1e6) ?? per(ticks['user'], TICKS_PER_SECOND),
    cpus_system_time_secs: per(cpu['system_usec'], 1e6) ?? per(ticks['system'], TICKS_PER_SECOND),
    cpus_nr_periods: cpu['nr_periods'],
    cpus_nr_throttled: cpu['nr_throttled'],
    cpus_throttled_time_secs: per(cpu['throttled_usec'], 1e6) ?? per(cpu['throttled_time'], 1e9),
    mem_total_bytes: readControl(cgroup, version === 1 ? 'memory.usage_in_bytes' : 'memory.current'),
    mem_rss_bytes: anon,
    mem_anon_bytes: anon,
    mem_file_bytes: file,
    mem_cache_bytes: file,
    mem_mapped_file_bytes: mapped,
    threads: threads === undefined ? undefined : Number(threads),
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

export function readLoad(
  { version, controllers }: Pick<CgroupParent, 'version' | 'controllers'>,
  cgroup: string,
  inner: readonly string[],
): ContainerLoad {
  const cpu = controllers.includes('cpu') ? cpuCounters(cgroup, inner) : {};
  const memory = controllers.includes('memory') ? readCounters(cgroup, 'memory.stat') : {};
  const [anon = NaN, shared = 0, majorFaults] = (
    version === 1 ? ['total_rss', 'total_shmem', 'total_pgmajfault'] : ['anon', 'shmem', 'pgmajfault']
  ).map((name) => memory[name]);
  const pressure = version === 2 ? readControl(cgroup, 'memory.pressure') : undefined;
  const fields = {
    cpuSeconds: controllers.includes('cpuacct')
      ? Number(readControl(cgroup, 'cpuacct.usage')) / 1e9
      : per(cpu['usage_usec'], 1e6),
    throttledSeconds: per(cpu['nr_throttled'], 1e6 / PERIOD_US),
    memoryBytes: anon + shared,
    stalledSeconds: Number(/^full .*total=(\d+)/m.exec(pressure ?? '')?.[1]) / 1e6,
    majorFaults,
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => Number.isFinite(value)));
}

/**
 * Takes each counter's maximum over the cgroup and its inner ones. The kernel counts throttling where the quota ran
 * out, which may be an inner cgroup's copy of the quota.
 */
function cpuCounters(cgroup: string, inner: readonly string[]): Partial<Record<string, number>> {
  const counters = readCounters(cgroup, 'cpu.stat');
  for (const one of inner)
    for (const [name, count = 0] of Object.entries(readCounters(one, 'cpu.stat')))
      counters[name] = Math.max(count, counters[name] ?? 0);
  return counters;
}

function per(count: number | undefined, unit: number): number | undefined {
  return count === undefined ? undefined : count / unit;
}
