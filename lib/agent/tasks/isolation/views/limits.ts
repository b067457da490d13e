// Counts the files in a team's /tmp, /var/tmp and /dev/shm against the limits of its running tasks.
import { MEGABYTE, type Clock, type Logger } from '../../../../base/primitives/index.js';
import { measureChanges, measureTrees } from '../../../common/confined/index.js';
import { usedSpace } from '../../../common/platform/used-space.js';
import type { Limitation } from '../../supervisor/port.js';
import { limitOf } from '../demand.js';
import type { IsolationSettings } from '../settings.js';
import { TreeSizes } from '../tree-sizes.js';
import type { Container } from '../types.js';
import { emptyTeamDirectory, type TeamView } from './view.js';

/** What a team may keep in /dev/shm however small its tasks are, so that one task can leave a file for the next. */
const LEAST_SHARED_MEMORY_BYTES = 64 * MEGABYTE;

export interface ViewLimitPorts {
  readonly settings: Pick<IsolationSettings, 'enforce' | 'diskCheckMs'>;
  /** Returns how many more bytes the container may write to its sandbox, or Infinity. */
  readonly spareDiskOf: (container: Container) => number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

export class ViewLimits {
  private readonly view: TeamView;
  private readonly ports: ViewLimitPorts;
  private readonly written: TreeSizes;
  private readonly inMemory: TreeSizes;
  /** Files that have not changed since then count as the sandboxes of ended tasks do: only when the disk is low. */
  private sinceMs: number;
  private measuredSinceMs: number;
  private nextDiskCheckMs = -Infinity;

  constructor(view: TeamView, ports: ViewLimitPorts) {
    const { clock, signal } = ports;
    this.view = view;
    this.ports = ports;
    this.sinceMs = this.measuredSinceMs = clock.wallMs();
    this.written = new TreeSizes({
      clock,
      usedSpace,
      walk: (directories) => measureChanges(directories, this.measuredSinceMs, signal),
    });
    this.inMemory = new TreeSizes({
      clock,
      usedSpace,
      walk: (directories) => measureTrees(directories, signal),
    });
  }

  taskEnded(): void {
    this.sinceMs = this.ports.clock.wallMs();
  }

  /** Returns a limitation if the tasks have written more to /tmp and /var/tmp than their sandboxes leave of their `disk`. */
  async checkDisk(tasks: readonly Container[]): Promise<Limitation | undefined> {
    const { onDisk } = this.view;
    const { clock, settings, spareDiskOf } = this.ports;
    if (clock.monotonicMs() < this.nextDiskCheckMs) return undefined;
    this.nextDiskCheckMs = clock.monotonicMs() + settings.diskCheckMs;
    const limitBytes = tasks.reduce((sum, task) => sum + spareDiskOf(task), 0);
    if (tasks.length === 0 || limitBytes === Infinity) return undefined;
    if (this.measuredSinceMs !== this.sinceMs) this.written.forget(onDisk);
    this.measuredSinceMs = this.sinceMs;
    await this.written.update([{ directories: onDisk, limitBytes }]);
    const used = this.written.total(onDisk);
    if (used <= limitBytes || this.measuredSinceMs !== this.sinceMs) return undefined;
    const amounts = `the team's tasks have written ${Math.ceil(used / MEGABYTE)} MB to /tmp and /var/tmp, and their limits leave ${Math.floor(limitBytes / MEGABYTE)} MB`;
    return {
      reason: 'CONTAINER_LIMITATION_DISK',
      message: `Disk limit exceeded: ${amounts}; raise \`disk\``,
    };
  }

  /**
   * Deletes files in /dev/shm if they exceed the tasks' memory limits. A cgroup counts a file only while its writer runs, so
   * ended tasks have left the excess. Files stay as far as they fit in half of the limits.
   */
  async trimSharedMemory(tasks: readonly Container[]): Promise<void> {
    const directory = this.view.sharedMemory();
    if (directory === undefined) return;
    const memBytes = tasks.reduce((sum, task) => sum + limitOf(task, 'mem') * MEGABYTE, 0);
    const limitBytes = Math.max(memBytes, LEAST_SHARED_MEMORY_BYTES);
    await this.inMemory.update([{ directories: [directory], limitBytes }]);
    const usedBytes = this.inMemory.total([directory]);
    if (usedBytes <= limitBytes) return;
    this.ports.logger.warn(
      { directory, usedBytes, limitBytes },
      'deleting files that tasks left in /dev/shm',
    );
    let spareBytes = limitBytes / 2;
    await emptyTeamDirectory(directory, (stats) => {
      const bytes = 512 * Math.max(stats.blocks, 8);
      if (stats.isDirectory() || bytes > spareBytes) return false;
      spareBytes -= bytes;
      return true;
    });
    this.inMemory.forget([directory]);
  }
}
