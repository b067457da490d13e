import { TEAM_SHARES } from '../../../base/primitives/index.js';

export interface LockLimits {
  /** The most AwaitLock and WatchLeader streams at one master. */
  readonly streams: number;
  readonly streamsPerCaller: number;
  /**
   * The most bytes of leaders' data that one caller's streams may have unread. Its further replies with data then wait.
   */
  readonly unreadBytesPerCaller: number;
  /**
   * The most children of a lock, and bytes of their names, which are copied in one turn of the event loop.
   * `Operation.contend` stops at half as many, but ZooKeeper clients do not.
   */
  readonly children: number;
  readonly childBytes: number;
}

export const LOCK_LIMITS: LockLimits = {
  streams: TEAM_SHARES.lockSubscriptions.total,
  streamsPerCaller: TEAM_SHARES.lockSubscriptions.team,
  unreadBytesPerCaller: 32 << 20,
  children: 20_000,
  childBytes: 4 << 20,
};
