import fs from 'node:fs/promises';
import type { Clock } from '../../../base/primitives/index.js';

/** A file system's usage must change by this much before trees that are far from their limits are walked. */
const NOISE_BYTES = 2 ** 20;
/** For each reason to measure, the pause before the next such walk, as a multiple of the time that the last one took. */
const PAUSE_FACTORS = { mayExceed: 10, mayDiffer: 200, isOld: 2000 } as const;
/** A tree is measured again after this long, because a reflink or a deletion elsewhere can hide its growth. */
const OLD_MS = 600_000;
const TREES_PER_RUN = 200;

type Reason = keyof typeof PAUSE_FACTORS;

/** Trees that share a limit, which may be Infinity. */
export interface TreeQuota {
  readonly directories: readonly string[];
  readonly limitBytes: number;
}

export interface TreeSizesPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly walk: (directories: readonly string[]) => Promise<ReadonlyMap<string, number>>;
  readonly usedSpace: (directory: string) => Promise<number>;
}

interface Tree {
  readonly directory: string;
  readonly device: number;
  bytes?: number | undefined;
  walkedMs: number;
  /** The used space of the tree's file system: now, and its extremes since the last walk began. */
  used: { readonly now: number; readonly least: number; readonly most: number };
}

/** Tracks the sizes of directory trees. It avoids most `du` walks by watching the used space of their file systems. */
export class TreeSizes {
  private readonly ports: TreeSizesPorts;
  private readonly trees: Map<string, Tree> = new Map();
  private readonly dueMs: Record<Reason, number> = {
    mayExceed: -Infinity,
    mayDiffer: -Infinity,
    isOld: -Infinity,
  };

  constructor(ports: TreeSizesPorts) {
    this.ports = ports;
  }

  /** Returns a tree's size. Undefined before its first walk, and if the walk failed. */
  bytesIn(directory: string): number | undefined {
    return this.trees.get(directory)?.bytes;
  }

  total(directories: readonly string[]): number {
    return directories.reduce((sum, directory) => sum + (this.bytesIn(directory) ?? 0), 0);
  }

  forget(directories: readonly string[]): void {
    for (const directory of directories) this.trees.delete(directory);
  }

  /** Walks the trees that need it, and forgets those that are in no quota. Calls must not overlap. */
  async update(quotas: readonly TreeQuota[]): Promise<void> {
    await this.track(new Set(quotas.flatMap(({ directories }) => directories)));
    await this.readUsedSpace();
    const nowMs = this.ports.clock.monotonicMs();
    const urgent = new Set(quotas.filter((one) => this.mayExceed(one)).flatMap((one) => one.directories));
    await this.walk('mayExceed', ({ directory }) => urgent.has(directory));
    await this.walk('mayDiffer', (tree) => tree.walkedMs < nowMs && mayDiffer(tree));
    // Skip the trees that may differ, which already wait for the walk above.
    if ([...this.trees.values()].some((tree) => nowMs - tree.walkedMs >= OLD_MS && !mayDiffer(tree)))
      await this.walk('isOld', (tree) => tree.walkedMs < nowMs && !mayDiffer(tree));
  }

  private async track(wanted: ReadonlySet<string>): Promise<void> {
    this.forget([...this.trees.keys()].filter((directory) => !wanted.has(directory)));
    for (const directory of wanted) {
      const stats = this.trees.has(directory) ? null : await fs.lstat(directory).catch(() => null);
      if (stats !== null)
        this.trees.set(directory, { directory, device: stats.dev, walkedMs: Infinity, used: steadyAt(NaN) });
    }
  }

  private async readUsedSpace(): Promise<void> {
    const byDevice = new Map<number, number>();
    for (const tree of this.trees.values()) {
      const now = byDevice.get(tree.device) ?? (await this.ports.usedSpace(tree.directory));
      if (!Number.isNaN(now)) byDevice.set(tree.device, now);
      tree.used = { now, least: Math.min(now, tree.used.least), most: Math.max(now, tree.used.most) };
    }
  }

  /** Whether the trees may have grown beyond their limit. An unknown size is NaN, and counts as exceeding it. */
  private mayExceed({ directories, limitBytes }: TreeQuota): boolean {
    const trees = directories.flatMap((directory) => this.trees.get(directory) ?? []);
    return !(
      trees.reduce((sum, { bytes = NaN, used }) => sum + bytes + used.now - used.least, 0) <= limitBytes
    );
  }

  private async walk(reason: Reason, isWanted: (tree: Tree) => boolean): Promise<void> {
    const { clock, walk } = this.ports;
    const startedMs = clock.monotonicMs();
    const waiting = [...this.trees.values()].filter(isWanted);
    if (waiting.length === 0 || startedMs < this.dueMs[reason]) return;
    while (waiting.length > 0) {
      const batch = waiting.splice(0, TREES_PER_RUN);
      const sizes = await walk(batch.map(({ directory }) => directory));
      for (const tree of batch) {
        tree.bytes = sizes.get(tree.directory);
        tree.walkedMs = startedMs;
        tree.used = steadyAt(tree.used.now);
      }
    }
    this.dueMs[reason] = startedMs + PAUSE_FACTORS[reason] * (clock.monotonicMs() - startedMs);
    await this.readUsedSpace();
  }
}

function mayDiffer({ used }: Tree): boolean {
  return !(used.most - used.least < NOISE_BYTES);
}

function steadyAt(bytes: number): Tree['used'] {
  return { now: bytes, least: bytes, most: bytes };
}
