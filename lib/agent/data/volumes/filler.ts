import fs from 'node:fs';
import { giveRoot } from '../../common/confined/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import type { VolumeLimit } from '../../tasks/isolation/disk.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import { isSamePath } from '../../common/names.js';
import { endFreshness, fillVolume, finishFill, hasEntries, isFresh } from './first-content.js';
import { findGate } from './gates.js';

export interface FillerOptions {
  /** Returns the persistent volumes that a container can write to. */
  readonly volumesOf: (
    container: Container,
  ) => readonly (Omit<VolumeLimit, 'limitMb' | 'volume'> & Partial<VolumeLimit>)[];
  readonly podExecutorOf: (container: Container) => Container | undefined;
  /** Returns the host's path of a directory in the container's image, or undefined if the image lacks it. */
  readonly imageDirectory: (container: Container, inside: string) => string | undefined;
  readonly isPrivate: boolean;
}

/** Fills a fresh volume from the directory of the image that it is mounted over, as Docker does. */
export class VolumeFiller implements Isolator {
  private readonly options: FillerOptions;
  /** The last queued work on each volume, by its directory. Work is serialized, since a pod's tasks start together. */
  private readonly turns: Map<string, Promise<void>> = new Map();
  private readonly filling: WeakSet<Container> = new WeakSet();

  constructor(options: FillerOptions) {
    this.options = options;
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const { volumesOf, podExecutorOf, imageDirectory } = this.options;
    // A volume with files is no longer fresh. A pod's executor checks that before its tasks start, so a quick sidecar's
    // writes do not count.
    for (const { directory } of volumesOf(container).filter((one) => isFresh(one.directory)))
      await this.inTurn(directory, () => {
        if (hasEntries(directory)) endFreshness(directory);
      });
    for (const mount of container.task === undefined ? [] : container.launch.filled_mounts) {
      const volume = volumesOf(podExecutorOf(container) ?? container).find(({ containerPath }) =>
        isSamePath(containerPath, mount.source),
      );
      const source = imageDirectory(container, mount.path);
      if (volume === undefined || source === undefined) continue;
      const { directory, limitMb = Infinity } = volume;
      const isPrivate = this.options.isPrivate && findGate(directory) === undefined;
      this.filling.add(container);
      try {
        await this.inTurn(directory, async () => {
          if (isFresh(directory))
            await fillVolume(directory, source, { maxBytes: limitMb * 2 ** 20, isPrivate, signal });
        });
      } catch (cause) {
        const what = `cannot fill the volume ${mount.source} from ${mount.path} of the image`;
        throw new Error(`${what}: ${(cause as Error).message}`, { cause });
      } finally {
        this.filling.delete(container);
      }
      // The launch gave the volume to root, but an image that starts as root expects the owner that its own directory
      // has.
      if ((order.uid ?? 0) === 0 && fs.statSync(directory).uid === 0)
        giveRoot(directory, fs.statSync(source));
    }
    return order;
  }

  isProgressing(container: Container): boolean {
    return this.filling.has(container);
  }

  private async inTurn(directory: string, work: () => void | Promise<void>): Promise<void> {
    const before = this.turns.get(directory) ?? Promise.resolve();
    const turn = before
      .catch(() => {})
      .then(() => finishFill(directory))
      .then(work);
    this.turns.set(directory, turn);
    try {
      await turn;
    } finally {
      if (this.turns.get(directory) === turn) this.turns.delete(directory);
    }
  }
}
