import fs from 'node:fs';
import path from 'node:path';
import { MEGABYTE } from '../../../../base/primitives/index.js';
import { DISK_WORK, runTool, syncDirectorySync } from '../../../../base/tools/index.js';
import { COPY_STEP_BYTES as STEP_BYTES, copySpaceBytes } from '../../../../protocol/wire/index.js';
import { diskReserve, type SpaceSettings } from '../../backups/staging/space.js';
import { makeRoot, openToAll, removeTree } from '../../../common/confined/index.js';
import { directoriesIn } from '../../../common/names.js';
import { Serial } from '../serial.js';
import { btrfs, isOnBtrfs } from './btrfs.js';
import { COPIES, MOUNT } from './layout.js';
import { CopySetSnapshots, removeWithSubvolumes } from './snapshots.js';

/**
 * The image's mount options. A discard would punch holes into the image. Frequent commits free the space of deleted
 * snapshots sooner.
 */
const LOOP_OPTIONS = 'loop,nodev,noatime,nodiscard,commit=5';

export interface SpaceNeed {
  /** The volumes' total size. It must be available at all times, since the image cannot grow while the agent is down. */
  readonly reservedBytes: number;
  /** The least free space on top of `reservedBytes`. */
  readonly headroomBytes: number;
  readonly mostBytes: number;
}

/** The btrfs file system of one copy set: a subvolume on a btrfs host, or else an image file. It outlives the agent. */
export class SetDisk {
  readonly mount: string;
  private readonly directory: string;
  private readonly image: string;
  private readonly subvolume: string;
  private readonly settings: SpaceSettings;
  private readonly serial: Serial = new Serial();

  constructor(directory: string, settings: SpaceSettings) {
    this.directory = directory;
    this.mount = path.join(directory, MOUNT);
    this.image = path.join(directory, 'image');
    this.subvolume = path.join(directory, 'host', 'subvolume');
    // A live volume may take the space below `trashMinFreeMb`, which the trash then gives up.
    this.settings = { ...settings, volumes: { trashMinFreeMb: 0 } };
  }

  get isMounted(): boolean {
    return fs.existsSync(this.mount) && fs.statSync(this.mount).dev !== fs.statSync(this.directory).dev;
  }

  get exists(): boolean {
    return fs.existsSync(this.image) || fs.existsSync(this.subvolume);
  }

  async create(need: SpaceNeed): Promise<void> {
    if (isOnBtrfs(this.directory)) {
      makeRoot(path.dirname(this.subvolume));
      return btrfs('subvolume', 'create', this.subvolume);
    }
    const [draft, bytes] = [`${this.image}.new`, wantedBytes(need, 0)];
    await removeTree(draft);
    if (bytes > this.spareBytes()) throw new Error(this.describeShortage(bytes));
    try {
      fs.writeFileSync(draft, '', { mode: 0o600 });
      await allocate(draft, bytes);
      await runTool('mkfs.btrfs', ['--quiet', '--nodiscard', '--metadata', 'single', draft], DISK_WORK);
      fs.renameSync(draft, this.image);
      syncDirectorySync(this.directory);
    } finally {
      await removeTree(draft);
    }
  }

  async open(): Promise<void> {
    if (!this.exists) throw new Error(`${this.image} is missing. Fail over to a copy, or restore a backup`);
    const isImage = fs.existsSync(this.image);
    if (!this.isMounted) {
      makeRoot(this.mount);
      const source = isImage
        ? ['-t', 'btrfs', '-o', LOOP_OPTIONS, this.image]
        : ['-o', 'bind,nodev,noatime', this.subvolume];
      await runTool('mount', [...source, this.mount], DISK_WORK);
    }
    if ((fs.statSync(this.mount).mode & 0o001) === 0) openToAll(this.mount);
    // Ignore a failure: if the host's file system has no direct I/O, data is only cached twice.
    if (isImage) await runTool('losetup', ['--direct-io=on', await this.loopDevice()]).catch(() => {});
  }

  /** Grows the file system ahead of use, as far as the host allows. Rejects if `comingBytes` more would nearly fill it. */
  makeSpace(need: SpaceNeed, comingBytes: number = 0): Promise<void> {
    return this.serial.run(async () => {
      if (!this.isMounted) return;
      if (!fs.existsSync(this.image)) {
        if (this.spareBytes() < comingBytes) throw new Error(this.describeShortage(comingBytes + STEP_BYTES));
        return;
      }
      const { blocks, bavail, bsize } = await fs.promises.statfs(this.mount);
      const used = (blocks - bavail) * bsize + comingBytes;
      const wanted = wantedBytes(need, used);
      const size = await this.grow(Math.min(wanted, need.mostBytes), blocks * bsize);
      if (size - used >= STEP_BYTES) return;
      throw new Error(
        size + STEP_BYTES > need.mostBytes
          ? `the copy takes ${inMb(size)}, which is far more than the size of its volumes. Make them larger`
          : this.describeShortage(wanted - size),
      );
    });
  }

  /** Unmounts lazily, so the file system stays until its last user has closed it. */
  async unmount(): Promise<void> {
    if (this.isMounted) await runTool('umount', ['--lazy', this.mount], DISK_WORK);
  }

  /** Deletes the file system. Rejects while a process uses it. */
  destroy(): Promise<void> {
    return this.serial.run(async () => {
      if (this.isMounted) await runTool('umount', [this.mount], DISK_WORK);
      await removeTree(this.mount);
      await removeTree(this.image);
      await new CopySetSnapshots(this.subvolume).keepOnly([]);
      await removeWithSubvolumes(this.subvolume);
    });
  }

  /** Grows the image towards `wanted` bytes, and returns the file system's size afterwards. */
  private async grow(wanted: number, present: number): Promise<number> {
    const { size, blocks } = fs.statSync(this.image);
    const affordable = wanted > size ? Math.min(wanted, blocks * 512 + this.spareBytes()) : size;
    const target = Math.max(size, Math.floor(affordable / STEP_BYTES) * STEP_BYTES);
    // Refill holes too: fstrim makes the image sparse, and btrfs turns read-only if a write to a hole fails.
    if (target > size || blocks * 512 < size) await allocate(this.image, target);
    if (target - present < STEP_BYTES) return present;
    await runTool('losetup', ['--set-capacity', await this.loopDevice()]);
    await btrfs('filesystem', 'resize', 'max', this.mount);
    return target;
  }

  private async loopDevice(): Promise<string> {
    return String(
      await runTool('findmnt', ['--first-only', '-no', 'SOURCE', '--mountpoint', this.mount]),
    ).trim();
  }

  /** Returns how much more of the host's disk can be used before the agent would get close to evicting tasks. */
  private spareBytes(): number {
    const { bavail, bsize } = fs.statfsSync(this.directory);
    return bavail * bsize - diskReserve(this.directory, this.settings).bytes;
  }

  private describeShortage(bytes: number): string {
    return `the agent's disk is too full: the volumes and their snapshots need ${inMb(bytes)} more, and ${inMb(diskReserve(this.directory, this.settings).bytes)} must stay free. Free some space in ${path.resolve(this.directory, '../..')}`;
  }
}

/** Unmounts the copy sets in the data directory of an agent that is not running. */
export async function unmountCopySetsOf(dataDir: string): Promise<void> {
  for (const directory of directoriesIn(path.join(dataDir, COPIES)))
    await new SetDisk(directory, {}).unmount();
}

/** Unmounts and deletes the copy sets in the data directory of an agent that is not running. */
export async function removeCopySetsOf(dataDir: string): Promise<void> {
  for (const directory of directoriesIn(path.join(dataDir, COPIES)))
    await new SetDisk(directory, {}).destroy();
}

function wantedBytes({ reservedBytes, headroomBytes }: SpaceNeed, usedBytes: number): number {
  return copySpaceBytes(Math.max(reservedBytes, usedBytes), headroomBytes);
}

/** Preallocates the file up to `bytes`. `fallocate` also syncs it. */
async function allocate(file: string, bytes: number): Promise<void> {
  await runTool('fallocate', ['--length', String(bytes), file], DISK_WORK);
}

function inMb(bytes: number): string {
  return `${Math.ceil(bytes / MEGABYTE)} MB`;
}
