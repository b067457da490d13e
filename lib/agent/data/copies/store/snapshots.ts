import fs from 'node:fs';
import path from 'node:path';
import { makeRoot, removeTree } from '../../../common/confined/index.js';
import { directoriesIn } from '../../../common/names.js';
import { btrfs, removeSubvolume } from './btrfs.js';
import { uniqueName } from './layout.js';

/** Matches a snapshot's name, EPOCH-SEQUENCE-RANDOM, which is the same on every agent. */
export const SNAPSHOT_NAME = /^\d{1,15}-\d{1,15}-[0-9a-f]{12}$/;
export const SUBVOLUME = 'data';

export interface SnapshotPosition {
  readonly epoch: number;
  readonly sequence: number;
}

export function parsePosition(name: string): SnapshotPosition {
  const [epoch, sequence] = name.split('-');
  return { epoch: Number(epoch), sequence: Number(sequence) };
}

export function comparePositions(a: SnapshotPosition, b: SnapshotPosition): number {
  return a.epoch - b.epoch || a.sequence - b.sequence;
}

/** The read-only snapshots of a copy set. Each lies in its own directory, which, unlike the snapshot, can be renamed. */
export class CopySetSnapshots {
  private readonly root: string;

  constructor(mount: string) {
    this.root = path.join(mount, 'snapshots');
  }

  /** Returns the names of the complete snapshots, newest first. */
  list(): string[] {
    return directoriesIn(this.root)
      .map((directory) => path.basename(directory))
      .filter((name) => SNAPSHOT_NAME.test(name) && fs.existsSync(this.subvolumeOf(name)))
      .sort((a, b) => comparePositions(parsePosition(b), parsePosition(a)));
  }

  directoryOf(name: string): string {
    return path.join(this.root, name);
  }

  subvolumeOf(name: string): string {
    return path.join(this.root, name, SUBVOLUME);
  }

  /** Creates an empty directory for a snapshot, and returns its name. */
  makeDirectory(prefix: string): string {
    const name = uniqueName(prefix);
    for (const directory of [this.root, this.directoryOf(name)]) makeRoot(directory);
    return name;
  }

  async take(live: string, { epoch, sequence }: SnapshotPosition): Promise<string> {
    const name = this.makeDirectory(`${epoch}-${sequence}`);
    await btrfs('subvolume', 'snapshot', '-r', live, this.subvolumeOf(name));
    return name;
  }

  /** Deletes every snapshot that `names` does not list, whether or not it is complete. */
  async keepOnly(names: readonly (string | undefined)[]): Promise<void> {
    for (const directory of directoriesIn(this.root))
      if (!names.includes(path.basename(directory))) await removeWithSubvolumes(directory);
  }
}

export async function removeWithSubvolumes(directory: string): Promise<void> {
  for (const subvolume of directoriesIn(directory)) await removeSubvolume(subvolume);
  await removeTree(directory);
}
