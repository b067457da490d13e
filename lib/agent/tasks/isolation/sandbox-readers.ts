import fs from 'node:fs';
import path from 'node:path';
import { admit, dismiss } from '../../common/confined/index.js';
import { directoriesIn, listSandboxes, type AgentDirectory } from '../../common/names.js';
import type { SpawnOrder } from '../supervisor/port.js';
import type { Container, Isolator } from './types.js';

/** Admits the user of each container with `readsSandboxes` to all sandboxes, for as long as the container lasts. */
export class SandboxReaders implements Isolator {
  private readonly directory: AgentDirectory;
  private readonly uids: Map<Container, number> = new Map();

  constructor(directory: AgentDirectory) {
    this.directory = directory;
  }

  recover(containers: readonly Container[]): void {
    for (const one of containers.filter(isReader))
      this.uids.set(one, fs.statSync(one.sandbox, { throwIfNoEntry: false })?.uid ?? 0);
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    const { sandbox } = container;
    if (this.uids.size > 0)
      for (const one of [path.dirname(sandbox), sandbox]) admit(one, [...this.uids.values()]);
    if (!isReader(container)) return order;
    const { uid = 0 } = order;
    if (!admit(path.dirname(sandbox), [uid]))
      throw new Error(
        `readsSandboxes needs POSIX ACLs, which ${this.directory.tasks} lacks; run it as root instead`,
      );
    this.uids.set(container, uid);
    this.eachDirectory((one) => admit(one, [uid]));
    return order;
  }

  destroy(container: Container): void {
    const uid = this.uids.get(container);
    this.uids.delete(container);
    if (uid !== undefined && ![...this.uids.values()].includes(uid))
      this.eachDirectory((one) => dismiss(one, uid));
  }

  /** Visits each framework's directory and each sandbox. `ParentDirectories` controls access to the directory above them. */
  private eachDirectory(change: (directory: string) => void): void {
    const { tasks } = this.directory;
    for (const one of [...directoriesIn(tasks), ...listSandboxes(this.directory)]) {
      try {
        change(one);
      } catch (error) {
        // An old sandbox may be removed concurrently, on another thread.
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      }
    }
  }
}

/** Whether the container may read all sandboxes. Never on an agent that is not root, which runs all tasks as one user. */
function isReader({ launch }: Container): boolean {
  return launch.reads_sandboxes === true && process.getuid?.() === 0;
}
