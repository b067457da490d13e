import { MEGABYTE, type Clock, type Logger } from '../../../base/primitives/index.js';
import type { VolumeDirectory, api } from '../../../protocol/wire/index.js';
import { measureTrees } from '../../common/confined/index.js';
import type { Limitation } from '../supervisor/port.js';
import { usedSpace } from '../../common/platform/used-space.js';
import { requestOf } from './demand.js';
import type { IsolationSettings } from './settings.js';
import { TreeSizes, type TreeQuota } from './tree-sizes.js';
import type { Container, Isolator, ContainerUsage } from './types.js';

export interface VolumeLimit {
  readonly volume: VolumeDirectory;
  readonly directory: string;
  readonly containerPath: string;
  readonly limitMb: number;
}

/** Enforces the disk limits of sandboxes and volumes with `du`. It also measures a sandbox whose usage was asked for. */
export class DiskIsolator implements Isolator {
  readonly enforces: readonly string[];
  readonly writableLayers: (container: Container) => string[];
  private readonly settings: IsolationSettings;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly directoriesOf: (container: Container) => string[];
  private readonly volumesOf: (container: Container) => readonly VolumeLimit[];
  private readonly onMeasured: (volumes: api.MeasuredVolume[]) => void;
  private readonly sizes: TreeSizes;
  private readonly watched: Set<Container> = new Set();
  /** Each container's highest disk limit so far. It never falls, since the files of an executor's finished tasks stay. */
  private readonly limits: WeakMap<Container, number> = new WeakMap();
  private readonly closed: AbortController = new AbortController();
  private nextMs = -Infinity;

  /** `layersOf`: further directories that count as part of a container's sandbox. */
  constructor(
    settings: IsolationSettings,
    clock: Clock,
    logger: Logger,
    layersOf: (container: Container) => string[],
    volumesOf: (container: Container) => readonly VolumeLimit[],
    onMeasured: (volumes: api.MeasuredVolume[]) => void,
  ) {
    this.onMeasured = onMeasured;
    this.volumesOf = settings.enforce ? volumesOf : () => [];
    this.directoriesOf = (container) => [container.sandbox, ...layersOf(container)];
    this.writableLayers = layersOf;
    this.settings = settings;
    this.clock = clock;
    this.logger = logger;
    this.sizes = new TreeSizes({ clock, usedSpace, walk: (directories) => this.measure(directories) });
    this.enforces = settings.enforce ? ['disk'] : [];
  }

  check(container: Container): Limitation | undefined {
    const limit = this.enforcedLimit(container);
    if (limit > 0 || this.volumesOf(container).length > 0) this.watch(container);
    if (this.watched.size > 0 && this.clock.monotonicMs() >= this.nextMs) void this.measureAll();
    const used = this.usedBy(container) ?? 0;
    if (limit === 0 || used <= limit) return this.checkVolumes(container);
    const amounts = `the sandbox has ${Math.ceil(used / MEGABYTE)} MB, and the limit is ${limit / MEGABYTE} MB`;
    return { reason: 'CONTAINER_LIMITATION_DISK', message: `Disk limit exceeded: ${amounts}` };
  }

  usage(container: Container): ContainerUsage {
    if (container.pid !== null) this.watch(container);
    const [used, limit] = [this.usedBy(container), this.limitOf(container)];
    return {
      ...(used === undefined ? {} : { disk_used_bytes: String(used) }),
      ...(limit === 0 ? {} : { disk_limit_bytes: String(Math.round(limit)) }),
    };
  }

  /** Returns how many more bytes the container may write to its sandbox, or Infinity. */
  spareBytes(container: Container): number {
    return Math.max(0, (this.enforcedLimit(container) || Infinity) - (this.usedBy(container) ?? 0));
  }

  destroy(container: Container): void {
    this.watched.delete(container);
  }

  close(): void {
    this.closed.abort();
  }

  private checkVolumes(container: Container): Limitation | undefined {
    for (const volume of this.volumesOf(container)) {
      const { directory, limitMb } = volume;
      const used = this.sizes.bytesIn(directory) ?? 0;
      if (used <= limitMb * MEGABYTE) continue;
      const amounts = `the volume ${shownName(volume)} has ${Math.ceil(used / MEGABYTE)} MB, and its size is ${limitMb} MB`;
      return {
        reason: 'CONTAINER_LIMITATION_DISK',
        message: `Disk limit exceeded: ${amounts}; make it larger`,
      };
    }
    return undefined;
  }

  private limitOf(container: Container): number {
    const limit = Math.max(requestOf(container, 'disk') * MEGABYTE, this.limits.get(container) ?? 0);
    this.limits.set(container, limit);
    return limit;
  }

  private enforcedLimit(container: Container): number {
    // A task that release 0.1.0 launched has neither `task` nor `executor`, and gets no limit.
    const enforced = this.settings.enforce && (container.task ?? container.executor) !== undefined;
    // A restore drill has no limit, since it holds the restored files. It is stopped if the host runs short of disk.
    return enforced && container.launch.drill !== true ? this.limitOf(container) : 0;
  }

  /** Returns the size of the sandbox with its writable layers, or undefined before the first measurement. */
  private usedBy(container: Container): number | undefined {
    if (!this.watched.has(container) || this.sizes.bytesIn(container.sandbox) === undefined) return undefined;
    return this.sizes.total(this.directoriesOf(container));
  }

  private watch(container: Container): void {
    if (this.watched.has(container)) return;
    // Forget old sizes, since a volume may have been emptied or replaced since its last user.
    const volumes = this.volumesOf(container).map(({ directory }) => directory);
    const isShared = (volume: string): boolean =>
      [...this.watched].flatMap(this.volumesOf).some(({ directory }) => directory === volume);
    this.sizes.forget([...this.directoriesOf(container), ...volumes.filter((one) => !isShared(one))]);
    this.watched.add(container);
  }

  private quotasOf(container: Container): TreeQuota[] {
    return [
      { directories: this.directoriesOf(container), limitBytes: this.enforcedLimit(container) || Infinity },
      ...this.volumesOf(container).map(({ directory, limitMb }) => ({
        directories: [directory],
        limitBytes: limitMb * MEGABYTE,
      })),
    ];
  }

  private async measureAll(): Promise<void> {
    this.nextMs = Infinity;
    // Yield once, so that the other containers in this round of checks are added to `watched` first.
    await Promise.resolve();
    const startedMs = this.clock.monotonicMs();
    await this.sizes.update([...this.watched].flatMap((container) => this.quotasOf(container)));
    this.nextMs = startedMs + this.settings.diskCheckMs;
    this.onMeasured(
      [...this.watched]
        .flatMap(this.volumesOf)
        .flatMap(({ volume: { id, instance }, directory, limitMb }) => {
          const used = this.sizes.bytesIn(directory);
          return used === undefined
            ? []
            : { id, instance, used_bytes: used, limit_bytes: Math.ceil(limitMb * MEGABYTE) };
        }),
    );
  }

  private measure(directories: readonly string[]): Promise<Map<string, number>> {
    return measureTrees(directories, this.closed.signal).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') this.logger.warn({}, 'disk limits are not enforced: install du');
      return new Map();
    });
  }
}

/**
 * Returns the volume's name for messages. A Compose volume's path and id are derived from its name, and users know only
 * that name.
 */
function shownName({ volume, containerPath }: VolumeLimit): string {
  const flatName = /^volumes\/(.+)$/.exec(containerPath)?.[1];
  return flatName !== undefined && volume.id.startsWith(`${flatName}-0.`)
    ? flatName.replaceAll('_', '/')
    : containerPath;
}
