import { Semaphore } from '../../../../base/tools/index.js';
import type { Checks } from '../../../tasks/checks/checks.js';
import { freezerOf, type Freezable } from '../../../tasks/isolation/cgroups/freezer.js';
import { markOf, type Containers } from '../../../tasks/isolation/containers.js';
import type { Container } from '../../../tasks/isolation/types.js';
import { identityOf, type Platform } from '../../../common/platform/index.js';
import { taskProcess } from '../../../tasks/processes/names.js';
import type { VolumeDirectoryUsers } from '../../volumes/users.js';
import { pauseContainers, type BackupPause } from './pause.js';

export interface WriterParts {
  readonly containers: Containers;
  readonly platform: Platform;
  readonly users: VolumeDirectoryUsers;
  readonly checks: Pick<Checks, 'suspend'>;
  readonly podExecutorOf: (container: Container) => Container | undefined;
}

/** Finds and pauses the running containers that can write to given volumes. */
export class Writers {
  private readonly parts: WriterParts;
  /** Allows one pause at a time. Two backups may share a writer, which the end of either pause would thaw. */
  private readonly turns: Semaphore = new Semaphore(1);

  constructor(parts: WriterParts) {
    this.parts = parts;
  }

  /**
   * Freezes the volumes' writers and runs `work`, which may outlast the pause. During the pause, checks are suspended
   * and new writers wait.
   */
  whilePaused(directories: readonly string[], work: (pause: BackupPause) => Promise<void>): Promise<void> {
    const { containers, users, checks } = this.parts;
    return this.turns.run(async () => {
      const writers = this.of(directories);
      const releases = [
        ...directories.map((directory) => users.holdAgainstWriters(directory, () => {})),
        checks.suspend((task) => writers.some((one) => one === containers.get(taskProcess(task)))),
      ];
      const release = (): void => {
        for (const one of releases.splice(0)) one();
      };
      try {
        const pause = await pauseContainers(this.processesOf(writers));
        pause.ended.then(release, release);
        try {
          await work(pause);
        } finally {
          await pause.end();
        }
      } finally {
        release();
      }
    });
  }

  /** Thaws the volumes' writers, in case the pausing process was killed together with the agent. */
  thaw(directories: readonly string[]): void {
    for (const target of this.processesOf(this.of(directories))) freezerOf(target).thaw();
  }

  private processesOf(writers: readonly Container[]): Freezable[] {
    const { containers, platform } = this.parts;
    return writers.map((one): Freezable => {
      const cgroup = containers.cgroup(one);
      if (cgroup !== undefined) return { id: one.id, cgroup };
      const leader = identityOf(platform, one.pid!);
      return { id: one.id, task: { ...(leader && { leader }), leaderIsOurs: false, mark: markOf(one) } };
    });
  }

  /** Returns the running containers that write to the volumes, including all tasks of a pod whose executor does. */
  private of(directories: readonly string[]): Container[] {
    const { containers, users, podExecutorOf } = this.parts;
    const direct = new Set(directories.flatMap((directory) => users.writersOf(directory)));
    return containers.running().filter((one) => direct.has(one) || direct.has(podExecutorOf(one) ?? one));
  }
}
