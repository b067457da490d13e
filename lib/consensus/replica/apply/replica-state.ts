import type { LogEntry, RaftNode } from '../../raft/index.js';
import { StateMachine, type StateEvent } from '../../state/index.js';
import type { NodeId } from '../../../base/primitives/index.js';
import type { FlushMeta, InstalledState, RaftLog } from '../../storage/index.js';
import type { PeerSnapshotSink, SnapshotStart, Transport } from '../../transport/index.js';
import { Applier } from './applier.js';
import { Compaction } from './compaction.js';
import { StateFlusher } from './state-flusher.js';
import { HaltRecorder } from './halting.js';
import { HeldByAll } from './held-by-all.js';
import type { ProposalQueue } from '../proposals/proposal-queue.js';
import { stretchAfter } from './stretch.js';
import { StateLoader } from './loading.js';
import type { ReplicaOptions } from '../ports.js';
import type { PeerRoster } from '../peers/roster.js';
import { ReplicaSnapshots } from '../snapshots/snapshots.js';

export interface ReplicaStateHost {
  readonly options: ReplicaOptions;
  readonly transport: Transport;
  readonly roster: PeerRoster;
  readonly raft: RaftNode;
  readonly log: RaftLog;
  readonly proposalQueue: ProposalQueue;
  readonly stopped: () => boolean;
  readonly event: (event: StateEvent) => void;
  readonly events: (events: readonly StateEvent[], revision: number) => void;
  readonly listenerBehind: () => boolean;
  /** Called when a state flush is durable. */
  readonly stateFlushed: (meta: FlushMeta) => void;
  /** Called when the whole state was replaced, by an installed snapshot or by a restore. */
  readonly reset: (stateMachine: StateMachine) => void;
  /** Called when a stored state is loaded, before the entries after it are applied. */
  readonly beforeReplay: (stateMachine: StateMachine) => void;
  /** Called when a log entry has restored the state machine from a snapshot. */
  readonly restored: () => void;
  /** Called when a state machine is loaded and the applier has started on the entries that waited for it. */
  readonly loaded: () => void;
  /** Called when the answer to whether this member may campaign may have changed. */
  readonly rightsChanged: () => void;
  readonly schedule: () => void;
  /** Stops applying entries and answering requests. */
  readonly halt: () => void;
  readonly fatal: (error: unknown) => void;
}

/**
 * Owns this member's current state: the state machine in memory, its flushes to disk, log compaction, and the snapshots
 * that members send each other. Every replacement of the state machine goes through this class.
 */
export class ReplicaState {
  private readonly host: ReplicaStateHost;
  private readonly halting: HaltRecorder;
  private readonly applier: Applier;
  private readonly flusher: StateFlusher;
  private readonly compaction: Compaction;
  private readonly loading: StateLoader;
  private readonly snapshots: ReplicaSnapshots;
  private currentStateMachine: StateMachine;
  readonly heldByAll: HeldByAll;

  constructor(host: ReplicaStateHost) {
    const { options, log, transport, roster, raft, stopped, rightsChanged, schedule, fatal } = host;
    const { limits, release, logger, stateLimits } = options;
    this.host = host;
    this.currentStateMachine = new StateMachine(stateLimits);
    this.halting = new HaltRecorder({ log, release, logger, stop: () => host.halt(), fatal });
    this.applier = this.makeApplier();
    this.flusher = this.makeFlusher();
    this.heldByAll = new HeldByAll(raft, transport);
    this.compaction = new Compaction({
      limits,
      log,
      appliedBytes: () => this.applier.appliedBytes,
      pinned: () => this.snapshots.pinnedIndex(),
      heldByAll: () => this.heldByAll.share(),
      configurationAt: (index) => raft.configurationAt(index),
      fatal,
    });
    this.loading = new StateLoader({
      options,
      stopped,
      loaded: (stateMachine, meta, replaced) => this.loaded(stateMachine, meta, replaced),
      fatal,
    });
    this.snapshots = new ReplicaSnapshots({
      options,
      transport,
      roster,
      raft,
      flusher: this.flusher,
      stopped: () => stopped() || this.loading.failed,
      appliedIndex: () => this.applier.appliedIndex,
      changed: rightsChanged,
      suspend: () => {
        this.loading.cancel();
        this.applier.suspend();
      },
      load: () => this.loading.load(),
      schedule,
      fatal,
    });
  }

  /** The current state machine. It is empty until the stored state is loaded. */
  get stateMachine(): StateMachine {
    return this.currentStateMachine;
  }

  get appliedIndex(): number {
    return this.applier.appliedIndex;
  }

  get appliedTerm(): number {
    return this.applier.appliedTerm;
  }

  /** The applied index that reads can rely on, or -1 while no state machine is loaded. */
  get readableIndex(): number {
    return this.applier.ready ? this.applier.appliedIndex : -1;
  }

  /** Whether a state machine is loaded. */
  get ready(): boolean {
    return this.applier.ready;
  }

  /**
   * Whether the state allows this member to lead: it is loaded, no snapshot is about to replace it, and the log has no
   * entry that this release failed to apply.
   */
  get canLead(): boolean {
    return this.applier.ready && !this.applier.mustHalt && !this.snapshots.installing;
  }

  /** The message that explains why apply has halted, or null if it has not. */
  get halt(): string | null {
    return this.applier.halted ? this.haltMessage(this.applier.appliedIndex + 1) : null;
  }

  /**
   * Like `halt`, but also while entries before the failed entry are still unapplied. Without a leader, those entries
   * may never be known as committed, so apply may never reach the halt.
   */
  get haltAhead(): string | null {
    return this.applier.mustHalt && this.halting.at !== null ? this.haltMessage(this.halting.at) : null;
  }

  private haltMessage(index: number): string {
    return `halted before entry ${index}, which this release failed to apply${this.halting.why}`;
  }

  /** Whether the leader must refuse proposals until state flushes and compaction have caught up with the log. */
  get behind(): boolean {
    return this.compaction.behind;
  }

  /** Whether a state flush has been writing for longer than `lagMs` and is blocking proposals or apply. */
  get stuck(): boolean {
    return (
      this.flusher.writingMs > this.host.options.limits.lagMs && (this.behind || this.flusher.overflowing)
    );
  }

  /** The received snapshot's state, which the log batch that installs the snapshot must name. */
  get installed(): InstalledState {
    return this.snapshots.installed;
  }

  load(): void {
    void this.loading.load();
  }

  stop(): void {
    this.flusher.stop();
  }

  tick(): void {
    this.flusher.poll();
  }

  requestFlush(): void {
    this.flusher.want();
  }

  take(committed: readonly LogEntry[]): void {
    this.applier.take(committed);
  }

  /** Starts a turn, and applies entries that the last turn left. Returns true if there were any. */
  turn(): boolean {
    return this.applier.turn(this.flusher.lagging);
  }

  /** Whether committed entries are waiting that the next turn can apply. */
  get busy(): boolean {
    return this.applier.busy;
  }

  send(peer: NodeId): void {
    this.snapshots.send(peer);
  }

  offered(start: SnapshotStart): Promise<PeerSnapshotSink | null> {
    return this.snapshots.offered(start);
  }

  /** Continues a snapshot's installation once the log batch that names the snapshot is durable. */
  installationCommitted(): void {
    this.snapshots.committed();
  }

  /** Whether a state machine has been loaded at any time since the process started. */
  get everLoaded(): boolean {
    return this.applier.loaded;
  }

  private applied(events: readonly StateEvent[]): void {
    if (events[0]?.kind === 'restored') this.restored();
    if (events.some(({ kind }) => kind === 'checkpoint')) this.flusher.checkpoint();
    this.host.events(events, this.currentStateMachine.revision);
  }

  /**
   * Handles an entry that restored the state from a snapshot. Ends this member's pending proposals, which were meant
   * for the previous state, and notifies the listeners.
   */
  private restored(): void {
    const { options, proposalQueue, reset, restored } = this.host;
    const { restores } = this.currentStateMachine;
    options.logger.warn({ restored: restores.last }, 'the cluster was restored from a snapshot');
    proposalQueue.setHistory(restores.history);
    reset(this.currentStateMachine);
    restored();
  }

  private loaded(stateMachine: StateMachine, meta: FlushMeta | null, replaced: boolean): void {
    this.currentStateMachine = stateMachine;
    if (replaced) {
      this.compaction.installed();
      this.host.proposalQueue.reset(stateMachine);
      this.host.reset(stateMachine);
    }
    this.host.proposalQueue.setHistory(stateMachine.restores.history);
    this.host.beforeReplay(stateMachine);
    this.applier.use(stateMachine, meta?.index ?? 0, meta?.term ?? 0);
    this.host.loaded();
  }

  private flushWritten(meta: FlushMeta): void {
    this.host.stateFlushed(meta);
    this.compaction.covered(meta);
  }

  private makeApplier(): Applier {
    const { proposalQueue, options } = this.host;
    const { identity, state } = options.disk;
    const host = {
      node: identity.nodeId,
      turnBytes: options.limits.applyBytes,
      turnMs: options.limits.applyMs,
      stretch: (waitedMs: number) => stretchAfter(waitedMs, options.limits),
      clock: options.clock,
      timing: options.timings?.apply,
      proposalQueue,
      held: () => this.flusher.overflowing || this.host.listenerBehind(),
      event: (event: StateEvent) => this.host.event(event),
      events: (events: readonly StateEvent[]) => this.applied(events),
      applyFailed: (index: number, error: unknown) => this.halting.recordFailure(index, error),
      haltSkipped: () => this.halting.clear(),
    };
    return new Applier(host, state.meta?.index ?? 0, this.halting.at);
  }

  private makeFlusher(): StateFlusher {
    const { options, raft, log } = this.host;
    const { limits, clock, timers, disk } = options;
    const lastAtStart = raft.status().lastIndex;
    return new StateFlusher({
      limits,
      clock,
      timers,
      timing: options.timings?.flush,
      stateMachine: () => (this.applier.ready ? this.currentStateMachine : null),
      applied: () => ({ index: this.applier.appliedIndex, term: this.applier.appliedTerm }),
      appliedBytes: () => this.applier.appliedBytes,
      replaying: () => this.appliedIndex < lastAtStart && this.appliedIndex < raft.status().commit,
      store: () => disk.state,
      configurationAt: (index) => raft.configurationAt(index),
      chainAt: (index) => log.chainAt(index),
      begins: (index) => this.compaction.flushBegins(index),
      written: (meta) => this.flushWritten(meta),
      fatal: (error) => void this.loading.fail(error),
    });
  }
}
