import fs from 'node:fs';
import path from 'node:path';
import { MEGABYTE } from '../../../base/primitives/index.js';
import { syncFileSystem } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  TreeReader,
  TreeWriter,
  makeRoot,
  measureTrees,
  openToAll,
  removeTree,
} from '../../common/confined/index.js';
import { diskReserve } from '../backups/staging/space.js';
import { directoriesIn } from '../../common/names.js';
import {
  endFreshness,
  finishFill,
  hasEntries,
  isFresh,
  markFresh,
  newStagingPath,
  untilAborted,
} from '../volumes/first-content.js';
import { findGate, withoutGate } from '../volumes/gates.js';
import type { TrashCause } from '../volumes/trash.js';
import { hasNestedSubvolume, removeSubvolume } from './store/btrfs.js';
import { LIVE, memberDirectory, memberFileName, uniqueName } from './store/layout.js';
import type { LocalSetMember, OutgoingFiles } from './store/state.js';
import type { SetParts } from './types.js';

/** Moves volumes into a copy set and out of it. Files are copied and synced before the state changes, and deleted after. */
export class Members {
  private readonly parts: SetParts;

  constructor(parts: SetParts) {
    this.parts = parts;
  }

  get all(): readonly LocalSetMember[] {
    return this.parts.state.value.members;
  }

  /** The path of the writable subvolume. Only a primary has one. */
  get live(): string {
    return path.join(this.parts.disk.mount, this.parts.state.value.live!);
  }

  fromPlan({ name, volume }: api.CopyMember): LocalSetMember {
    if (volume === undefined) throw new Error(`the member ${name} has no volume`);
    return { name, volume, plain: this.parts.store.plainPathOf(volume) };
  }

  directoryOf({ name, plain }: LocalSetMember): string {
    return memberDirectory(this.live, name, plain);
  }

  checkCanBeCopied(): void {
    if (hasNestedSubvolume(this.live))
      throw new Error(
        'a volume has a btrfs subvolume inside, whose files are not copied. Replace it with a plain directory',
      );
  }

  /** Copies a volume's files into the copy set, and makes it a member. Returns false while the volume is in use. */
  join(member: LocalSetMember, wasUsed: boolean): Promise<boolean> {
    const { store, state, disk, need } = this.parts;
    return this.whileUnused(member, member.plain, async () => {
      if (wasUsed && !store.exists(member.volume))
        throw new Error(`the directory of volume ${member.volume.id} is missing on its agent`);
      await finishFill(store.open(member.volume, true));
      await disk.makeSpace(need(), await this.measure(member.plain));
      await this.copyVolume(member.plain, this.directoryOf(member));
      state.save({ members: [...this.all, member] });
    });
  }

  /** Copies a volume's files from the copy set back to its ordinary directory. Returns false while it is in use. */
  leave(member: LocalSetMember): Promise<boolean> {
    const directory = this.directoryOf(member);
    return this.whileUnused(member, directory, async () => {
      this.parts.store.checkRoot(member.volume);
      const shortage = await this.findShortage(directory, member.plain);
      if (shortage !== null) throw new Error(shortage);
      await this.copyVolume(directory, member.plain);
      this.parts.state.save({ members: this.all.filter((one) => one !== member) });
    });
  }

  /** Copies `files` into a volume outside the copy set, if the volume is empty. It gets all of them or none. */
  async fillIfEmpty({ volume, plain }: LocalSetMember, files: string): Promise<void> {
    if (this.parts.store.open(volume) !== plain || hasEntries(plain)) return;
    const shortage = await this.findShortage(files, plain);
    if (shortage !== null) throw new Error(shortage);
    const staging = newStagingPath(withoutGate(plain));
    try {
      makeRoot(staging);
      await this.copyTree(files, path.join(staging, 'data'));
      fs.renameSync(path.join(staging, 'data'), plain);
      await syncFileSystem(plain);
    } finally {
      await removeTree(staging);
    }
  }

  /** Removes a volume from the copy set, and sets its files aside for the trash. */
  remove(member: LocalSetMember): void {
    const directory = this.directoryOf(member);
    if (fs.existsSync(directory)) this.discard(member, directory, 'removal');
    this.parts.state.save({ members: this.all.filter((one) => one !== member) });
  }

  outgoing({ plain }: LocalSetMember, files: string, cause: TrashCause | undefined): OutgoingFiles {
    const { disk, store } = this.parts;
    return { files: path.relative(disk.mount, files), plain, cause, resource: store.descriptions.get(plain) };
  }

  /** Sets aside `files`, a directory in the writable subvolume, to be moved to the trash later. */
  discard(member: LocalSetMember, files: string, cause: TrashCause | undefined): void {
    const { state } = this.parts;
    const kept = path.join(this.live, uniqueName('outgoing'), 'data');
    state.save({ outgoing: [...state.value.outgoing, this.outgoing(member, kept, cause)] });
    makeRoot(path.dirname(kept));
    fs.renameSync(files, kept);
  }

  /** Copies set-aside files to the trash. On a full disk, a former primary's files wait for space, and others are dropped. */
  async moveToTrash(entry: OutgoingFiles): Promise<void> {
    const { disk, store, state, logger } = this.parts;
    const { plain, resource, cause } = entry;
    const files = path.join(disk.mount, entry.files);
    if (!disk.isMounted) return;
    if (fs.existsSync(files) && hasEntries(files) && (cause === 'failover' || store.trash.keepMs > 0)) {
      const staging = newStagingPath(withoutGate(plain));
      try {
        const shortage = await this.findShortage(files, plain);
        if (shortage === null) {
          makeRoot(staging);
          await this.copyTree(files, path.join(staging, 'data'));
          store.trash.put(plain, path.join(staging, 'data'), resource, cause);
        } else if (cause === 'failover') throw new Error(shortage);
        else logger.warn({ volume: plain }, 'the disk is too full to keep a volume in the trash');
      } catch (error) {
        throw new Error(`the files in ${files} cannot go to the trash yet: ${(error as Error).message}`, {
          cause: error,
        });
      } finally {
        await removeTree(staging);
      }
    }
    state.save({ outgoing: state.value.outgoing.filter((one) => one !== entry) });
  }

  /** Deletes the set's files that its state does not name. Returns false if an export or a backup still reads some. */
  async sweep(): Promise<boolean> {
    const { disk, state, users } = this.parts;
    const isOutgoing = (directory: string): boolean =>
      state.value.outgoing.some(({ files }) =>
        `${path.join(disk.mount, files)}/`.startsWith(`${directory}/`),
      );
    const isOfMember = (file: string): boolean =>
      this.all.some(({ name }) => file.startsWith(memberFileName(name)));
    const garbage = directoriesIn(disk.mount)
      .filter((directory) => LIVE.test(path.basename(directory)))
      .flatMap((live) =>
        path.basename(live) === state.value.live
          ? fs.readdirSync(live).flatMap((file) => (isOfMember(file) ? [] : path.join(live, file)))
          : live,
      )
      .filter((one) => !isOutgoing(one));
    const unused = garbage.filter((one) => !users.isUsedWithin(one));
    for (const one of unused) await removeSubvolume(one);
    for (const { plain } of this.all) await removeVolume(plain);
    return unused.length === garbage.length;
  }

  private async whileUnused(
    { volume }: LocalSetMember,
    directory: string,
    move: () => Promise<void>,
  ): Promise<boolean> {
    const { users, mayBeUsed } = this.parts;
    if (users.isUsed(directory) || mayBeUsed(volume)) return false;
    const release = users.hold(directory, 'replace');
    await move().finally(release);
    return true;
  }

  private async copyVolume(from: string, to: string): Promise<void> {
    await removeVolume(to);
    const gate = findGate(to);
    if (gate !== undefined) makeRoot(gate);
    if (gate !== undefined && (fs.statSync(path.dirname(from)).mode & 0o005) !== 0) openToAll(gate);
    if (isFresh(from)) markFresh(to);
    await this.copyTree(from, to);
  }

  private async copyTree(from: string, to: string): Promise<void> {
    const reader = new TreeReader(from);
    makeRoot(to);
    const writer = new TreeWriter(to, { exact: true, maxBytes: Infinity, keepsPrivileges: () => true });
    await writer.write(untilAborted(reader.entries(), this.parts.closed));
    if (reader.changed) throw new Error(`${from} changed while it was copied. Stop whatever writes to it`);
    if (reader.isIncomplete)
      throw new Error(`a file in ${from} has too many extended attributes to be copied`);
    await syncFileSystem(to);
    this.parts.closed.throwIfAborted();
  }

  private async measure(directory: string): Promise<number> {
    return (await measureTrees([directory], this.parts.closed)).get(directory) ?? 0;
  }

  /** Returns why the disk of `plain` cannot take a copy of `files`, or null if it can. */
  private async findShortage(files: string, plain: string): Promise<string | null> {
    const root = path.resolve(withoutGate(plain), '../../..');
    const reserve = diskReserve(root, { ...this.parts.settings, volumes: { trashMinFreeMb: 0 } });
    const { bavail, bsize } = fs.statfsSync(root);
    const missingMb = Math.ceil(((await this.measure(files)) + reserve.bytes - bavail * bsize) / MEGABYTE);
    return missingMb > 0 ? `the agent's disk is too full. Free ${missingMb} MB in ${root}` : null;
  }
}

async function removeVolume(directory: string): Promise<void> {
  endFreshness(directory);
  await removeTree(findGate(directory) ?? directory);
}
