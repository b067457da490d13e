import type { Checks } from '../../checks/checks.js';
import { Gate } from '../../holder/gate.js';
import { freezerOf } from '../../isolation/cgroups/freezer.js';
import type { Containers } from '../../isolation/containers.js';
import type { Container } from '../../isolation/types.js';
import { taskProcess } from '../../processes/names.js';
import type { VolumeUsers } from '../../volumes/users.js';
import { pauseCgroups, type Pause } from './pause.js';

export interface WriterParts {
  readonly containers: Containers;
  readonly users: VolumeUsers;
  readonly checks: Pick<Checks, 'suspend'>;
  readonly podExecutorOf: (container: Container) => Container | undefined;
}

/** The running containers that can write to volumes. */
export class Writers {
  private readonly parts: WriterParts;
  /** Two backups may have a writer in common, and the end of one pause would end the other. */
  private readonly turns: Gate = new Gate(1);

  constructor(parts: WriterParts) {
    this.parts = parts;
  }

  haveCgroups(directory: string): boolean {
    return this.of([directory]).every((one) => this.parts.containers.cgroup(one) !== undefined);
  }

  /** `work` may outlast the pause. Until the pause ends, checks are suspended and new writers wait. */
  whilePaused(directories: readonly string[], work: (pause: Pause) => Promise<void>): Promise<void> {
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
        const pause = await pauseCgroups(this.cgroupsOf(writers));
        pause.ended.then(release, release);
        await work(pause).finally(() => pause.end());
      } finally {
        release();
      }
    });
  }

  /** For a pause whose own process was killed together with the agent. */
  thaw(directories: readonly string[]): void {
    for (const cgroup of this.cgroupsOf(this.of(directories))) freezerOf(cgroup)?.thaw();
  }

  private cgroupsOf(writers: readonly Container[]): string[] {
    return writers.flatMap((one) => this.parts.containers.cgroup(one) ?? []);
  }

  /** The volumes of a pod belong to its executor. */
  private of(directories: readonly string[]): Container[] {
    const { containers, users, podExecutorOf } = this.parts;
    const direct = new Set(directories.flatMap((directory) => users.writersOf(directory)));
    return containers.running().filter((one) => direct.has(one) || direct.has(podExecutorOf(one) ?? one));
  }
}
