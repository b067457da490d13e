import type { Timers } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { StateMachine, StateEvent } from '../../../consensus/state/index.js';
import { ClaimTable } from '../claims/table.js';
import type { Owner } from '../engine/records.js';
import { Mirror, type World } from '../engine/world.js';
import { ChangeFeed, SLICE, concernsOrchestrator, isInUse } from './feed.js';

/** The services and jobs as this master knows them. It needs no leader, and does nothing while there are none. */
export class OrchestratorView {
  readonly claims: ClaimTable = new ClaimTable(() => this.world());
  private readonly replica: Replica;
  private readonly timers: Timers;
  private readonly listeners: Set<(owners: ReadonlySet<Owner>) => void> = new Set();
  private mirror: Mirror = new Mirror();
  private feed: ChangeFeed | null = null;
  /** The state machine that `mirror` was read from, kept because a starting master replaces it without a `reset` event. */
  private stateMachine: StateMachine | null = null;
  /** The revision at which each service or job was last seen to change. `latest` is the highest of them. */
  private readonly revisions: Map<Owner, number> = new Map();
  private latest = 0;
  private unreported: Set<Owner> = new Set();
  private scheduled = false;

  constructor(replica: Replica, timers: Timers) {
    this.replica = replica;
    this.timers = timers;
  }

  /** Starts following the state, and returns the function that stops it. */
  start(): () => void {
    this.reset();
    return this.replica.listen({
      applied: (events) => this.applied(events),
      reset: () => this.reset(),
    });
  }

  /** Returns the world as of `replica.stateMachine.revision`. Read it within the same turn of the event loop. */
  world(): World {
    this.catchUp(Infinity);
    return this.mirror;
  }

  /** The number of services, jobs and their tasks. It may lag behind the state by a few turns of the event loop. */
  get size(): number {
    return this.mirror.size;
  }

  /** Returns a revision at or after the last change of this service or job, or by default of any. */
  changedAt(owner?: Owner): number {
    this.catchUp(Infinity);
    return owner === undefined ? this.latest : (this.revisions.get(owner) ?? this.latest);
  }

  /** Returns the services and jobs that have changed, and that have not been reported to the listeners yet. */
  pendingOwners(): ReadonlySet<Owner> {
    this.catchUp(Infinity);
    return this.unreported;
  }

  /**
   * Calls `listener`, in a later turn of the event loop, with the services and jobs whose records, tasks or agents have changed.
   * Returns the function that removes it.
   */
  listen(listener: (owners: ReadonlySet<Owner>) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  private applied(events: readonly StateEvent[]): void {
    if (events[0]?.kind === 'restored' || this.stateMachine !== this.replica.stateMachine)
      return this.reset();
    if (this.feed === null && concernsOrchestrator(events))
      this.feed = new ChangeFeed(this.replica.stateMachine);
    this.feed?.note(events);
    if (this.feed?.isEmpty === false) this.schedule();
  }

  private reset(): void {
    const { stateMachine } = this.replica;
    this.stateMachine = stateMachine;
    for (const owner of this.mirror.owners()) {
      this.unreported.add(owner);
      this.claims.changed(owner, false);
    }
    this.mirror = new Mirror();
    this.revisions.clear();
    this.latest = stateMachine.revision;
    this.feed = isInUse(stateMachine) ? new ChangeFeed(stateMachine) : null;
    this.schedule();
  }

  private catchUp(limit: number): void {
    if (this.stateMachine !== this.replica.stateMachine) this.reset();
    if (this.feed === null || this.feed.isEmpty) return;
    const { stateMachine } = this.replica;
    for (const owner of this.mirror.apply(this.feed.take(stateMachine, limit)).owners) {
      this.unreported.add(owner);
      this.claims.changed(owner, this.mirror.record(owner) !== null);
      this.latest = stateMachine.revision;
      if (this.mirror.record(owner) === null) this.revisions.delete(owner);
      else this.revisions.set(owner, stateMachine.revision);
    }
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.timers.soon(() => {
      this.scheduled = false;
      this.catchUp(SLICE);
      if (this.feed?.isEmpty === false) return this.schedule();
      const owners = this.unreported;
      this.unreported = new Set();
      if (owners.size > 0) for (const listener of this.listeners) listener(owners);
    });
  }
}
