import { MEGABYTE, TepuiError, memberOf, type Logger } from '../../base/primitives/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import { hasLowDisk, lowDiskBudget } from '../../consensus/state/index.js';
import type { SpaceState } from '../../consensus/storage/index.js';

/** The part of a data directory's space check that is needed here. */
export interface WatchedSpace {
  readonly state: SpaceState;
  check(): Promise<SpaceState>;
}

/** Warns of this master's low disk, in its log and in the cluster's status. */
export class SpaceWatch {
  private readonly space: WatchedSpace;
  private readonly logger: Logger;
  private wasAmple = true;

  constructor(space: WatchedSpace, logger: Logger) {
    this.space = space;
    this.logger = logger;
  }

  /** Rejects with STORAGE when the data directory cannot be examined, because it or its disk is gone. */
  async check(): Promise<void> {
    const { kind } = await this.space.check().catch((cause: Error) => {
      throw new TepuiError('STORAGE', `cannot read the free space of the data directory: ${cause.message}`, {
        cause,
      });
    });
    const isAmple = kind === 'ample';
    if (isAmple === this.wasAmple) return;
    this.wasAmple = isAmple;
    if (isAmple) this.logger.info({}, 'the disk has enough free space again');
    else for (const warning of this.warnings()) this.logger.warn({}, warning);
  }

  /** For whoever asks how the group is. */
  warnings(): string[] {
    const { state } = this.space;
    if (state.kind === 'ample') return [];
    const free = Math.floor(state.freeBytes / MEGABYTE);
    return [
      `its disk is nearly full (${free} MiB free): free some space, since new work is refused unless a majority of the masters has enough`,
    ];
  }
}

/** What a master announces as its memory budget. */
export function announcedBudget(space: SpaceState, budgetBytes: number): number {
  return space.kind === 'ample' ? budgetBytes : lowDiskBudget(space.freeBytes);
}

/** The leader warns for those who cannot: a full disk is what ends a member, and its last word stands. */
export function absentWithoutSpace(replica: Pick<Replica, 'stateMachine' | 'status'>): string[] {
  const { role, members } = replica.status();
  if (role !== 'leader') return [];
  return replica.stateMachine.cluster
    .members()
    .filter(hasLowDisk)
    .map(({ node }) => memberOf(node))
    .filter((id) => !members.some((one) => one.id === id && one.connected))
    .map(
      (id) =>
        `the disk of ${id} was nearly full when it last reported: free some space and start it, or remove it`,
    );
}
