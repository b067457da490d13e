import { createHash } from 'node:crypto';
import path from 'node:path';
import type { Logger, TimerHandle, Timers } from '../../base/primitives/index.js';
import { removeTree } from '../common/confined/index.js';
import { directoriesIn } from '../common/names.js';
import type { Isolator } from '../tasks/isolation/types.js';

const SWEEP_MS = 30_000;

/**
 * Keeps the writable layers of exited containers for their successors, each in `FILES_ID/IMAGE_DIGEST` (both hashed).
 * `removeBundle` moves them there, and the masters say which are still wanted.
 */
export class KeptLayers implements Isolator {
  private readonly root: string;
  private readonly timers: Timers;
  private readonly logger: Logger;
  /** The directories to keep. Undefined while no master provides the list. */
  private wanted: ReadonlySet<string> | undefined;
  private timer: TimerHandle | undefined;

  constructor(root: string, timers: Timers, logger: Logger) {
    this.root = root;
    this.timers = timers;
    this.logger = logger;
  }

  /**
   * Returns where a layer is kept. The path includes the digest, since a layer fits only the image build it was written
   * on.
   */
  pathOf(filesId: string, imageDigest: string): string {
    return path.join(this.directoryOf(filesId), shortHash(imageDigest));
  }

  /** Sets the layers to keep, so that the others are deleted. With undefined, all layers are kept. */
  want(filesIds: readonly string[] | undefined): void {
    this.wanted = filesIds && new Set(filesIds.map((id) => this.directoryOf(id)));
    if (filesIds === undefined) this.close();
    else if (this.timer === undefined) this.sweep([]);
  }

  async reclaim(): Promise<boolean> {
    const [directory] = this.unwanted();
    return directory !== undefined && this.remove(directory);
  }

  close(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  /** Deletes the layers that two sweeps in a row find unwanted. One sweep could be acting on a master's stale list. */
  private sweep(suspects: readonly string[]): void {
    const unwanted = this.unwanted();
    for (const directory of unwanted) if (suspects.includes(directory)) void this.remove(directory);
    this.timer = this.timers.after(SWEEP_MS, () => this.sweep(unwanted));
  }

  private unwanted(): string[] {
    const { wanted } = this;
    return wanted === undefined ? [] : directoriesIn(this.root).filter((one) => !wanted.has(one));
  }

  private async remove(directory: string): Promise<boolean> {
    try {
      await removeTree(directory);
      return true;
    } catch (error) {
      this.logger.warn({ directory, error: String(error) }, 'cannot delete the files of an ended container');
      return false;
    }
  }

  private directoryOf(filesId: string): string {
    return path.join(this.root, shortHash(filesId));
  }
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}
