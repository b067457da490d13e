import { KILOBYTE, MEGABYTE, TEAM_SHARES } from '../../../base/primitives/index.js';

const { watches, subtreeMb, unreadWatchMb } = TEAM_SHARES;

/** A limit for one master, and the part of it that one team may use. */
export interface SharedLimit {
  readonly total: number;
  readonly share: number;
}

export interface WatchLimits {
  /** The memory for the history of changes, which is allocated and dropped in chunks. */
  readonly historyBytes: number;
  readonly chunkBytes: number;
  /** The limit on open calls of Watch and ReadSubtree together. */
  readonly streams: SharedLimit;
  /** The largest subtree that can be read or watched. Its bytes are those of its paths and data. */
  readonly subtreeZnodes: number;
  readonly subtreeBytes: number;
  /** The limit on the total size of one znode's child names, which are listed in one step. */
  readonly childNameBytes: number;
  /** A reply ends with the znode or change that reaches one of these limits, and so does a step of a walk. */
  readonly replyZnodes: number;
  readonly replyBytes: number;
  /** The most changes that a watcher examines in one step, including those of other paths. */
  readonly scannedChanges: number;
  /** The most steps in one turn of the event loop. */
  readonly turnSteps: number;
  /** A subtree copy or reply of up to this size is not charged to a memory budget. */
  readonly smallBytes: number;
  /** The memory budget for copies of subtrees that are being sent. */
  readonly stateBytes: SharedLimit;
  /** The memory budget for large replies with changes that clients have yet to read. */
  readonly unreadBytes: SharedLimit;
  /** How long a client that holds part of a memory budget may read nothing before its stream fails. */
  readonly stallMs: number;
}

export const WATCH_LIMITS: WatchLimits = {
  historyBytes: 32 * MEGABYTE,
  chunkBytes: 64 * KILOBYTE,
  streams: { total: watches.total, share: watches.team },
  subtreeZnodes: 250_000,
  subtreeBytes: 128 * MEGABYTE,
  childNameBytes: 16 * MEGABYTE,
  replyZnodes: 500,
  replyBytes: 256 * KILOBYTE,
  scannedChanges: 5_000,
  turnSteps: 1_000,
  smallBytes: 32 * KILOBYTE,
  stateBytes: { total: subtreeMb.total * MEGABYTE, share: subtreeMb.team * MEGABYTE },
  unreadBytes: { total: unreadWatchMb.total * MEGABYTE, share: unreadWatchMb.team * MEGABYTE },
  stallMs: 30_000,
};
