import {
  assert,
  ByteReader,
  MalformedError,
  placeOf,
  type ClusterId,
  type NodeId,
  type RecordPlace,
} from '../../base/primitives/index.js';
import { growthBudgetBytes } from './admission.js';
import type { AgentsView } from './agents/types.js';
import { AgentStateView } from './agents/view.js';
import type { ClusterStateView } from './cluster/types.js';
import type { Command } from './command.js';
import type { CoordinationView } from './zookeeper/types.js';
import type { TreeLimits } from './zookeeper/tree-limits.js';
import { prefetchNodes } from './zookeeper/prefetch.js';
import { CoordinationTableView } from './zookeeper/view.js';
import type { StateFlush, LoadMeta, StateRecord } from './flush.js';
import { decodeEntry, type SubBatch } from './entry.js';
import { execute } from './dispatch.js';
import type { StateEvent } from './events.js';
import type { OperationStatusesView } from './conversions/types.js';
import { recordsWriteLimits } from './records/limits.js';
import type { RecordsView } from './records/types.js';
import type { ExecutorsView } from './executors/types.js';
import type { FrameworksView } from './frameworks/types.js';
import { FrameworkStateView } from './frameworks/view.js';
import type { StateLimits } from './limits.js';
import type { MembershipView } from './membership/types.js';
import type {
  AppliedEntry,
  AppliedBatch,
  ApplyObserver,
  UnflushedChanges,
  ProposerPosition,
  StateMachineApi,
  StateUsage,
} from './state-machine-types.js';
import { divergenceFault } from './operations/alarms.js';
import type { AlarmView, CheckpointsView } from './operations/types.js';
import { referencedBytes, releaseSpareMemory, type DiscardMemory } from './store/spare-memory.js';
import {
  COMMAND_LEVEL,
  COMMAND_NUMBERS,
  UnknownCommandError,
  afterAccount,
  readCommand,
} from './registry.js';
import type { CommandResult } from './results.js';
import { ChunkPool } from './record-list.js';
import type { RestoresView } from './restores/types.js';
import type { RolesView } from './roles/types.js';
import { RunningFlush } from './running-flush.js';
import type { SessionsView } from './sessions/types.js';
import { SessionTableView } from './sessions/view.js';
import { State } from './state.js';
import { PREFETCH_GROUP } from './store/prefetch.js';
import type { SweepView, TasksView } from './tasks/types.js';
import { TaskTableView } from './tasks/view.js';
import type { QuotaView, TreeView } from './tree/types.js';
import { NodeTableView } from './tree/view.js';
import { nextRevision, refuse, type Refusal, type CommandContext } from './command-context.js';

/**
 * Decodes committed entries, runs their commands against the `State`, and exposes read-only views of it. See
 * `StateMachineApi` for the contract.
 */
export class StateMachine implements StateMachineApi {
  private state: State;
  private phase: Phase = { kind: 'empty' };
  private flush: RunningFlush | null = null;
  private readonly pool: ChunkPool = new ChunkPool();
  private index = 0;
  private term = 0;
  /** The index of the entry that committed the latest restore, or 0 if this object has applied no restore. */
  private restoredAt = 0;

  tree!: TreeView;
  quotas!: QuotaView;
  sessions!: SessionsView;
  agents!: AgentsView;
  frameworks!: FrameworksView;
  tasks!: TasksView;
  executors!: ExecutorsView;
  feedbacks!: OperationStatusesView;
  store!: RecordsView;
  roles!: RolesView;
  checkpoints!: CheckpointsView;
  cluster!: ClusterStateView;
  coordination!: CoordinationView;
  membership!: MembershipView;
  restores!: RestoresView;

  /** `limits` apply until a `cluster-init` command or a load replaces them with the cluster's limits. */
  constructor(limits: StateLimits) {
    this.state = new State(limits);
    this.bindViews();
  }

  get appliedIndex(): number {
    return this.index;
  }

  get appliedTerm(): number {
    return this.term;
  }

  get revision(): number {
    return this.state.core.revision;
  }

  get clockMs(): number {
    return this.state.core.clockMs;
  }

  get limits(): StateLimits {
    return this.state.limits.stateMachine;
  }

  get treeLimits(): TreeLimits {
    return this.state.limits.tree;
  }

  get sweeps(): readonly SweepView[] {
    return this.state.sweeps.list();
  }

  get alarm(): AlarmView | null {
    return this.state.alarms.active;
  }

  alarmFault(): Refusal | null {
    return divergenceFault(this.state.alarms);
  }

  proposerPosition(node: NodeId): ProposerPosition | null {
    return this.state.proposers.get(node);
  }

  apply(index: number, term: number, data: Uint8Array, observer?: ApplyObserver): AppliedEntry {
    this.ensureRunning();
    this.advance(index, term);
    const entry = decodeEntry(data);
    const { core } = this.state;
    core.clockMs = Math.max(core.clockMs, entry.timeMs);
    const events: StateEvent[] = [];
    const batches = entry.batches.map((batch): AppliedBatch => {
      const { proposer: proposerPosition, boot, number } = batch;
      const { proposers, restores } = this.state;
      const skipped = !proposers.advance(batch, restores.history);
      const results = skipped ? [] : this.runAll(batch, events, observer);
      return { proposer: proposerPosition, boot, number, skipped, results };
    });
    return { batches, events, malformed: entry.malformed };
  }

  usage(): StateUsage {
    const { state } = this;
    const budgetBytes = growthBudgetBytes(state);
    const used = { bytes: state.bytes(), records: state.records() };
    return { ...used, budgetBytes, ...this.changes() };
  }

  /** Returns how much of the memory budget the records of a team's account use. */
  bytesOfAccount(account: number): number {
    return this.state.usageOf(account).bytes;
  }

  /**
   * Returns the steps that release the memory of deleted values. Run each step between two commands, and finish one run
   * before the next. The state does not change.
   */
  releaseSpareMemory(discard: DiscardMemory): Iterable<void> {
    return releaseSpareMemory(this.state.tables, discard);
  }

  /** Returns the size of the state, plus that of the deleted values which the garbage collector cannot have yet. */
  referencedBytes(): number {
    return referencedBytes(this.state.tables);
  }

  changes(): UnflushedChanges {
    let changedBytes = 0;
    let changedRecords = 0;
    for (const table of this.state.tables) {
      changedBytes += table.changedBytes;
      changedRecords += table.changedRecords;
    }
    return { changedBytes, changedRecords };
  }

  beginFlush(index: number, term: number): StateFlush {
    assert(this.flush?.complete ?? true, () => `the cut at ${this.flush?.index} is not complete`);
    this.ensureRunning();
    if (index !== this.index) this.advance(index, term);
    this.flush = new RunningFlush(this.state, index, term, this.pool);
    return this.flush;
  }

  load({ table, key, value }: StateRecord): void {
    this.loadFrom(placeOf(table, key, value));
  }

  /** Like `load`, but reads the record in place from a larger buffer. */
  loadFrom(record: RecordPlace): void {
    if (this.phase.kind !== 'loading') this.beginLoad();
    this.state.loadFrom(record);
  }

  finishLoad(meta: LoadMeta): void {
    assert(this.phase.kind === 'loading', () => `a load ends that never began (${this.phase.kind})`);
    this.state.finishLoad(meta);
    this.index = meta.index;
    this.term = meta.term;
    this.phase = { kind: 'running' };
  }

  /**
   * Changes the cluster id. Only for offline tools that build a new cluster from a copy of this state. In a running
   * cluster, it would make the masters' states differ.
   */
  changeClusterId(clusterId: ClusterId): void {
    assert(this.phase.kind === 'running' && this.flush === null, 'adopted in the middle of something');
    this.state.core.clusterId = clusterId;
  }

  /** Points the public views at the current state. */
  private bindViews(): void {
    const { state } = this;
    this.tree = new NodeTableView(state.tree);
    this.quotas = state.quotas;
    this.sessions = new SessionTableView(state.sessions);
    this.agents = new AgentStateView(state);
    this.frameworks = new FrameworkStateView(state);
    this.tasks = new TaskTableView(state.tasks);
    this.executors = state.executors;
    this.feedbacks = state.feedbacks;
    this.store = state.store;
    this.roles = state.roles;
    this.checkpoints = state.checkpoints;
    this.cluster = state.cluster;
    this.coordination = new CoordinationTableView(state);
    this.membership = state.membership;
    this.restores = state.restores;
  }

  /**
   * Switches to the restored state, and replaces the entry's events with one `restored` event. A state flush in
   * progress continues on the old state, which no longer changes.
   */
  private switchToRestoredState(successor: State, events: StateEvent[]): void {
    this.state = successor;
    successor.quotas.forgetUsage();
    this.restoredAt = this.index;
    this.bindViews();
    events.length = 0;
    events.push({ kind: 'restored', revision: this.revision, history: successor.restores.history });
  }

  private beginLoad(): void {
    assert(this.phase.kind === 'empty', () => `records are loaded into a machine at index ${this.index}`);
    this.phase = { kind: 'loading' };
  }

  private ensureRunning(): void {
    assert(this.phase.kind !== 'loading', 'the machine is used before its load has finished');
    if (this.phase.kind === 'running') return;
    this.state.tree.addRoot();
    this.phase = { kind: 'running' };
  }

  private advance(index: number, term: number): void {
    assert(
      index > this.index && term >= this.term,
      () => `entry ${index} of term ${term} after ${this.index} of term ${this.term}`,
    );
    this.index = index;
    this.term = term;
  }

  /**
   * Adds the masters with a higher command level to the error. The command's proposer must be one of them, so the
   * operator learns which release to start.
   */
  private withNewerMembers({ number, version }: UnknownCommandError): UnknownCommandError {
    const newer = this.cluster.members().filter(({ commandLevel }) => commandLevel > COMMAND_LEVEL);
    return new UnknownCommandError(number, version, newer);
  }

  private runAll(
    batch: SubBatch,
    events: StateEvent[],
    observer: ApplyObserver | undefined,
  ): CommandResult[] {
    const { bytes, bounds, count } = batch;
    const results: CommandResult[] = [];
    for (let position = 0; position < count; position++) {
      if (position % PREFETCH_GROUP === 0) prefetchNodes(this.state.tree.table, batch, position);
      const { restoredAt } = this;
      const before = events.length;
      const result = this.run(bytes, bounds[2 * position]!, bounds[2 * position + 1]!, events);
      results.push(result);
      if (observer === undefined) continue;
      // A restore clears the list of events, so start at 0 if this command committed one.
      for (let i = this.restoredAt === restoredAt ? before : 0; i < events.length; i++) {
        observer.event(events[i]!);
      }
      observer.result(batch, position, result);
    }
    return results;
  }

  /** Decodes and runs one command. The command consumes a revision even if it is refused. */
  private run(bytes: Uint8Array, from: number, to: number, events: StateEvent[]): CommandResult {
    const start = afterAccount(bytes, from, to);
    const number = bytes[start];
    const sizeBytes = to - start;
    const { core } = this.state;
    core.revision = nextRevision(core.revision);
    const { revision, clockMs: nowMs } = core;
    const { limits } = this;
    const context: CommandContext = { revision, nowMs, index: this.index, term: this.term, limits, events };
    // This command follows a `restore-commit` in the same entry, so it was proposed against the state before the
    // restore.
    if (this.restoredAt === this.index) {
      return refuse(
        context,
        'RESTORED',
        'the cluster was restored from a snapshot just before this request, so the request was not carried out. Check the restored state before you repeat it',
      );
    }
    const limitBytes =
      number === COMMAND_NUMBERS['records-write']
        ? recordsWriteLimits(limits, this.cluster.lowestCommandLevel).bytes
        : limits.commandBytes;
    if (sizeBytes > limitBytes)
      return refuse(context, 'TOO_LARGE', `a command of ${sizeBytes} bytes; the limit is ${limitBytes}`);
    let command: Command;
    try {
      command = readCommand(new ByteReader(bytes, start, to));
    } catch (cause) {
      if (cause instanceof MalformedError) return refuse(context, 'MALFORMED', cause.message);
      if (cause instanceof UnknownCommandError) throw this.withNewerMembers(cause);
      throw cause;
    }
    const account = start === from ? 0 : new ByteReader(bytes, from + 1, start).u32();
    const result = execute(this.state, context, command, sizeBytes, account);
    this.state.payer.account = 0;
    this.state.quotas.emitUsage(context);
    if (this.state.successor !== null) this.switchToRestoredState(this.state.successor, events);
    return result;
  }
}

/** A new state machine is empty. It is filled either by loading records or by applying the log from its first entry. */
type Phase = { readonly kind: 'empty' } | { readonly kind: 'loading' } | { readonly kind: 'running' };
