import type { Timers } from '../base/index.js';
import type { RaftNode } from '../raft/index.js';

/** Without a commit for so long, no entry is about to take news along; or those who were sent the last one are slow. */
export const NEWS_PAUSE_MS = 2;
/** Watches of clients at a spare member are told of a write by so much later at most. */
export const NEWS_DELAY_MS: number = 4 * NEWS_PAUSE_MS;

/**
 * Says when a leader has kept something back for long enough: news of the commit index, and with them the entries for spare
 * peers (`lib/raft/thrift.ts`). One timer, which is never cancelled: that would be work for every commit.
 */
export class HeldNews {
  private readonly timers: Timers;
  private readonly raft: Pick<RaftNode, 'newsHeld' | 'view'>;
  private readonly due: () => void;
  private timed = false;
  private stopped = false;
  /** As it was when the timer began. */
  private commit = 0;
  /** Since nothing was kept back, in whole pauses. */
  private heldMs = 0;

  constructor(timers: Timers, raft: Pick<RaftNode, 'newsHeld' | 'view'>, due: () => void) {
    this.timers = timers;
    this.raft = raft;
    this.due = due;
  }

  stop(): void {
    this.stopped = true;
  }

  /** At the end of each turn. */
  watch(): void {
    if (this.raft.newsHeld === 'none') this.heldMs = 0;
    else if (!this.timed) {
      this.timed = true;
      this.commit = this.raft.view.commit;
      this.timers.after(NEWS_PAUSE_MS, this.look);
    }
  }

  private readonly look = (): void => {
    this.timed = false;
    if (this.stopped) return;
    this.heldMs += NEWS_PAUSE_MS;
    if (this.raft.view.commit === this.commit || this.heldMs >= NEWS_DELAY_MS) this.due();
    this.watch();
  };
}
