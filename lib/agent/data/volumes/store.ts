import fs from 'node:fs';
import path from 'node:path';
import { must, type AgentId, type Logger } from '../../../base/primitives/index.js';
import { syncDirectorySync } from '../../../base/tools/index.js';
import {
  isSharedVolumeId,
  type VolumeDirectory,
  type api,
  type mesos,
} from '../../../protocol/wire/index.js';
import { closeToOthers, makeRoot, openToAll, removeTree } from '../../common/confined/index.js';
import type { AgentMessage } from '../../common/link.js';
import { agentDirectory, fileName, directoriesIn } from '../../common/names.js';
import { VolumeDescriptions } from './descriptions.js';
import { COPIED, endFreshness, finishFill, hasEntries, markFresh, newStagingPath } from './first-content.js';
import { behindGate, findGate, isGate, withoutGate } from './gates.js';
import type { SetMemberFiles, SetMembers } from './set-members.js';
import type { VolumeSettings } from './settings.js';
import { AgentTrash, type TrashCause, type TrashPorts } from './trash.js';

/** The suffixes of a volume's former content during a swap, and of a staging directory. Both lie beside the volume. */
const REPLACED = '.replaced';
const STAGING = /\.import-[0-9a-f]+$/;

/** Manages the directories of persistent volumes. Each is created at first use, and removed only when the masters ask. */
export class VolumeStore {
  readonly trash: AgentTrash;
  readonly descriptions: VolumeDescriptions;
  private members: SetMembers | undefined;
  private readonly dataDir: string;
  private readonly agentId: () => AgentId | null;
  private readonly settings: VolumeSettings;
  private readonly logger: Logger;
  private readonly deleting: Set<string> = new Set();
  private send: ((message: AgentMessage) => void) | null = null;

  constructor(dataDir: string, agentId: () => AgentId | null, settings: VolumeSettings, ports: TrashPorts) {
    this.settings = settings;
    this.dataDir = dataDir;
    this.agentId = agentId;
    this.logger = ports.logger;
    this.trash = new AgentTrash(settings, ports);
    this.descriptions = new VolumeDescriptions(path.join(agentDirectory(dataDir).meta, 'volumes'));
  }

  use(members: SetMembers): void {
    this.members = members;
  }

  connected(send: (message: AgentMessage) => void): void {
    this.send = send;
  }

  disconnected(): void {
    this.send = null;
  }

  describe(volume: VolumeDirectory, resource: mesos.Resource): void {
    try {
      this.descriptions.set(this.plainPathOf(volume), resource);
    } catch (error) {
      this.logger.warn({ volume: volume.id, error: String(error) }, 'cannot record the owner of a volume');
    }
  }

  pathOf(volume: VolumeDirectory): string {
    const plain = this.plainPathOf(volume);
    return this.members?.find(plain)?.directory ?? plain;
  }

  /** Returns access to the volume's files in its copy set, or undefined if the volume has no copies. */
  findMember(volume: VolumeDirectory): SetMemberFiles | undefined {
    return this.members?.find(this.plainPathOf(volume));
  }

  /**
   * Returns the volume's directory outside a copy set. It includes the agent id, since agents may share a disk and
   * `instance` is unique only per agent.
   */
  plainPathOf({ id, instance, root }: VolumeDirectory): string {
    const agentId = must(this.agentId(), 'only a registered agent has volumes');
    const plain = path.join(
      root || this.dataDir,
      'volumes',
      fileName(agentId),
      `${fileName(id)}@${instance}`,
    );
    return isSharedVolumeId(id) ? behindGate(plain) : plain;
  }

  /** Returns the volume directories to close to other users: all in the data directory, but only this agent's on `disks`. */
  privateDirectories(disks: readonly string[]): string[] {
    return this.settings.private ? this.tops(disks) : [];
  }

  /** Returns the directories of all volumes, and those beside them, such as workspaces and staging directories. */
  directories(disks: readonly string[]): string[] {
    return this.tops(disks).flatMap(passGate);
  }

  private tops(disks: readonly string[]): string[] {
    return this.parents(disks).flatMap(directoriesIn);
  }

  /** Returns the parent directories of this agent's volumes, under its present and former ids. They need not exist. */
  allParents(disks: readonly string[]): string[] {
    return this.parents(disks, this.descriptions.agentIds());
  }

  private parents(disks: readonly string[], formerIds: readonly string[] = []): string[] {
    const agentId = this.agentId();
    const ids = agentId === null ? formerIds : [...formerIds, fileName(agentId)];
    const onDisks = disks.flatMap((root) => ids.map((id) => path.join(root, 'volumes', id)));
    return [...new Set([...directoriesIn(path.join(this.dataDir, 'volumes')), ...onDisks])];
  }

  /** Cleans up after the previous agent process: undoes unfinished imports, and finishes filling volumes from images. */
  recover(disks: readonly string[]): void {
    this.trash.load(this.allParents(disks));
    for (const parent of this.parents(disks)) this.recoverIn(parent);
  }

  recoverIn(parent: string): void {
    for (const left of directoriesIn(parent).flatMap(passGate)) {
      if (left.endsWith(REPLACED)) this.endSwap(left.slice(0, -REPLACED.length));
      if (left.endsWith(COPIED))
        finishFill(left.slice(0, -COPIED.length)).catch((error: unknown) =>
          this.logger.warn({ directory: left, error: String(error) }, 'cannot finish filling a volume'),
        );
      if (STAGING.test(left))
        removeTree(left).catch((error: unknown) =>
          this.logger.warn({ directory: left, error: String(error) }, 'cannot delete what an import left'),
        );
    }
  }

  exists(volume: VolumeDirectory): boolean {
    undoSwap(this.pathOf(volume));
    return fs.existsSync(this.pathOf(volume));
  }

  isEmpty(volume: VolumeDirectory): boolean {
    this.checkRoot(volume);
    return !this.exists(volume) || !hasEntries(this.pathOf(volume));
  }

  /** Creates a staging directory beside the volume, and the volume itself if it is missing. Returns the staging path. */
  stage(volume: VolumeDirectory): string {
    const staging = newStagingPath(this.open(volume));
    makeRoot(staging);
    if (isSharedVolumeId(volume.id)) openToAll(staging);
    return staging;
  }

  /** Creates a staging directory beside the volume, but not a missing volume itself, on which tasks would start. */
  stageBeside(volume: VolumeDirectory): string {
    this.checkRoot(volume);
    const directory = this.pathOf(volume);
    const staging = newStagingPath(directory);
    for (const one of [path.dirname(withoutGate(directory)), findGate(directory) ?? [], staging].flat())
      makeRoot(one);
    return staging;
  }

  /**
   * Makes `staging` the volume's directory, and puts the former one in the trash. After a crash the volume has either
   * all old or all new files.
   */
  swap(volume: VolumeDirectory, staging: string, cause: TrashCause = 'import'): void {
    const member = this.findMember(volume);
    member?.check();
    member?.beforeWrite();
    if (member !== undefined && !this.exists(volume)) makeRoot(member.directory);
    const directory = this.open(volume);
    if (findGate(directory) === undefined) this.setPrivacy(staging);
    this.endSwap(directory);
    fs.renameSync(directory, directory + REPLACED);
    try {
      fs.renameSync(staging, directory);
    } finally {
      undoSwap(directory);
    }
    syncDirectorySync(path.dirname(directory));
    endFreshness(directory);
    this.endSwap(directory, cause);
  }

  /** Moves the files that a swap replaced to the trash. If that fails, they stay beside the volume until the next try. */
  private endSwap(directory: string, cause?: TrashCause): void {
    const warn = (error: unknown): void =>
      this.logger.warn({ directory, error: String(error) }, 'cannot remove the former files of a volume');
    undoSwap(directory);
    try {
      this.keepInTrash(directory, directory + REPLACED, cause);
      if (!fs.existsSync(directory + REPLACED)) return;
      const rest = newStagingPath(directory);
      fs.renameSync(directory + REPLACED, rest);
      removeTree(rest).catch(warn);
    } catch (error) {
      warn(error);
    }
  }

  private keepInTrash(directory: string, files: string, cause?: TrashCause): void {
    if (!mayHaveEntries(files)) return;
    const member = this.findMemberAt(directory);
    if (member !== undefined) member.discard(files, cause);
    else this.trash.put(directory, files, this.descriptions.get(directory), cause);
  }

  private findMemberAt(directory: string): SetMemberFiles | undefined {
    const members = this.members?.plainPaths().map((plain) => this.members?.find(plain));
    return members?.find((one) => one?.directory === directory);
  }

  /** Applies the setting `private` to a directory. A world-writable one stays open, since its owner chose that. */
  private setPrivacy(directory: string): void {
    if (!this.settings.private) openToAll(directory);
    else if ((fs.statSync(directory).mode & 0o002) === 0) closeToOthers(directory);
  }

  /**
   * Lists the volumes under this host's present and former agent ids, newest first. Only the masters can tell which
   * under the present id are orphans. `removedIds` are the ids that an emptied data directory has forgotten.
   */
  possibleOrphans(
    disks: readonly string[] = [],
    removedIds: readonly string[] = [],
  ): api.VolumeAnswerOrphan[] {
    const own = fileName(this.agentId() ?? '');
    const parents = this.parents(disks, [...this.descriptions.agentIds(), ...removedIds.map(fileName)]);
    const plainOnes = parents.flatMap(directoriesIn).flatMap(passGate);
    return [...new Set([...plainOnes, ...(this.members?.plainPaths() ?? [])])]
      .flatMap((found) => {
        const directory = this.members?.find(found)?.directory ?? found;
        const plain = withoutGate(found);
        const formerId = path.basename(path.dirname(plain));
        const [, id, instance] = /^(.+)@(\d+)$/.exec(path.basename(plain)) ?? [];
        if (id === undefined || this.deleting.has(directory)) return [];
        return { former_agent_id: formerId, id, directory, instance: Number(instance) };
      })
      .sort((a, b) => b.instance - a.instance)
      .map((one) => (one.former_agent_id === own ? one : { ...one, instance: 0 }));
  }

  /** Makes an orphaned directory the volume's content, if the volume is empty. Repeating it changes nothing. */
  adopt(volume: VolumeDirectory, directory: string): void {
    if (this.exists(volume) && !this.isEmpty(volume)) return;
    const orphan = this.possibleOrphans().find((one) => one.directory === directory);
    if (orphan === undefined && this.exists(volume)) return;
    if (orphan === undefined) throw new Error(`the agent has no orphaned volume ${directory}`);
    const gate = findGate(orphan.directory);
    const member = this.findMemberAt(directory);
    if (this.findMember(volume) !== undefined)
      throw new Error(
        `volume ${volume.id} has copies; remove \`copies\` from its spec until it has adopted the orphan`,
      );
    if (member !== undefined && (gate !== undefined) !== isSharedVolumeId(volume.id))
      throw new Error(
        `${directory} had copies, so only a volume of the same kind, shared or not, can adopt it`,
      );
    if (member !== undefined) return member.reassign(volume, this.plainPathOf(volume));
    if (gate !== undefined && !isSharedVolumeId(volume.id)) this.setPrivacy(orphan.directory);
    fs.renameSync(orphan.directory, this.open(volume));
    for (const one of [this.pathOf(volume), orphan.directory]) endFreshness(one);
    for (const moved of [this.pathOf(volume), orphan.directory]) syncDirectorySync(path.dirname(moved));
    if (gate !== undefined && !hasEntries(gate)) fs.rmdirSync(gate);
    this.logger.info({ directory: orphan.directory }, 'adopted an orphaned volume');
  }

  /**
   * Returns the volume's directory, and creates it if it is missing. With `mayBeFilled`, an image may fill a new
   * volume.
   */
  open(volume: VolumeDirectory, mayBeFilled = false): string {
    const directory = this.pathOf(volume);
    if (this.exists(volume)) return directory;
    this.checkRoot(volume);
    if (this.findMember(volume) !== undefined)
      throw new Error(
        `${directory} of volume ${volume.id} is missing; fail over to a copy, or restore a backup`,
      );
    const top = findGate(directory) ?? directory;
    makeRoot(path.dirname(top));
    if (top !== directory) makeRoot(top);
    if (mayBeFilled) markFresh(directory);
    makeRoot(directory);
    // Whatever the umask, tasks of other users must be able to reach the volume. `ParentDirectories` lets them through
    // its parent.
    openToAll(path.join(top, '../..'));
    if (top !== directory) openToAll(directory);
    if (!this.settings.private) openToAll(top);
    // Sync the parents too, or a power failure could lose the volume along with files that a task has synced.
    for (const parent of ['.', '..', '../..', '../../..']) syncDirectorySync(path.join(top, parent));
    return directory;
  }

  /**
   * Deletes a destroyed volume, and tells the masters once its directory is gone. They ask again until then. Never
   * rejects.
   */
  async delete(volume: VolumeDirectory): Promise<void> {
    const directory = this.plainPathOf(volume);
    if (this.deleting.has(directory)) return;
    this.deleting.add(directory);
    try {
      const member = this.findMember(volume);
      if (member !== undefined && !(await member.remove())) return;
      this.checkRoot(volume);
      endFreshness(directory);
      await finishFill(directory);
      this.keepInTrash(directory, directory, 'removal');
      await removeTree(findGate(directory) ?? directory);
      this.descriptions.delete(directory);
      this.logger.info({ directory }, 'removed a destroyed volume');
      this.send?.({ ...volume, kind: 'volumeDeleted' });
    } catch (error) {
      this.logger.warn({ directory, error: String(error) }, 'cannot delete a destroyed volume');
    } finally {
      this.deleting.delete(directory);
    }
  }

  checkRoot(volume: VolumeDirectory): void {
    const { id, root } = volume;
    this.findMember(volume)?.check();
    if (root !== '' && !fs.existsSync(root)) throw new Error(`the disk ${root} of volume ${id} is missing`);
  }
}

/** Returns whether the directory has entries, or cannot be read: a task can close its volume to an agent without root. */
function mayHaveEntries(directory: string): boolean {
  try {
    return hasEntries(directory);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT';
  }
}

function passGate(directory: string): string[] {
  return isGate(directory) ? directoriesIn(directory) : [directory];
}

export function undoSwap(directory: string): void {
  if (!fs.existsSync(directory) && fs.existsSync(directory + REPLACED))
    fs.renameSync(directory + REPLACED, directory);
}
