import fs from 'node:fs';
import type { Clock, Logger } from '../../../base/primitives/index.js';
import { makeRoot, measureTrees } from '../../common/confined/index.js';
import type { BackupPause } from './pause/pause.js';
import type { Writers } from './pause/writers.js';
import { findInSnapshot, touchRecentFiles, subvolumeOf, takeSnapshot } from './staging/btrfs.js';
import { Copier, type CopyRequest } from './staging/copier.js';
import type { KeptCopies } from './staging/kept-copies.js';
import { diskReserve, spaceShortage, type Reserve, type SpaceSettings } from './staging/space.js';
import { removeWorkspace, workspaceOf } from './staging/workspace.js';

/** If the first copy pass takes longer than this, a second pass catches up before the tasks are paused. */
const QUICK_PASS_MS = 2000;
/** How often the tasks are paused at most. A restarting task or a `tepui exec` command can spoil a pause by writing. */
const MOST_PAUSES = 3;

const NOT_LINUX = 'only an agent on Linux can pause the tasks that write to a volume. Set `backup.dump`';
const TOO_SLOW =
  "the files that had changed could not be copied within a pause of 5 s. Choose a quieter time with `backup.schedule`, keep the agent's volumes on btrfs, or set `backup.dump`";

export interface CaptureParts {
  readonly writers: Pick<Writers, 'whilePaused'>;
  readonly keptCopies: KeptCopies;
  readonly settings: SpaceSettings;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface CapturedVolume {
  /** The path of a snapshot or staging copy that no task can change, or null if none could be made. */
  readonly copy: string | null;
  /** Why the copy is not point-in-time, with the remedy in the last sentence. Empty if it is consistent. */
  readonly inconsistency: string;
}

/** Captures volumes that are being written at one common point in time, as btrfs snapshots or staging copies. */
export class VolumeCapture {
  private readonly parts: CaptureParts;
  private readonly signal: AbortSignal;
  private readonly tag: string;
  private readonly copier: Copier;
  private readonly results: Map<string, CapturedVolume> = new Map();
  /** The duration of the last copy pass of each volume that has a staging copy, by the volume's directory. */
  private readonly passMs: Map<string, number> = new Map();
  /** The directories of the volumes on btrfs, by their subvolume. Its snapshot is kept beside the first of them. */
  private readonly subvolumes: Map<string, string[]> = new Map();

  /** An export passes a `tag`, which gives it workspaces apart from those of backups. */
  constructor(parts: CaptureParts, signal: AbortSignal, tag: string = '') {
    this.tag = tag;
    this.parts = parts;
    this.signal = signal;
    this.copier = new Copier(signal);
  }

  /** Captures the volumes at these directories, and returns a result for each. */
  async take(directories: readonly string[]): Promise<ReadonlyMap<string, CapturedVolume>> {
    const startMs = this.parts.clock.wallMs();
    try {
      for (const directory of directories) {
        const subvolume = subvolumeOf(directory);
        if (subvolume !== undefined)
          this.subvolumes.set(subvolume, [...(this.subvolumes.get(subvolume) ?? []), directory]);
      }
      for (const [subvolume, inside] of this.subvolumes) await this.trySnapshot(subvolume, inside);
      for (const directory of directories) if (!this.results.has(directory)) await this.stage(directory);
      // A single snapshot is atomic, so it needs no pause.
      if (this.passMs.size > 0 || this.subvolumes.size > 1) await this.synchronize();
      for (const directory of this.passMs.keys())
        await this.ask({ verb: 'build', directory, target: workspaceOf(directory, this.tag).files });
      for (const directory of [...this.subvolumes.values()].flat())
        await touchRecentFiles(this.results.get(directory)!.copy!, startMs);
      return this.results;
    } finally {
      await this.copier.close();
    }
  }

  private async trySnapshot(subvolume: string, inside: readonly string[]): Promise<void> {
    const { top, snapshot } = workspaceOf(inside[0]!, this.tag);
    try {
      makeRoot(top);
      await takeSnapshot(subvolume, snapshot);
      for (const directory of inside)
        this.results.set(directory, {
          copy: await findInSnapshot(subvolume, snapshot, directory),
          inconsistency: '',
        });
    } catch (error) {
      this.parts.logger.info({ subvolume, error: String(error) }, 'cannot use a btrfs snapshot for a backup');
      this.subvolumes.delete(subvolume);
      for (const directory of inside) this.results.delete(directory);
      await removeWorkspace(inside[0]!, this.tag);
    }
  }

  private async stage(directory: string): Promise<void> {
    if (process.platform !== 'linux') return this.giveUp(directory, NOT_LINUX);
    const reserve = diskReserve(directory, this.parts.settings);
    const { top, pool, files } = workspaceOf(directory, this.tag);
    const shortage = fs.existsSync(files) ? null : await this.makeSpace(directory, reserve);
    if (shortage !== null) return this.giveUp(directory, shortage);
    makeRoot(top);
    this.results.set(directory, { copy: files, inconsistency: '' });
    await this.ask({ verb: 'open', directory, pool, reserve });
    if (this.passMs.has(directory)) await this.ask({ verb: 'pass', directory });
  }

  /** Deletes earlier backups' staging copies if space is short. Returns why a full copy still does not fit, or null. */
  private async makeSpace(directory: string, reserve: Reserve): Promise<string | null> {
    const bytes = (await measureTrees([directory], this.signal)).get(directory);
    if (spaceShortage(directory, reserve, bytes) !== null) await this.parts.keptCopies.discardAll();
    return spaceShortage(directory, reserve, bytes);
  }

  private async synchronize(): Promise<void> {
    if ([...this.passMs.values()].reduce((sum, ms) => sum + ms, 0) > QUICK_PASS_MS)
      for (const directory of this.passMs.keys()) await this.ask({ verb: 'pass', directory });
    for (let count = 0; count < MOST_PAUSES; count++) {
      let isDisturbed = false;
      for (const [first] of this.subvolumes.values()) {
        await removeWorkspace(first!, this.tag);
        makeRoot(workspaceOf(first!, this.tag).top);
      }
      this.signal.throwIfAborted();
      const directories = [...this.passMs.keys(), ...[...this.subvolumes.values()].flat()];
      await this.parts.writers.whilePaused(directories, async (pause) => {
        isDisturbed = await this.finalPass(pause);
      });
      if (!isDisturbed) return;
    }
  }

  /**
   * Takes the snapshots and copies the last changes while tasks are paused. Returns true if a file changed, so another
   * pause may do better.
   */
  private async finalPass(pause: BackupPause): Promise<boolean> {
    for (const [subvolume, inside] of this.subvolumes) {
      await takeSnapshot(subvolume, workspaceOf(inside[0]!, this.tag).snapshot);
      for (const directory of inside) this.mark(directory, pauseFault(pause) ?? '');
    }
    let isDisturbed = false;
    // Copy the fastest volumes first, so that a slow one does not use up the pause.
    for (const [directory] of [...this.passMs].sort((a, b) => a[1] - b[1])) {
      const changed = await this.ask({ verb: 'pass', directory, quietSinceMs: pause.frozenAtWallMs });
      if (!this.passMs.has(directory)) continue;
      const fault = pauseFault(pause);
      isDisturbed ||= fault === null && changed !== null;
      this.mark(
        directory,
        fault ??
          (changed === null
            ? ''
            : `${changed} changed while the volume's tasks were paused. Stop whatever else writes to the volume, or set \`backup.dump\``),
      );
    }
    this.parts.logger.info(
      { ms: this.parts.clock.wallMs() - pause.frozenAtWallMs, paused: pause.holds() },
      'made the final pass of a backup',
    );
    return isDisturbed;
  }

  private mark(directory: string, inconsistency: string): void {
    this.results.set(directory, { ...this.results.get(directory)!, inconsistency });
  }

  /** Sends a request to the copier, and returns a path that it saw change, or null. A failure deletes the staging copy. */
  private async ask(request: CopyRequest): Promise<string | null> {
    const { clock } = this.parts;
    const startMs = clock.monotonicMs();
    const reply = await this.copier.ask(request);
    if ('obstacle' in reply) return this.giveUp(request.directory, reply.obstacle).then(() => null);
    this.passMs.set(request.directory, clock.monotonicMs() - startMs);
    return reply.changed;
  }

  private giveUp(directory: string, inconsistency: string): Promise<void> {
    this.passMs.delete(directory);
    this.results.set(directory, { copy: null, inconsistency });
    return removeWorkspace(directory, this.tag);
  }
}

function pauseFault(pause: BackupPause): string | null {
  if (pause.failure !== null)
    return `the volume's tasks could not be paused (${pause.failure}). Run the agent as root on a host with cgroups, keep its volumes on btrfs, or set \`backup.dump\``;
  return pause.holds() ? null : TOO_SLOW;
}
