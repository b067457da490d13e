import { TepuiError, memberOf, type Logger } from '../base/index.js';
import type { Replica } from '../replica/index.js';
import type { SpaceState } from '../storage/index.js';

const MIB = 2 ** 20;

/** What a member tells the group when its disk is full; 0 would mean that it told nothing. */
export const NO_ROOM_BYTES = 1;

/** The space of a data folder, as far as it is asked for here. */
export interface WatchedSpace {
  readonly state: SpaceState;
  check(): Promise<SpaceState>;
}

/**
 * Says whose disk runs full. One is enough for the whole group to refuse growth, and the refusal names none: it is a
 * result of the machine, which knows budgets only.
 */
export class SpaceWatch {
  private readonly space: WatchedSpace;
  private readonly logger: Logger;
  private wasAmple = true;

  constructor(space: WatchedSpace, logger: Logger) {
    this.space = space;
    this.logger = logger;
  }

  /** Rejects with STORAGE when the folder cannot be looked at: it is gone, or its disk is. */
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
    const free = Math.floor(state.freeBytes / MIB);
    return [
      `its disk is nearly full (${free} MiB free): the cluster refuses writes that add data until space is freed`,
    ];
  }
}

/** The leader warns for those who cannot: a full disk is what ends a member, and its last word stands. */
export function absentWithoutRoom(replica: Pick<Replica, 'machine' | 'status'>): string[] {
  const { role, members } = replica.status();
  if (role !== 'leader') return [];
  return replica.machine.cluster
    .members()
    .filter(({ memoryBudgetBytes }) => memoryBudgetBytes === NO_ROOM_BYTES)
    .map(({ node }) => memberOf(node))
    .filter((id) => !members.some((one) => one.id === id && one.connected))
    .map(
      (id) =>
        `the disk of ${id} was nearly full when it last reported: the cluster refuses writes that add data until it returns with free space or is removed`,
    );
}
