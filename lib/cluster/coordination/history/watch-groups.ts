import { PathTrie, utf8Encode } from '../../../base/primitives/index.js';
import { ChangeBatch } from './change-batch.js';
import type { ChangeHistory } from './change-history.js';
import type { WatchLimits } from './limits.js';
import type { WatchedScope, ZnodeScope } from './types.js';

/** How many recent batches are cached. Watchers of one path read the same batch one after the other, so a few suffice. */
const KEPT_BATCHES = 8;

export interface GroupMember {
  /**
   * Wakes a member that had caught up, with the position of the first new record that concerns it. It is called within
   * apply.
   */
  wake(position: number): void;
}

/** The watchers of one scope. */
export interface WatchGroup extends WatchedScope {
  members: number;
  readonly caughtUp: Set<GroupMember>;
}

/** Finds the watchers that a change concerns, so that a change costs nothing for watchers of other paths. */
export class WatchGroups {
  private readonly history: ChangeHistory;
  private readonly limits: WatchLimits;
  private readonly single = new Map<string, WatchGroup>();
  private readonly recursive = new Map<string, WatchGroup>();
  private readonly recursivePaths = new PathTrie();
  private batches: ChangeBatch[] = [];

  constructor(history: ChangeHistory, limits: WatchLimits) {
    this.history = history;
    this.limits = limits;
  }

  join({ path, recursive }: ZnodeScope): WatchGroup {
    const groups = recursive ? this.recursive : this.single;
    let group = groups.get(path);
    if (group === undefined) {
      const { end } = this.history;
      group = { path, recursive, pathBytes: utf8Encode(path), end, members: 0, caughtUp: new Set() };
      groups.set(path, group);
      if (recursive) this.recursivePaths.add(path);
    }
    group.members++;
    return group;
  }

  leave(group: WatchGroup, member: GroupMember): void {
    group.caughtUp.delete(member);
    if (--group.members > 0) return;
    (group.recursive ? this.recursive : this.single).delete(group.path);
    if (group.recursive) this.recursivePaths.delete(group.path);
    this.batches = this.batches.filter((batch) => batch.group !== group);
  }

  /** Wakes the watchers of a record that was just appended. */
  changed(path: string, position: number): void {
    const single = this.single.size === 0 ? undefined : this.single.get(path);
    if (single !== undefined) wakeGroup(single, position);
    if (this.recursive.size === 0) return;
    for (const top of this.recursivePaths.covering(path)) wakeGroup(this.recursive.get(top)!, position);
  }

  /** Returns the group's next batch from a position on, which its members share. */
  batchFrom(group: WatchGroup, from: number): ChangeBatch {
    const kept = this.batches.findLast((batch) => batch.from === from && batch.group === group);
    if (kept !== undefined) return kept;
    const batch = new ChangeBatch(this.history, group, from, this.limits);
    if (group.members > 1 && this.batches.push(batch) > KEPT_BATCHES) this.batches.shift();
    return batch;
  }
}

function wakeGroup(group: WatchGroup, position: number): void {
  group.end = position + 1;
  if (group.caughtUp.size === 0) return;
  for (const member of group.caughtUp) member.wake(position);
  group.caughtUp.clear();
}
