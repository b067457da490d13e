import { TepuiError } from '../../../base/primitives/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import type { VolumeDirectory } from '../../../protocol/wire/index.js';
import type { SetMemberFiles, SetMembers } from '../volumes/set-members.js';
import type { LocalCopySet } from './copy-set.js';
import type { CopySets } from './copy-sets.js';

/** Tells `VolumeStore` where the volumes in copy sets are. As an isolator, it lets their tasks start only on the primary. */
export class CopiedVolumes implements SetMembers, Isolator {
  private readonly sets: CopySets;
  private readonly plainPathsOf: (container: Container) => readonly string[];

  constructor(sets: CopySets, plainPathsOf: (container: Container) => readonly string[]) {
    this.sets = sets;
    this.plainPathsOf = plainPathsOf;
  }

  plainPaths(): string[] {
    return this.sets.all().flatMap(({ members }) => members.all.map(({ plain }) => plain));
  }

  find(plain: string): SetMemberFiles | undefined {
    const found = this.sets.findMember(plain);
    if (found === undefined) return undefined;
    const { set, member } = found;
    return {
      directory: set.members.directoryOf(member),
      check: () => checkUsable(set),
      beforeWrite: () => {
        if (set.isSealed)
          throw new TepuiError(
            'VOLUME_IN_USE',
            'the volume is sealed for a shutdown of its host; try again when the host is back',
          );
        set.writers++;
      },
      discard: (files, cause) => set.members.discard(member, files, cause),
      remove: () => set.remove(member),
      reassign: (volume: VolumeDirectory, to: string) =>
        set.reassign(member, { ...member, volume, plain: to }),
    };
  }

  /** Throws unless this agent is the primary of the task's copy sets. It first waits for a promotion that is under way. */
  prepare(container: Container, order: SpawnOrder): SpawnOrder | Promise<SpawnOrder> {
    const { copy_sets: named } = container.launch;
    if (named.length === 0) return this.restart(container, order);
    return Promise.all(named.map(async ({ id }) => this.sets.get(id)?.settled())).then(() => {
      for (const { id, epoch } of named) {
        const set = this.sets.get(id);
        if (set === undefined)
          throw new Error('the agent does not have the volumes, and is not their primary');
        set.checkEpoch(epoch);
        checkUsable(set);
      }
      return this.restart(container, order);
    });
  }

  restart(container: Container, order: SpawnOrder): SpawnOrder {
    if (this.sets.all().length === 0) return order;
    for (const { set } of this.plainPathsOf(container).flatMap(
      (plain) => this.sets.findMember(plain) ?? [],
    )) {
      checkUsable(set);
      set.writers++;
    }
    return order;
  }
}

function checkUsable(set: LocalCopySet): void {
  set.checkPrimary();
  if (!set.isOpen) throw new Error(`the file system of the volumes is not mounted: ${set.status().fault}`);
}
