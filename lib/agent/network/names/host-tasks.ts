import fs from 'node:fs';
import { release } from 'node:os';
import path from 'node:path';
import { hasImage, parseContainerNetwork } from '../../../protocol/wire/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import { directoryIn, type Hierarchy } from '../../tasks/isolation/cgroups/hierarchies.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import { readControl, removeCgroup } from '../../common/platform/cgroup-files.js';
import { CGROUP_LEVELS, type HostTask } from './host-rules.js';
import { taskNameIdentity } from './local-task.js';

/** The directory below which nft looks for cgroups. */
const CGROUP_ROOT = '/sys/fs/cgroup';
/**
 * The file, below a task's cgroup, to which its pid is written. It is in a leaf, so that an OCI runtime can add a
 * sibling.
 */
const ENTRY = 'leaf/cgroup.procs';

export interface HostTasksOptions {
  /** Returns whether this agent is in the cluster network, or will join once a spec uses the network. */
  readonly mayJoin: () => boolean;
  readonly podExecutorOf: (container: Container) => Container | undefined;
  /** Called when a container's cgroup exists. Its process starts only after the result resolves. */
  readonly onStart: () => Promise<void>;
  readonly onEnd: () => void;
}

/**
 * Tracks the v2 cgroup of each container in the host's network, by which the firewall identifies the container. If it
 * has none, a cgroup without controllers is created. This isolator must follow the one that sets limits.
 */
export class HostTasks implements Isolator {
  private readonly options: HostTasksOptions;
  /** The containers in the host's network, each with its cgroup's directory if it has one. */
  private readonly containers: Map<Container, string | undefined> = new Map();
  private found: Hierarchy | string | undefined;

  constructor(options: HostTasksOptions) {
    this.options = options;
  }

  /** Why this host cannot identify tasks by cgroup, or undefined if it can. */
  get obstacle(): string | undefined {
    return typeof this.hierarchy === 'string' ? this.hierarchy : undefined;
  }

  /** Returns the tasks whose cgroups exist. */
  list(): HostTask[] {
    return [...this.containers].flatMap(([container, directory]) => {
      const inode = directory && fs.statSync(directory, { throwIfNoEntry: false })?.ino;
      return inode
        ? { ...taskNameIdentity(container), cgroup: path.relative(CGROUP_ROOT, directory), inode }
        : [];
    });
  }

  /** Returns the ids of the running tasks and executors that have no cgroup, and so escape the access rules. */
  unknown(): string[] {
    return [...this.containers].flatMap(([{ pid, task, executorId }, directory]) =>
      pid === null || directory !== undefined ? [] : (task?.task_id.value ?? executorId),
    );
  }

  recover(containers: readonly Container[]): void {
    for (const one of containers) if (this.isInHostNetwork(one)) this.containers.set(one, this.cgroupOf(one));
  }

  async prepare(container: Container, given: SpawnOrder): Promise<SpawnOrder> {
    if (!this.isInHostNetwork(container)) return given;
    const directory = this.cgroupIn(container, given) ?? this.create(container);
    this.containers.set(container, directory);
    if (directory === undefined) return given;
    fs.mkdirSync(directory, { recursive: true });
    await this.options.onStart();
    return this.enter(container, given);
  }

  restart(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    return this.prepare(container, order);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const directory = this.containers.get(container);
    const { cgroups = [] } = order;
    if (directory === undefined || cgroups.some((one) => one.path === directory)) return order;
    return { ...order, cgroups: [...cgroups, { path: directory, entry: ENTRY, settings: [] }] };
  }

  /**
   * Forgets the container, and removes its cgroup. The task supervisor has done that already, unless the process never
   * started.
   */
  destroy(container: Container): void {
    const directory = this.containers.get(container);
    this.containers.delete(container);
    if (directory === undefined) return;
    removeCgroup(directory);
    this.options.onEnd();
  }

  private get hierarchy(): Hierarchy | string {
    return (this.found ??= unifiedHierarchy());
  }

  /**
   * Returns whether the container uses the host's network. A pod's executor does not count, since its process only
   * waits.
   */
  private isInHostNetwork(container: Container): boolean {
    if (container.executor?.type === 'DEFAULT') return false;
    return [container, this.options.podExecutorOf(container)].every((one) => {
      const info = (one?.task ?? one?.executor)?.container;
      return info === undefined || parseContainerNetwork(info, 'container').kind === 'host';
    });
  }

  private create({ id, task, executor }: Container): string | undefined {
    if (typeof this.hierarchy === 'string' || !this.options.mayJoin()) return undefined;
    const { mountPoint } = this.hierarchy;
    // On a hybrid host, runc takes its cgroup's relative path from the root of this hierarchy.
    if (mountPoint !== CGROUP_ROOT && hasImage((task ?? executor)?.container))
      return path.join(mountPoint, `oci-${id}`);
    return path.join(ownDirectory(this.hierarchy), `tepui-task-${id}`);
  }

  private cgroupIn({ id }: Container, { cgroups = [] }: SpawnOrder): string | undefined {
    return cgroups.find((one) => one.entry === ENTRY && one.path.endsWith(id))?.path;
  }

  private cgroupOf({ id, pid }: Container): string | undefined {
    if (pid === null || typeof this.hierarchy === 'string') return undefined;
    const directory = directoryIn(this.hierarchy, readControl(`/proc/${pid}`, 'cgroup') ?? '') ?? '';
    return new RegExp(`^.*?/(?:tepui|tepui-task|oci)-${id}(?=/|$)`).exec(directory)?.[0];
  }
}

function ownDirectory(hierarchy: Hierarchy): string {
  return directoryIn(hierarchy, readControl('/proc/self', 'cgroup') ?? '') ?? hierarchy.mountPoint;
}

/** Returns the cgroups v2 hierarchy, which hybrid hosts have too, or the reason why it cannot be used. */
function unifiedHierarchy(): Hierarchy | string {
  const [, , , root = '', mountPoint] =
    readControl('/proc/self', 'mountinfo')
      ?.split('\n')
      .findLast((line) => line.includes(` ${CGROUP_ROOT}`) && line.includes(' - cgroup2 '))
      ?.split(' ') ?? [];
  if (mountPoint === undefined) return `its host has no cgroups v2 at or below ${CGROUP_ROOT}`;
  const [major = 0, minor = 0] = release().split('.').map(Number);
  if (major * 1000 + minor < 5015 && /net_cls|net_prio/.test(readControl('/proc/self', 'cgroup') ?? ''))
    return 'before Linux 5.15, sockets lose their cgroup where net_cls or net_prio is in use';
  const hierarchy: Hierarchy = { version: 2, controllers: [], mountPoint, root };
  const directory = ownDirectory(hierarchy);
  if (directory.includes('"') || path.relative(mountPoint, directory).split('/').length > CGROUP_LEVELS / 2)
    return `nftables cannot match cgroups below ${directory}`;
  try {
    fs.accessSync(directory, fs.constants.W_OK);
    return hierarchy;
  } catch {
    return `the agent cannot create cgroups in ${directory}`;
  }
}
