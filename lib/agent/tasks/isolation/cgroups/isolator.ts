import fs from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { MEGABYTE, type Logger } from '../../../../base/primitives/index.js';
import { hasImage } from '../../../../protocol/wire/index.js';
import type { Limitation, SpawnOrder } from '../../supervisor/port.js';
import { oomMessage, processesIn, readControl, writeControl } from '../../../common/platform/cgroup-files.js';
import { hasOwnLimit, isRevocable, limitOf, requestOf } from '../demand.js';
import type { IsolationSettings } from '../settings.js';
import type { Container, Isolator, ContainerLoad, ContainerUsage } from '../types.js';
import { memoryLimitOf, readLoad, settingsOf, usageOf, type Limits } from './controls.js';
import {
  DEFAULT_V2_PARENT,
  directoryIn,
  hierarchiesIn,
  openParent,
  type Hierarchy,
  type CgroupParent,
} from './hierarchies.js';
import { LEAF, innerCgroups, writeCopies } from './inner.js';
import { subordinate } from './precedence.js';
import type { MemoryProtection } from './protection.js';

interface Placement {
  readonly parent: CgroupParent;
  readonly cgroup: string;
}

/** The smallest memory limit. It has Mesos's value, as do the two CPU weights below. */
const MIN_MEMORY_MB = 32;
const SHARES_PER_CPU = 1024;
const SHARES_PER_REVOCABLE_CPU = 10;
/** A load balancer's container gets the CPU weight of a task with this many CPUs, so that it stays fast on a busy host. */
const BALANCER_CPUS = Math.max(10, 4 * availableParallelism());
/**
 * Extra pids for the OCI runtime, which runs in the container's outer cgroup: once for the program, and once per check
 * or command.
 */
const RUNTIME_THREADS = 32;
/** For each limit, the control files of cgroups v1 and v2. The kernel can enforce the limit if it has either file. */
const NEEDED_FILES = {
  cpus: ['cpu.shares', 'cpu.weight'],
  mem: ['memory.limit_in_bytes', 'memory.max'],
  pids: ['pids.max'],
} as const;

/** Limits and measures CPU, memory and processes. The task supervisor creates and removes the cgroups. */
export class CgroupsIsolator implements Isolator {
  readonly enforces: readonly string[];
  private readonly settings: IsolationSettings;
  private readonly parents: readonly CgroupParent[];
  private readonly protection: MemoryProtection;
  private readonly logger: Logger;
  private readonly placements: WeakMap<Container, readonly Placement[]> = new WeakMap();
  /** The limits that were last applied to each container, as JSON. */
  private readonly applied: WeakMap<Container, string> = new WeakMap();
  /** Each container's pid when its `memory.low` was last summed up. A restarted process gets new cgroups, and needs a new sum. */
  private readonly protectedPids: WeakMap<Container, number | null> = new WeakMap();

  constructor(
    settings: IsolationSettings,
    parents: readonly CgroupParent[],
    protection: MemoryProtection,
    logger: Logger,
  ) {
    this.logger = logger;
    this.protection = protection;
    this.settings = settings;
    this.parents = parents;
    this.enforces = Object.entries(NEEDED_FILES)
      .filter(([, names]) => parents.some(({ files }) => names.some((name) => files.has(name))))
      .map(([limit]) => limit);
  }

  contains(container: Container): boolean {
    return this.placementsOf(container).length > 0;
  }

  cgroup(container: Container): string | undefined {
    return this.placementsOf(container)[0]?.cgroup;
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    if (this.parents.length === 0) return order;
    // Recreate a missing parent, since someone may have stopped its systemd scope.
    for (const parent of this.parents)
      if (!fs.existsSync(parent.directory)) this.subordinate(openParent(parent, this.settings.cgroupParent));
    const limits = this.limitsOf(container);
    const placements = this.parents.map((parent) => ({
      parent,
      cgroup: path.join(parent.directory, nameOf(container)),
    }));
    this.placements.set(container, placements);
    this.applied.set(container, JSON.stringify(limits));
    return this.within(container, order, limits);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    return this.contains(container) ? this.within(container, order, undefined) : order;
  }

  update(container: Container): void {
    const limits = this.limitsOf(container);
    const isApplied = this.applied.get(container) === JSON.stringify(limits);
    if (!isApplied || this.protectedPids.get(container) !== container.pid) this.protect(container);
    if (isApplied) return;
    this.applied.set(container, JSON.stringify(limits));
    for (const { parent, cgroup } of this.placementsOf(container)) {
      // As in Mesos, the memory limit never falls: an executor may hold on to the memory of a task that has finished.
      const maxBytes = Math.max(limits.maxBytes, memoryLimitOf(cgroup));
      const settings = settingsOf(parent, { ...limits, maxBytes });
      const inner = innerCgroups(cgroup, container.id);
      // Lift the inner limits first, since version 1 refuses a quota below a child's. Write in reverse, since the limit
      // with swap must rise first.
      writeCopies(
        inner,
        settingsOf(parent, { ...limits, maxCpus: Infinity, maxBytes: Infinity }).toReversed(),
      );
      for (const [file, value] of settings.toReversed()) writeControl(cgroup, file, value);
      const maxPids = Math.min(limits.maxPids, container.launch.max_pids ?? Infinity);
      writeCopies(inner, settingsOf(parent, { ...limits, maxBytes, maxPids }));
    }
  }

  /**
   * Reports an OOM kill under version 1, where the kernel kills only one process and the rest of the container would
   * keep running.
   */
  check(container: Container): Limitation | undefined {
    const placement = this.placementsOf(container).find(({ parent }) =>
      parent.files.has('memory.oom_control'),
    );
    const message = placement && oomMessage(placement.cgroup);
    return message === undefined ? undefined : { reason: 'CONTAINER_LIMITATION_MEMORY', message };
  }

  usage(container: Container): ContainerUsage {
    let usage: ContainerUsage = {};
    for (const { parent, cgroup } of this.placementsOf(container)) {
      usage = {
        processes: usage.processes ?? processesIn(cgroup).length,
        ...usage,
        ...usageOf(parent, cgroup, innerCgroups(cgroup, container.id)),
      };
      const limit = memoryLimitOf(cgroup);
      if (limit < Infinity) usage = { ...usage, mem_limit_bytes: String(limit) };
    }
    return usage;
  }

  load(container: Container): ContainerLoad {
    const load = {};
    for (const { parent, cgroup } of this.placementsOf(container))
      Object.assign(load, readLoad(parent, cgroup, innerCgroups(cgroup, container.id)));
    return load;
  }

  recover(containers: readonly Container[]): void {
    for (const parent of this.parents) this.subordinate(parent);
    for (const container of containers) this.protect(container);
  }

  destroy(container: Container): void {
    this.protect(container);
  }

  close(): void {
    this.protection.close();
  }

  /** Lowers the CPU weight of all tasks, unless the operator configured their parent cgroup. */
  private subordinate(parent: CgroupParent): void {
    if (this.settings.cgroupParent === undefined) void subordinate(parent, this.logger);
  }

  private protect(container: Container): void {
    this.protectedPids.set(container, container.pid);
    for (const cgroup of this.protectable(container)) this.protection.changed(cgroup);
  }

  private protectable(container: Container): string[] {
    return this.placementsOf(container).flatMap(({ parent, cgroup }) =>
      parent.files.has('memory.low') ? cgroup : [],
    );
  }

  private within(container: Container, order: SpawnOrder, limits: Limits | undefined): SpawnOrder {
    const cgroups = this.placementsOf(container).map(({ parent, cgroup }) => ({
      path: cgroup,
      entry: entryFile(parent, container),
      settings: limits === undefined ? [] : settingsOf(parent, limits),
    }));
    return { ...order, cgroups };
  }

  /**
   * Returns the container's cgroups. After an agent restart they are read from its process, which may have started
   * without cgroups or under another parent.
   */
  private placementsOf(container: Container): readonly Placement[] {
    const known = this.placements.get(container);
    if (known !== undefined || container.pid === null) return known ?? [];
    const membership = readControl(`/proc/${container.pid}`, 'cgroup') ?? '';
    const found = this.parents.flatMap((parent) => {
      const [above, below] = (directoryIn(parent, membership) ?? '').split(nameOf(container));
      return below === undefined ? [] : [{ parent, cgroup: above! + nameOf(container) }];
    });
    this.placements.set(container, found);
    return found;
  }

  private limitsOf(container: Container): Limits {
    const { cpuQuota, maxPids } = this.settings;
    const perCpu = isRevocable(container, 'cpus') ? SHARES_PER_REVOCABLE_CPU : SHARES_PER_CPU;
    return {
      cpuShares: perCpu * (container.isBalancer ? BALANCER_CPUS : requestOf(container, 'cpus')),
      maxCpus: cpuQuota || hasOwnLimit(container, 'cpus') ? limitOf(container, 'cpus') : Infinity,
      requestBytes: bytesOf(requestOf(container, 'mem')),
      maxBytes: bytesOf(limitOf(container, 'mem')),
      maxPids: Math.min(maxPids, (container.launch.max_pids ?? Infinity) + RUNTIME_THREADS),
    };
  }
}

/** Opens a parent cgroup in each hierarchy that the agent may use. Logs why it cannot use the others. */
export function openParents({ enforce, cgroupParent }: IsolationSettings, logger: Logger): CgroupParent[] {
  if (!enforce || process.platform !== 'linux') return [];
  const causes: string[] = [];
  const parents = hierarchiesIn(fs.readFileSync('/proc/self/mountinfo', 'utf8')).flatMap((hierarchy) => {
    try {
      return [openOrFallBack(hierarchy, cgroupParent, logger)];
    } catch (error) {
      causes.push((error as Error).message);
      return [];
    }
  });
  if (causes.length > 0) {
    logger.warn(
      { cause: causes[0] },
      'cannot create cgroups: run the agent as root, or set isolation.cgroupParent to a cgroup that is delegated to it',
    );
  }
  return parents;
}

/**
 * Falls back to `DEFAULT_V2_PARENT` if systemd delegates no scope. Enforcing limits matters more than systemd's
 * ownership of cgroups.
 */
function openOrFallBack(hierarchy: Hierarchy, configured: string | undefined, logger: Logger): CgroupParent {
  try {
    return openParent(hierarchy, configured);
  } catch (error) {
    if (configured !== undefined || hierarchy.version === 1) throw error;
    const parent = openParent(hierarchy, DEFAULT_V2_PARENT);
    logger.warn({ cause: String(error) }, `systemd delegated no scope: tasks go to ${DEFAULT_V2_PARENT}`);
    return parent;
  }
}

/** Without an image, the processes are in the cgroup that has the limits, since Node and the JVM look only at their own. */
function entryFile({ version }: CgroupParent, { task, executor }: Container): string {
  if (version === 1) return 'tasks';
  return hasImage((task ?? executor)?.container) ? `${LEAF}/cgroup.procs` : 'cgroup.procs';
}

function nameOf({ id }: Container): string {
  return `tepui-${id}`;
}

function bytesOf(megabytes: number): number {
  return Math.ceil(Math.max(MIN_MEMORY_MB, megabytes)) * MEGABYTE;
}
