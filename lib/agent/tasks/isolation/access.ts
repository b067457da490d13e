import fs from 'node:fs';
import type { Logger } from '../../../base/primitives/index.js';
import {
  admit,
  closeToOthers,
  makeRootInThread,
  openToAll,
  openToAllInThread,
} from '../../common/confined/index.js';
import type { SpawnOrder } from '../supervisor/port.js';
import type { SandboxSettings } from '../logs/settings.js';
import type { Platform } from '../../common/platform/index.js';
import { usersBelow } from '../../common/platform/process-users.js';
import type { Container, Isolator } from './types.js';

export interface AccessOptions {
  readonly settings: Pick<SandboxSettings, 'private' | 'readers'>;
  readonly platform: Pick<Platform, 'liveProcesses' | 'switchesUsers' | 'userIds'>;
  /** Returns the agent's directories that must be private: `meta`, and the private sandboxes and volumes. */
  readonly existing: () => readonly string[];
  /** Returns the other directories that a container needs access to: its volumes, and the sandbox of its pod's executor. */
  readonly sharedWith: (container: Container) => readonly string[];
  /** Returns the uids in the container's image to which its process may switch, if it starts as root. */
  readonly accountsOf: (container: Container) => readonly number[];
  readonly logger: Logger;
}

/** Closes each sandbox and volume to all Unix users except those of the containers that use it, and `sandboxes.readers`. */
export class AccessIsolator implements Isolator {
  private readonly options: AccessOptions;
  /** The directories to which each container has been admitted. */
  private readonly admitted: WeakMap<Container, readonly string[]> = new WeakMap();
  private readonly warned: Set<string> = new Set();

  constructor(options: AccessOptions) {
    this.options = options;
  }

  /** Closes the directories that earlier releases left open to all users, after admitting the users whose tasks run in them. */
  recover(containers: readonly Container[]): void {
    const { existing, sharedWith, platform } = this.options;
    const open = new Set(existing().filter(isOpenToOthers));
    const processes = open.size > 0 && platform.switchesUsers ? platform.liveProcesses() : [];
    for (const container of platform.switchesUsers ? containers : []) {
      const owner = ownerOf(container.sandbox);
      if (owner === undefined) continue;
      this.admitReaders(container.sandbox);
      const closing = [container.sandbox, ...sharedWith(container)].filter((one) => open.has(one));
      if (closing.length === 0) continue;
      const users = [owner, ...(container.pid === null ? [] : usersBelow(container.pid, processes))];
      for (const directory of closing) {
        if (!this.tryAdmit(directory, users)) open.delete(directory);
        else if (owner === 0) this.tryAdmit(directory, this.options.accountsOf(container));
      }
    }
    for (const directory of open) this.attempt(directory, () => closeToOthers(directory));
  }

  async prepare(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    await makeRootInThread(container.sandbox, order);
    if (this.options.settings.private) this.admitReaders(container.sandbox);
    else await openToAllInThread(container.sandbox);
    this.admitTo([container.sandbox, ...this.options.sharedWith(container)], container);
    return order;
  }

  /** Admits a running executor to the volumes of its new tasks. */
  update(container: Container): void {
    if (container.executor !== undefined) this.admitTo(this.options.sharedWith(container), container);
  }

  private admitTo(directories: readonly string[], container: Container): void {
    if (!this.options.platform.switchesUsers) return;
    const before = this.admitted.get(container) ?? [];
    this.admitted.set(container, directories);
    const added = directories.filter((directory) => !before.includes(directory));
    if (added.length === 0) return;
    const owner = ownerOf(container.sandbox) ?? 0;
    const accounts = owner === 0 ? this.options.accountsOf(container) : [];
    for (const directory of added) {
      // If the ACL cannot be set, open the directory to all, since the task cannot run without it.
      if (!this.tryAdmit(directory, [owner])) openToAll(directory);
      this.tryAdmit(directory, accounts);
    }
  }

  private admitReaders(sandbox: string): void {
    const { settings, platform } = this.options;
    if (!platform.switchesUsers || settings.readers.length === 0) return;
    const uids = settings.readers.flatMap((name) => {
      const uid = platform.userIds(name)?.uid;
      if (uid === undefined)
        this.warnOnce(`sandboxes.readers names ${name}, but this host has no such user`, {});
      return uid ?? [];
    });
    this.tryAdmit(sandbox, uids);
  }

  private tryAdmit(directory: string, uids: readonly number[]): boolean {
    const admitted = uids.length === 0 || this.attempt(directory, () => admit(directory, uids));
    if (admitted === false)
      this.warnOnce(
        'the file system has no POSIX ACLs: a directory that tasks of several users share stays open to all users, ' +
          "and neither sandboxes.readers nor an image's service accounts get access",
        { directory },
      );
    return admitted === true;
  }

  private attempt<T>(directory: string, change: () => T): T | undefined {
    try {
      return change();
    } catch (error) {
      this.options.logger.warn({ directory, error: String(error) }, 'cannot set who may enter a directory');
      return undefined;
    }
  }

  private warnOnce(message: string, fields: Record<string, string>): void {
    if (!this.warned.has(message)) this.options.logger.warn(fields, message);
    this.warned.add(message);
  }
}

function ownerOf(directory: string): number | undefined {
  return fs.statSync(directory, { throwIfNoEntry: false })?.uid;
}

/**
 * Whether others may read or enter the directory. A world-writable one does not count: no release created one, so its
 * owner chose that mode.
 */
function isOpenToOthers(directory: string): boolean {
  const mode = fs.statSync(directory, { throwIfNoEntry: false })?.mode ?? 0;
  return (mode & 0o005) !== 0 && (mode & 0o002) === 0;
}
