import type { Clock, Logger } from '../../base/index.js';
import { measureTrees } from '../confined/index.js';
import type { Limitation } from '../holder/port.js';
import { requestOf } from './demand.js';
import type { IsolationSettings } from './settings.js';
import type { Container, Isolator, Usage } from './types.js';

const MEGABYTE = 2 ** 20;
const SANDBOXES_PER_RUN = 200;
/** Measuring may take a tenth of the time. */
const PAUSE_FACTOR = 10;

export interface VolumeLimit {
  readonly directory: string;
  readonly containerPath: string;
  readonly limitMb: number;
}

/** Measures sandboxes and volumes with `du`: those with a limit to enforce, and those whose usage somebody has asked for. */
export class DiskIsolator implements Isolator {
  readonly enforces: readonly string[];
  readonly writableLayers: (container: Container) => string[];
  private readonly settings: IsolationSettings;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly directoriesOf: (container: Container) => string[];
  private readonly volumesOf: (container: Container) => readonly VolumeLimit[];
  /** Bytes, by directory. */
  private readonly inVolumes: WeakMap<Container, ReadonlyMap<string, number>> = new WeakMap();
  /** Bytes; undefined before the first measurement. */
  private readonly used: Map<Container, number | undefined> = new Map();
  /** The highest that the container has had: the files of an executor's finished tasks stay. */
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
  ) {
    this.volumesOf = settings.enforce ? volumesOf : () => [];
    this.directoriesOf = (container) => [container.sandbox, ...layersOf(container)];
    this.writableLayers = layersOf;
    this.settings = settings;
    this.clock = clock;
    this.logger = logger;
    this.enforces = settings.enforce ? ['disk'] : [];
  }

  check(container: Container): Limitation | undefined {
    // A task that release 0.1.0 launched has neither field, and keeps running as it did.
    const enforced = this.settings.enforce && (container.task ?? container.executor) !== undefined;
    const limit = enforced ? this.limitOf(container) : 0;
    if (limit > 0 || this.volumesOf(container).length > 0) this.watch(container);
    if (this.used.size > 0 && this.clock.monotonicMs() >= this.nextMs) void this.measureAll();
    const used = this.used.get(container) ?? 0;
    if (limit === 0 || used <= limit) return this.checkVolumes(container);
    const amounts = `the sandbox has ${Math.ceil(used / MEGABYTE)} MB, and the limit is ${limit / MEGABYTE} MB`;
    return { reason: 'CONTAINER_LIMITATION_DISK', message: `Disk limit exceeded: ${amounts}` };
  }

  usage(container: Container): Usage {
    if (container.pid !== null) this.watch(container);
    const [used, limit] = [this.used.get(container), this.limitOf(container)];
    return {
      ...(used === undefined ? {} : { disk_used_bytes: String(used) }),
      ...(limit === 0 ? {} : { disk_limit_bytes: String(Math.round(limit)) }),
    };
  }

  destroy(container: Container): void {
    this.used.delete(container);
  }

  close(): void {
    this.closed.abort();
  }

  private checkVolumes(container: Container): Limitation | undefined {
    for (const { directory, containerPath, limitMb } of this.volumesOf(container)) {
      const used = this.inVolumes.get(container)?.get(directory) ?? 0;
      if (used <= limitMb * MEGABYTE) continue;
      const amounts = `the volume ${containerPath} has ${Math.ceil(used / MEGABYTE)} MB, and its size is ${limitMb} MB`;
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

  private watch(container: Container): void {
    if (!this.used.has(container)) this.used.set(container, undefined);
  }

  private async measureAll(): Promise<void> {
    this.nextMs = Infinity;
    // The other containers of this round of checks join first.
    await Promise.resolve();
    const startedMs = this.clock.monotonicMs();
    const waiting = [...this.used.keys()];
    while (waiting.length > 0 && !this.closed.signal.aborted) {
      const batch = waiting.splice(0, SANDBOXES_PER_RUN);
      const volumes = batch.flatMap(this.volumesOf).map(({ directory }) => directory);
      const sizes = await this.measure([...batch.flatMap(this.directoriesOf), ...new Set(volumes)]);
      for (const one of batch) if (this.volumesOf(one).length > 0) this.inVolumes.set(one, sizes);
      const sizeOf = (one: Container): number =>
        this.directoriesOf(one).reduce((sum, directory) => sum + (sizes.get(directory) ?? 0), 0);
      for (const one of batch)
        if (this.used.has(one)) this.used.set(one, sizes.has(one.sandbox) ? sizeOf(one) : undefined);
    }
    const tookMs = this.clock.monotonicMs() - startedMs;
    this.nextMs = startedMs + Math.max(this.settings.diskCheckMs, PAUSE_FACTOR * tookMs);
  }

  private measure(directories: readonly string[]): Promise<Map<string, number>> {
    return measureTrees(directories, this.closed.signal).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') this.logger.warn({}, 'disk limits are not enforced: install du');
      return new Map();
    });
  }
}
