import type { Clock, SliceQueue } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { StreamMonitor } from '../stream-monitor.js';
import type { ChangeHistory } from './change-history.js';
import type { WatchLimits } from './limits.js';
import type { MemoryBudget } from './memory-budget.js';
import type { SubtreeWalk } from './subtree-walk.js';
import type { WatchGroups } from './watch-groups.js';

/** What the watches and subtree reads of one master share. */
export interface WatchContext {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly monitor: StreamMonitor;
  readonly limits: WatchLimits;
  readonly history: ChangeHistory;
  readonly groups: WatchGroups;
  readonly steps: SliceQueue;
  readonly stateBudget: MemoryBudget;
  readonly unreadBudget: MemoryBudget;
  /** The subtree walks in progress, which get every event. A walk that is removed from this set must start again. */
  readonly walks: Set<SubtreeWalk>;
}
