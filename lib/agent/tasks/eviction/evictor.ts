import fs from 'node:fs';
import { formatDuration, formatSize } from '../../../base/primitives/index.js';
import { removeEntries, statEntry } from '../../common/confined/index.js';
import type { Limitation, SpawnOrder } from '../supervisor/port.js';
import type { Containers } from '../isolation/containers.js';
import type { Container, Isolator } from '../isolation/types.js';
import { emptyTeamDirectory } from '../isolation/views/view.js';
import { isTimesFile } from '../logs/times.js';
import { diskGauges, type DiskUser, type WatchedDisk } from './disk.js';
import type { Cause } from './history.js';
import { memoryGauges } from './memory.js';
import type { EvictionSettings } from './settings.js';
import { PressureWatch, type Gauge, type Level, type WatchPorts } from './watch.js';

export interface EvictorOptions extends Pick<WatchedDisk, 'directory' | 'reclaim'> {
  readonly settings: EvictionSettings | undefined;
  readonly containers: () => Pick<
    Containers,
    'all' | 'get' | 'teamDirectories' | 'unkeptVolumes' | 'writableLayers'
  >;
  readonly writableVolumes: (container: Container) => DiskUser['volumes'];
  readonly podExecutorOf: (container: Container) => Container | undefined;
  readonly kill: (container: Container, limitation: Limitation) => void;
}

type Resource = Gauge<Container>['resource'];

/**
 * How long, and how many, ended tasks' sandboxes are still measured. A task may fill the disk and exit between two
 * polls.
 */
const ENDED = { keptMs: 60_000, most: 100 } as const;
const OUTPUT_FILES: ReadonlySet<string> = new Set(['stdout', 'stderr', 'exit.json']);
const OUTPUT_KEPT_BYTES = 64 * 2 ** 20;

/** Kills the task that makes the host run out of memory, disk space or inodes. For the last two, it also empties the sandbox. */
export class Evictor implements Isolator {
  private readonly options: EvictorOptions;
  private readonly ports: WatchPorts;
  private readonly closed: AbortController = new AbortController();
  private watches: readonly PressureWatch<Container>[] = [];
  private readonly evictedForDisk: WeakMap<Container, Limitation> = new WeakMap();
  /** Maps the `writerKey` of each workload that was evicted for a volume's growth to the scarce resource and the message. */
  private readonly held: Map<string, { readonly gauge: Gauge<Container>; readonly message: string }> =
    new Map();
  /** The containers that ended recently. The inode tells a sandbox from that of a later task with the same id and path. */
  private ended: { readonly container: Container; readonly atMs: number; readonly inode: number }[] = [];

  constructor(options: EvictorOptions, ports: WatchPorts) {
    this.options = options;
    this.ports = ports;
  }

  recover(): void {
    const { settings, directory, reclaim } = this.options;
    if (settings?.enabled !== true || process.platform !== 'linux') return;
    fs.mkdirSync(directory, { recursive: true });
    const users = (): DiskUser[] => [...this.liveUsers(), ...this.endedUsers()];
    this.watches = [
      ...memoryGauges(settings, () => this.liveUsers()),
      ...diskGauges(settings, { directory, reclaim, users, signal: this.closed.signal }),
    ].map((gauge) => new PressureWatch(gauge, (cause, level) => this.evict(gauge, cause, level), this.ports));
    for (const watch of this.watches) watch.start();
  }

  /**
   * Refuses to start a writer that was evicted for its volume while the disk is still short. An eviction frees nothing
   * in a volume, so the writer would fill the rest of the disk.
   */
  prepare(container: Container, order: SpawnOrder): SpawnOrder | Promise<SpawnOrder> {
    const hold = this.held.size === 0 ? undefined : this.held.get(this.writerKey(container));
    if (hold === undefined) return order;
    return hold.gauge.level().then(({ free, threshold }) => {
      if (free < threshold / 2)
        throw new Error(
          `${hold.message}. It starts again when the host has more free ${hold.gauge.resource}`,
        );
      this.held.delete(this.writerKey(container));
      return order;
    });
  }

  /** Returns the limitation of a container that was evicted for disk, so that a kill between two processes is repeated. */
  check(container: Container): Limitation | undefined {
    return this.evictedForDisk.get(container);
  }

  restart(container: Container, order: SpawnOrder): SpawnOrder {
    const limitation = this.evictedForDisk.get(container);
    if (limitation !== undefined) throw new Error(limitation.message);
    return order;
  }

  vacate(container: Container): void {
    if (this.watches.length === 0) return;
    if (this.evictedForDisk.has(container)) return this.freeSandbox(container);
    const inode = sandboxInode(container);
    if (inode === undefined) return;
    this.ended = [...this.ended, { container, inode, atMs: this.ports.clock.monotonicMs() }].slice(
      -ENDED.most,
    );
  }

  close(): void {
    this.closed.abort();
    for (const watch of this.watches) watch.close();
  }

  private evict(gauge: Gauge<Container>, cause: Cause<Container>, level: Level): void {
    const { resource } = gauge;
    const { task: container } = cause;
    const { frameworkId, executorId } = container;
    const message = evictionMessage(resource, cause, level);
    const fields = { frameworkId, executorId, why: message };
    if (cause.teamDirectories !== undefined) {
      this.ports.logger.warn(fields, 'deleting the temporary files of a team that filled the disk');
      this.options.kill(container, { reason: 'CONTAINER_LIMITATION_DISK', message });
      for (const directory of cause.teamDirectories)
        emptyTeamDirectory(directory).catch((error: unknown) =>
          this.ports.logger.warn(
            { directory, error: String(error) },
            "cannot delete a team's temporary files",
          ),
        );
    } else if (this.options.containers().get(container.name) === container) {
      this.ports.logger.warn(fields, 'evicting a task');
      const reason = resource === 'memory' ? 'CONTAINER_LIMITATION_MEMORY' : 'CONTAINER_LIMITATION_DISK';
      if (resource !== 'memory') this.evictedForDisk.set(container, { reason, message });
      if (resource !== 'memory' && !cause.startsEmpty)
        this.held.set(this.writerKey(container), { gauge, message });
      this.options.kill(container, { reason, message });
    } else if (resource !== 'memory' && this.endedUsers().some((one) => one.container === container)) {
      this.ports.logger.warn(fields, 'deleting the files of a task that filled the disk and exited');
      this.freeSandbox(container);
    }
  }

  /** Returns a key for a workload together with its volumes. Another job, such as a clean-up, gets a different key. */
  private writerKey(container: Container): string {
    const { launch, frameworkId } = container;
    const directories = this.options.writableVolumes(container).map(({ directory }) => directory);
    return JSON.stringify([frameworkId, launch.service, launch.job, directories]);
  }

  private liveUsers(): DiskUser[] {
    const containers = this.options.containers();
    return containers
      .all()
      .filter((container) => !this.evictedForDisk.has(container))
      .map((container) => ({
        container,
        stateful: this.mayHaveData(container),
        layers: containers.writableLayers(container),
        teamDirectories: containers.teamDirectories(container),
        volumes: this.options.writableVolumes(container),
      }));
  }

  /** Returns the recently ended tasks. They count as stateful, since somebody may wait for results in their sandboxes. */
  private endedUsers(): DiskUser[] {
    const sinceMs = this.ports.clock.monotonicMs() - ENDED.keptMs;
    return this.ended
      .filter(({ container, atMs, inode }) => atMs > sinceMs && sandboxInode(container) === inode)
      .map(({ container }) => ({
        container,
        stateful: true,
        layers: [],
        teamDirectories: this.options.containers().teamDirectories(container),
        volumes: [],
      }));
  }

  private mayHaveData(container: Container): boolean {
    const { containers, writableVolumes, podExecutorOf } = this.options;
    const mounts = (container.task ?? container.executor)?.container?.volumes ?? [];
    return (
      container.launch.restart?.stateful === true ||
      writableVolumes(container).length > 0 ||
      writableVolumes(podExecutorOf(container) ?? container).length > 0 ||
      containers().unkeptVolumes(container).length > 0 ||
      mounts.some(
        ({ mode, host_path, source }) =>
          mode === 'RW' && (host_path ?? source?.host_path?.path)?.startsWith('/'),
      )
    );
  }

  /** Deletes the sandbox's files, except for the task's last output, which may show what went wrong. */
  private freeSandbox({ sandbox }: Container): void {
    let keptBytes = 0;
    const keep = (name: string): boolean => {
      const stats = OUTPUT_FILES.has(name) || isTimesFile(name) ? statEntry(sandbox, name) : undefined;
      if (stats?.isFile() !== true) return false;
      const bytes = 512 * Math.max(stats.blocks, 8);
      if (keptBytes + bytes > OUTPUT_KEPT_BYTES) return false;
      keptBytes += bytes;
      return true;
    };
    removeEntries(sandbox, keep).catch((error: unknown) =>
      this.ports.logger.warn({ sandbox, error: String(error) }, 'cannot delete the files of an evicted task'),
    );
  }
}

function sandboxInode({ sandbox }: Container): number | undefined {
  return fs.lstatSync(sandbox, { throwIfNoEntry: false })?.ino;
}

function evictionMessage(resource: Resource, cause: Cause<Container>, { free }: Level): string {
  const { growth, withinMs, used, reserved, startsEmpty } = cause;
  const amount = (value: number): string => (resource === 'inodes' ? `${value} inodes` : formatSize(value));
  const left = resource === 'inodes' ? amount(free) : `${amount(free)} of ${resource}`;
  const own = resource === 'memory' ? 'memory' : startsEmpty ? 'sandbox' : 'volume';
  const part = cause.teamDirectories === undefined ? `this task's ${own}` : "its team's /tmp and /var/tmp";
  const period = formatDuration(1000 * Math.ceil(withinMs / 1000));
  const reservation = reserved > 0 ? `; it reserves ${amount(reserved)}` : '';
  return `Evicted: the host had only ${left} left, and ${part} grew by ${amount(growth)} within ${period}, to ${amount(used)}${reservation}`;
}
