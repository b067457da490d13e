// A container chooses the owners and modes of its sandbox and volumes, and its uids also belong to accounts on the
// host. Only a parent directory can keep those accounts out. A container gets its files by mounts, so it needs no
// access to that parent.
import fs from 'node:fs';
import type { Logger } from '../../../base/primitives/index.js';
import { Semaphore } from '../../../base/tools/index.js';
import { hasImage } from '../../../protocol/wire/index.js';
import { admitOnly, admitOnlyInThread, makeRoot, openToAll } from '../../common/confined/index.js';
import type { Platform } from '../../common/platform/index.js';
import { usersBelow } from '../../common/platform/process-users.js';
import type { SpawnOrder } from '../supervisor/port.js';
import type { Container, Isolator } from './types.js';

export interface ParentDirectoryOptions {
  readonly platform: Pick<Platform, 'liveProcesses' | 'userIds'>;
  /** The directory above all sandboxes. */
  readonly ofSandboxes: string;
  /** Returns the parent directories of the volumes that exist at the agent's start. A returned directory may be missing. */
  readonly ofVolumes: () => readonly string[];
  /** The directories above a container's sandbox and volumes. */
  readonly usedBy: (container: Container) => readonly string[];
  /** Returns the names of the accounts that may always pass through a directory. `*` opens it to all. */
  readonly accountsFor: (parent: string) => readonly string[];
  /** Whether the agent can run images. If not, it has no containers' data to protect, and leaves the directories open. */
  readonly runsImages: () => boolean;
  readonly logger: Logger;
}

/** The uids of a task without an image, and the parent directories that they must be able to enter. */
interface Passage {
  readonly uids: readonly number[];
  readonly parents: readonly string[];
}

/** Closes the parents of sandboxes and volumes to all but root, configured accounts and the users of tasks without an image. */
export class ParentDirectories implements Isolator {
  private readonly options: ParentDirectoryOptions;
  private readonly passages: Map<Container, Passage> = new Map();
  /** Maps each parent directory, and then each uid, to the number of running containers that need that uid to enter it. */
  private readonly counts: Map<string, Map<number, number>> = new Map();
  /** Serializes the ACL changes that run in a thread. Each change uses the `counts` at the time of its turn. */
  private readonly changes: Semaphore = new Semaphore(1);
  private runsImages = false;
  private hasWarned = false;

  constructor(options: ParentDirectoryOptions) {
    this.options = options;
  }

  /** Closes the directories, and admits the users of running tasks, including any that a task has switched to from root. */
  recover(containers: readonly Container[]): void {
    const { platform, ofSandboxes, ofVolumes, usedBy } = this.options;
    this.runsImages = this.options.runsImages();
    const onHost = containers.filter((one) => !isInImage(one));
    const processes = this.runsImages && onHost.length > 0 ? platform.liveProcesses() : [];
    for (const container of onHost) {
      const owner = fs.statSync(container.sandbox, { throwIfNoEntry: false })?.uid ?? 0;
      const running = container.pid === null ? [] : usersBelow(container.pid, processes);
      this.replace(container, { uids: [owner, ...running], parents: usedBy(container) });
    }
    this.attempt(ofSandboxes, () => makeRoot(ofSandboxes));
    for (const parent of [ofSandboxes, ...ofVolumes()]) if (fs.existsSync(parent)) this.tryApply(parent);
  }

  async prepare(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    const parents = this.options.usedBy(container);
    if (!isInImage(container)) this.replace(container, { uids: [order.uid ?? 0], parents });
    else if (!this.runsImages) {
      // The tools for images were installed after the agent's start.
      this.runsImages = true;
      for (const parent of this.counts.keys()) this.tryApply(parent);
    }
    for (const parent of new Set(parents)) await this.applyInThread(parent);
    return order;
  }

  /** Admits a running executor to the parents of its new tasks' volumes. */
  update(container: Container): void {
    const before = this.passages.get(container);
    if (container.executor === undefined || before === undefined) return;
    const added = this.options.usedBy(container).filter((parent) => !before.parents.includes(parent));
    if (added.length === 0) return;
    this.replace(container, { uids: before.uids, parents: [...before.parents, ...added] });
    for (const parent of added) {
      // Apply at once, since the executor gets its task now. Apply again, since a change in a thread may overwrite this one.
      this.tryApply(parent);
      this.applySoon(parent);
    }
  }

  vacate(container: Container): void {
    for (const parent of this.replace(container, undefined)) this.applySoon(parent);
  }

  /** Resolves when the changes that `vacate` has begun are written. */
  destroy(): Promise<void> {
    return this.changes.run(() => Promise.resolve());
  }

  /** Sets the uids and directories that a container needs. Returns the directories that some uid no longer needs. */
  private replace(container: Container, passage: Passage | undefined): Set<string> {
    const before = this.passages.get(container);
    if (passage === undefined) this.passages.delete(container);
    else this.passages.set(container, passage);
    this.count(passage, 1);
    return this.count(before, -1);
  }

  private count(passage: Passage | undefined, change: 1 | -1): Set<string> {
    const lost = new Set<string>();
    for (const parent of passage?.parents ?? []) {
      const counts = this.countsOf(parent);
      for (const uid of passage!.uids.filter((one) => one !== 0)) {
        counts.set(uid, (counts.get(uid) ?? 0) + change);
        if (counts.get(uid) === 0 && counts.delete(uid)) lost.add(parent);
      }
    }
    return lost;
  }

  private countsOf(parent: string): Map<number, number> {
    if (!this.counts.has(parent)) this.counts.set(parent, new Map());
    return this.counts.get(parent)!;
  }

  /** Returns the users that may enter the directory, or null if all may. */
  private usersOf(parent: string): number[] | null {
    const { platform, accountsFor } = this.options;
    const [accounts, ofTasks] = [accountsFor(parent), this.countsOf(parent).keys()];
    if (!this.runsImages || accounts.includes('*')) return null;
    return [...ofTasks, ...accounts.flatMap((name) => platform.userIds(name)?.uid ?? [])];
  }

  /** Sets the directory's ACL in a thread, so that starts and exits do not block the event loop. Falls back to `apply`. */
  private applyInThread(parent: string): Promise<void> {
    return this.changes.run(async () => {
      const uids = this.usersOf(parent);
      if (uids === null || !(await admitOnlyInThread(parent, uids))) this.apply(parent);
    });
  }

  private applySoon(parent: string): void {
    this.applyInThread(parent).catch((error: unknown) => this.failed(parent, error));
  }

  private apply(parent: string): void {
    const uids = this.usersOf(parent);
    if (uids === null) return openToAll(parent);
    if (admitOnly(parent, uids)) return;
    openToAll(parent);
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.options.logger.warn(
      { directory: parent },
      "the file system has no POSIX ACLs, so the host's accounts can reach containers' files while a task without an image runs",
    );
  }

  private tryApply(parent: string): void {
    this.attempt(parent, () => this.apply(parent));
  }

  private attempt(directory: string, change: () => void): void {
    try {
      change();
    } catch (error) {
      this.failed(directory, error);
    }
  }

  private failed(directory: string, error: unknown): void {
    this.options.logger.warn({ directory, error: String(error) }, 'cannot set who may enter a directory');
  }
}

function isInImage({ task, executor }: Container): boolean {
  return hasImage((task ?? executor)?.container);
}
