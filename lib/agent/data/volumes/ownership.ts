// Changes the owner of a volume's files when its tasks' user changes, as from the shared `nobody` to a team's own user.
import fs from 'node:fs';
import path from 'node:path';
import { NOBODY } from '../../../protocol/auth/index.js';
import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import { hasImage } from '../../../protocol/wire/index.js';
import { dismiss, giveFiles } from '../../common/confined/index.js';
import { protectsHardLinks } from '../../common/confined/read.js';
import type { Platform } from '../../common/platform/index.js';
import { isOwnerUid } from '../../common/platform/owner-users.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import { findGate } from './gates.js';

export interface OwnershipOptions {
  readonly platform: Pick<Platform, 'switchesUsers' | 'userIds'>;
  /** Returns the directories of the volumes to which the container writes, itself or through its pod. */
  readonly writtenBy: (container: Container) => readonly string[];
  /** Returns the directories of all persistent volumes that the container gets from its pod. */
  readonly sharedInPod: (container: Container) => readonly string[];
  /** Returns the containers that run or are starting. */
  readonly containers: () => readonly Container[];
}

/** How many entries of a volume's top directory are sampled to find who owns its files. */
const SAMPLED_ENTRIES = 100;

/**
 * Gives a volume's files to the task's user, if an earlier user owns them and the new one is a team's, a package's or
 * `nobody`.
 */
export class VolumeOwnership implements Isolator {
  private readonly options: OwnershipOptions;
  private readonly changing: WeakSet<Container> = new WeakSet();

  constructor(options: OwnershipOptions) {
    this.options = options;
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const { platform, writtenBy } = this.options;
    const { uid = 0, gid = 0 } = order;
    if (!platform.switchesUsers || process.platform !== 'linux' || uid === 0) return order;
    for (const directory of this.options.sharedInPod(container))
      checkNotOfOtherTeam(container, directory, uid);
    if (hasImage((container.task ?? container.executor)?.container)) return order;
    for (const directory of writtenBy(container).filter((one) => fs.existsSync(one))) {
      for (const former of this.formerUsers(container, directory, uid)) {
        this.checkMayChange(directory, former);
        this.changing.add(container);
        await giveFiles(directory, former, { uid, gid }, signal).finally(() =>
          this.changing.delete(container),
        );
        dismiss(findGate(directory) ?? directory, former);
      }
    }
    return order;
  }

  isProgressing(container: Container): boolean {
    return this.changing.has(container);
  }

  private formerUsers(container: Container, directory: string, uid: number): number[] {
    const nobody = this.options.platform.userIds(NOBODY)?.uid;
    const isOwner = isOwnerUid(uid);
    const top = fs.statSync(directory);
    const isShared = findGate(directory) !== undefined;
    // A shared volume that all may write is meant for several users.
    if ((!isOwner && uid !== nobody) || (isShared && (top.mode & 0o002) !== 0)) return [];
    // Only the task of a service or job takes over another team's files, since the right to apply a spec covers its
    // volumes. A framework is also offered the volumes of other teams in its role.
    const isOfSpec = container.frameworkId === ORCHESTRATOR_ID;
    const ofEntries = ownersOfEntries(directory);
    return [...new Set([...ofEntries, top.uid])].filter((former) => {
      if (former === uid) return false;
      if (former === nobody) return true;
      if (isOwnerUid(former)) return isOfSpec;
      return isOwner && isOfSpec && !isShared && former === top.uid && ofEntries.includes(former);
    });
  }

  private checkMayChange(directory: string, former: number): void {
    const { containers, writtenBy } = this.options;
    const isFormerWriter = (one: Container): boolean =>
      writtenBy(one).includes(directory) &&
      fs.statSync(one.sandbox, { throwIfNoEntry: false })?.uid === former;
    if (findGate(directory) !== undefined && containers().some(isFormerWriter))
      throw new Error(
        `the files of a shared volume belong to uid ${former}, and cannot go to this task's user while tasks of that uid write to them; ` +
          'apply all services of that volume as one team, stop them with `tepui services stop`, and start them again',
      );
    // Without the sysctl, a task could have hard-linked any file of the former user into the volume.
    if (!protectsHardLinks())
      throw new Error(
        `giving the files of uid ${former} in a volume to this task's user needs the sysctl fs.protected_hardlinks; set it to 1 on the agent's host`,
      );
  }
}

/** Returns whether a framework's container has a volume that a team's user owns, and which it must not take over. */
export function isOfTeam({ frameworkId }: Container, directory: string): boolean {
  return frameworkId !== ORCHESTRATOR_ID && isOwnerUid(fs.statSync(directory).uid);
}

/** Throws if a framework's task that is not root would get the volume of another team. */
export function checkNotOfOtherTeam(container: Container, directory: string, uid: number): void {
  if (uid === 0 || fs.statSync(directory).uid === uid || !isOfTeam(container, directory)) return;
  throw new Error(
    `a volume belongs to another team. To hand it over, run \`chown -hR ${uid}:${uid} ${directory}\` on its host`,
  );
}

/**
 * Returns the owners of some of the directory's entries. Its own owner says little, since a pod's executor takes it
 * over at each launch.
 */
function ownersOfEntries(directory: string): number[] {
  const listing = fs.opendirSync(directory);
  const uids: number[] = [];
  try {
    for (let entry; uids.length < SAMPLED_ENTRIES && (entry = listing.readSync()) !== null;) {
      const stats = fs.lstatSync(path.join(directory, entry.name), { throwIfNoEntry: false });
      if (stats !== undefined && entry.name !== 'lost+found') uids.push(stats.uid);
    }
  } finally {
    listing.closeSync();
  }
  return uids;
}
