import fs from 'node:fs';
import {
  repeat,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../../base/primitives/index.js';
import { findMemberPlaces } from '../../copies/store/layout.js';
import { hasSpareSpace, type SpaceSettings } from './space.js';
import { removeWorkspace } from './workspace.js';

/** The smallest volume whose copy is kept. Copying a smaller one takes less time than starting restic. */
const SMALLEST_BYTES = 16 << 20;
const LOOK_MS = 2000;
const UNUSED_MS = 8 * 24 * 3_600_000;

export interface KeptCopiesParts {
  readonly settings: SpaceSettings;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Kept {
  /** The inode of the volume's directory. It changes when a restore or an import replaces the directory. */
  readonly inode: number | undefined;
  readonly untilMs: number;
}

/** Keeps staging copies between backups while their disks have space to spare, so that a backup copies only the changes. */
export class KeptCopies {
  private readonly parts: KeptCopiesParts;
  /** The kept staging copies, by the volume's directory. */
  private readonly kept: Map<string, Kept> = new Map();
  private removals: Promise<void> = Promise.resolve();
  private timer: TimerHandle | undefined;

  constructor(parts: KeptCopiesParts) {
    this.parts = parts;
  }

  /** Keeps the volume's complete staging copy for the next backup if that is useful, and otherwise deletes it. */
  async offer(volume: string, bytes: number): Promise<void> {
    const { clock, timers } = this.parts;
    const copy = {
      inode: fs.statSync(volume, { throwIfNoEntry: false })?.ino,
      untilMs: clock.monotonicMs() + UNUSED_MS,
    };
    // Only root can update a copy whatever its files' modes. For a replicated volume, it would use the volume's space.
    const isUseful =
      bytes >= SMALLEST_BYTES && process.getuid?.() === 0 && findMemberPlaces(volume) === undefined;
    if (!isUseful || !this.mayStay(volume, copy)) return removeWorkspace(volume);
    this.kept.set(volume, copy);
    this.timer ??= repeat(timers, LOOK_MS, () => this.sweep());
  }

  /** Prepares a volume's workspace for a backup. A kept staging copy stays there, and anything else is deleted. */
  async take(volume: string): Promise<void> {
    if (!this.kept.delete(volume)) await this.discardUnlessKept(volume);
  }

  async discardUnlessKept(volume: string): Promise<void> {
    if (this.kept.has(volume)) return;
    await this.removals;
    await removeWorkspace(volume);
  }

  /** Deletes all kept copies, to make space for a backup. */
  async discardAll(): Promise<void> {
    for (const volume of this.kept.keys()) this.discard(volume);
    await this.removals;
  }

  close(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private sweep(): void {
    for (const [volume, copy] of this.kept) if (!this.mayStay(volume, copy)) this.discard(volume);
    if (this.kept.size === 0) this.close();
  }

  private mayStay(volume: string, { inode, untilMs }: Kept): boolean {
    const { clock, settings } = this.parts;
    try {
      return (
        clock.monotonicMs() < untilMs && fs.statSync(volume).ino === inode && hasSpareSpace(volume, settings)
      );
    } catch {
      // The volume was deleted or moved, or its disk has failed.
      return false;
    }
  }

  private discard(volume: string): void {
    this.kept.delete(volume);
    this.removals = this.removals
      .then(() => removeWorkspace(volume))
      .catch((error: unknown) =>
        this.parts.logger.warn({ volume, error: String(error) }, 'cannot delete a staging copy'),
      );
  }
}
