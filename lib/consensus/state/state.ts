import { AccountSums, HAS_ACCOUNT, type AccountUsage } from './store/accounts.js';
import {
  LEVEL_OF,
  MalformedError,
  TepuiError,
  must,
  newerFormat,
  placeOf,
  type RecordPlace,
} from '../../base/primitives/index.js';
import { AgentTable } from './agents/table.js';
import { ClusterTable } from './cluster/table.js';
import { CoordinationTable } from './zookeeper/table.js';
import { CoreTable, expectKnownLimits } from './core.js';
import type { LoadMeta, StateRecord } from './flush.js';
import { OperationStatusTable } from './conversions/feedbacks.js';
import { RecordTable } from './records/records.js';
import { ExecutorTable } from './executors/table.js';
import { Allocations } from './allocations.js';
import { FrameworkTable } from './frameworks/table.js';
import { ProposerTable } from './proposers.js';
import { DEFAULT_LIMITS, type StateLimits } from './limits.js';
import { MembershipTable } from './membership/table.js';
import { AlarmTable } from './operations/alarms.js';
import { CheckpointTable } from './operations/checkpoints.js';
import { RestoreTable } from './restores/table.js';
import { RoleTable } from './roles/roles.js';
import { SessionTable } from './sessions/table.js';
import { Digest } from './store/digest.js';
import type { StoredTable } from './store/table.js';
import { isTerminal } from './tasks/states.js';
import { SweepSet } from './tasks/sweeps.js';
import { TaskTable } from './tasks/table.js';
import { AclTable } from './tree/acl.js';
import { NodeTable } from './tree/nodes.js';
import type { TreeTables } from './tree/op-context.js';
import { ZnodeQuotas } from './tree/quotas.js';
import { limitsInForce, type LimitsInForce } from './zookeeper/tree-limits.js';

/** The number that identifies each table on disk and in snapshots. A number must never change or be reused. */
export const TABLE = {
  core: 1,
  lanes: 2,
  members: 3,
  sessions: 4,
  results: 5,
  tree: 6,
  agents: 7,
  frameworks: 8,
  tasks: 9,
  updates: 10,
  checkpoints: 11,
  roles: 12,
  alarms: 13,
  joinTokens: 14,
  marks: 15,
  upkeep: 16,
  retired: 17,
  restored: 18,
  staging: 19,
  staged: 20,
  acls: 21,
  coordination: 22,
  executors: 23,
  feedbacks: 24,
  records: 25,
} as const;

let versions: ReadonlyMap<number, { readonly name: string; readonly version: number }> | null = null;

/**
 * Throws NEWER_FORMAT if this release does not know the record's table, version or limits. Call it before decoding the
 * record, so that data from a newer release is neither misread nor reported as damage.
 */
export function expectKnownRecord({ table, value }: Pick<StateRecord, 'table' | 'value'>): void {
  expectKnown(table, (value[0] ?? 0) & ~HAS_ACCOUNT);
  if (table === TABLE.core) expectKnownLimits(value);
}

function expectKnown(table: number, version: number): void {
  versions ??= new Map(new State(DEFAULT_LIMITS).tables.map((one) => [one.number, one]));
  const known = versions.get(table);
  if (known === undefined) {
    throw new TepuiError('NEWER_FORMAT', `a record of table ${table}, which this release does not know`);
  }
  if (version > known.version) throw newerFormat(`a record of table ${known.name}`, version, known.version);
}

type Loader = (record: RecordPlace) => void;

/**
 * All tables of the state machine. Everything that survives a restart is a record in one of the tables, and all other
 * data is derived from the records.
 */
export class State {
  readonly digest: Digest = new Digest();
  readonly sweeps: SweepSet = new SweepSet();
  readonly allocations: Allocations = new Allocations();
  readonly core: CoreTable;
  readonly proposers: ProposerTable = new ProposerTable(TABLE.lanes, this.digest);
  readonly cluster: ClusterTable;
  readonly sessions: SessionTable = new SessionTable(TABLE.sessions, TABLE.results, this.digest, () => {
    const level = this.cluster.lowestCommandLevel;
    // The level is Infinity while no master has reported one, as in the first entries of any release's log.
    const coded = level >= LEVEL_OF.codedRefusals && level !== Infinity;
    return { coded, characters: this.limits.stateMachine.messageBytes };
  });
  readonly acls: AclTable = new AclTable(TABLE.acls, this.digest);
  readonly tree: NodeTable = new NodeTable(TABLE.tree, this.digest, this.acls);
  readonly quotas: ZnodeQuotas = new ZnodeQuotas(this.tree);
  /** The znodes and their quotas, bundled for the functions that apply ZooKeeper ops. */
  readonly treeAndQuotas: TreeTables = {
    nodes: this.tree,
    quotas: this.quotas,
    level: () => this.cluster.lowestCommandLevel,
  };
  readonly agents: AgentTable = new AgentTable(TABLE.agents, this.digest, this.sweeps);
  readonly frameworks: FrameworkTable = new FrameworkTable(TABLE.frameworks, this.digest, this.sweeps);
  readonly tasks: TaskTable = new TaskTable(TABLE.tasks, TABLE.updates, this.digest, this.allocations);
  readonly executors: ExecutorTable = new ExecutorTable(TABLE.executors, this.digest, this.allocations);
  readonly feedbacks: OperationStatusTable = new OperationStatusTable(TABLE.feedbacks, this.digest);
  readonly store: RecordTable = new RecordTable(TABLE.records, this.digest);
  readonly checkpoints: CheckpointTable = new CheckpointTable(TABLE.checkpoints, this.digest);
  readonly roles: RoleTable = new RoleTable(TABLE.roles, this.digest);
  readonly membership: MembershipTable = new MembershipTable(
    { tokens: TABLE.joinTokens, marks: TABLE.marks, autopilot: TABLE.upkeep, retired: TABLE.retired },
    this.digest,
  );
  readonly coordination: CoordinationTable = new CoordinationTable(TABLE.coordination, this.digest);
  readonly alarms: AlarmTable = new AlarmTable(TABLE.alarms, this.digest);
  readonly restores: RestoreTable = new RestoreTable(
    { restored: TABLE.restored, staging: TABLE.staging, staged: TABLE.staged },
    this.digest,
    () => new State(DEFAULT_LIMITS),
  );
  /** Set by `restore-commit` to the state that replaces this one. `StateMachine` switches to it before the next command. */
  successor: State | null = null;
  /**
   * True from a restore until the next state flush begins. The data directory still holds the replaced state, so that
   * flush must replace all records.
   */
  needsFullFlush = false;
  /** All tables, in the order in which a state flush encodes them. */
  readonly tables: readonly StoredTable[];
  /** The account of the running command, to which `charged` tables assign what it adds. */
  readonly payer: { account: number } = { account: 0 };
  private readonly charged: readonly { accounts: AccountSums }[] = [
    this.sessions.sessions,
    this.sessions.results,
    this.coordination.table,
    this.tree.table,
    this.acls.table,
    this.frameworks.table,
    this.tasks.table,
    this.tasks.updates.table,
    this.executors.table,
    this.feedbacks.table,
    this.store.table,
  ];
  private readonly loaders: ReadonlyMap<number, Loader>;
  /** Caches the version check and the loader of the previous record, because records are loaded table by table. */
  private loading: { readonly table: number; readonly version: number; readonly load: Loader } | null = null;
  private cachedLimits: {
    readonly from: StateLimits;
    readonly changes: number;
    readonly limits: LimitsInForce;
  } | null = null;

  constructor(limits: StateLimits) {
    this.core = new CoreTable(TABLE.core, this.digest, limits);
    this.cluster = new ClusterTable(TABLE.members, this.digest, this.core);
    for (const table of this.charged) table.accounts = new AccountSums(this.payer);
    this.tables = [
      this.core,
      this.proposers.table,
      this.cluster.table,
      this.sessions.sessions,
      this.sessions.results,
      this.tree.table,
      this.agents.table,
      this.frameworks.table,
      this.tasks.table,
      this.tasks.updates.table,
      this.checkpoints.table,
      this.roles.table,
      this.alarms.table,
      this.membership.tokens,
      this.membership.marks,
      this.membership.policies,
      this.membership.retiredNodes,
      this.restores.restored,
      this.restores.header,
      this.restores.chunks,
      this.acls.table,
      this.coordination.table,
      this.executors.table,
      this.feedbacks.table,
      this.store.table,
    ];
    this.loaders = new Map<number, Loader>([
      ...this.tables.map((table): [number, Loader] => [table.number, (record) => table.load(record)]),
      [TABLE.sessions, (record) => this.sessions.loadSession(record)],
      [TABLE.results, (record) => this.sessions.loadResult(record)],
      [TABLE.tree, (record) => this.tree.load(record)],
      [TABLE.tasks, (record) => this.tasks.load(record)],
      [TABLE.updates, (record) => this.tasks.updates.load(record)],
    ]);
  }

  /**
   * The limits of `cluster-init`, raised by the record `zookeeper/limits`. They are cached, because every command reads
   * them.
   */
  get limits(): LimitsInForce {
    const { core, store } = this;
    if (this.cachedLimits?.from !== core.limits || this.cachedLimits.changes !== store.changes)
      this.cachedLimits = {
        from: core.limits,
        changes: store.changes,
        limits: limitsInForce(core.limits, store),
      };
    return this.cachedLimits.limits;
  }

  /** Returns the size of the state that counts against the memory budget. */
  bytes(): number {
    const { heapBytes } = this.acls;
    return this.recordBytes() + (heapBytes > 0 && this.countsAclMemory ? heapBytes : 0);
  }

  /**
   * Whether the memory of ACLs and identities counts against the budget. Masters below `LEVEL_OF.aclAccounting` do not count
   * it, and all masters must compute the same results.
   */
  get countsAclMemory(): boolean {
    return this.cluster.lowestCommandLevel >= LEVEL_OF.aclAccounting;
  }

  recordBytes(): number {
    let bytes = this.restores.stagedStateBytes;
    for (const table of this.tables) bytes += table.bytes;
    return bytes;
  }

  records(): number {
    let records = 0;
    for (const table of this.tables) records += table.records;
    return records;
  }

  usageOf(account: number): AccountUsage {
    const usage = { bytes: 0, records: 0 };
    for (const { accounts } of this.charged) {
      const { bytes, records } = accounts.of(account);
      usage.bytes += bytes;
      usage.records += records;
    }
    return usage;
  }

  load({ table, key, value }: StateRecord): void {
    this.loadFrom(placeOf(table, key, value));
  }

  loadFrom(record: RecordPlace): void {
    const { table, bytes, valueAt, end } = record;
    const version = valueAt < end ? bytes[valueAt]! & ~HAS_ACCOUNT : 0;
    if (table !== this.loading?.table || version > this.loading.version) {
      expectKnown(table, version);
      this.loading = { table, version, load: must(this.loaders.get(table), 'a known table has a loader') };
    }
    try {
      this.loading.load(record);
    } catch (cause) {
      if (!(cause instanceof MalformedError)) throw cause;
      throw new TepuiError('DAMAGED', `a record of table ${table}: ${cause.message}`, { cause });
    }
  }

  /** Rebuilds the derived data from the loaded records, and yields between steps. Throws DAMAGED. */
  *rebuildDerivedData(): Generator<undefined, void> {
    this.tree.finishLoad();
    yield;
    this.quotas.finishLoad();
    this.sessions.finishLoad();
    yield;
    this.cluster.finishLoad();
    this.agents.finishLoad();
    this.frameworks.finishLoad();
    this.executors.finishLoad();
    this.feedbacks.finishLoad();
    this.store.finishLoad();
    yield;
    this.tasks.finishLoad(isTerminal);
    yield;
  }

  finishLoad(meta: LoadMeta): void {
    for (const steps = this.rebuildDerivedData(); steps.next().done !== true;);
    this.restores.finishLoad();
    const digest = this.digest.toString();
    if (digest !== meta.digest) {
      throw new TepuiError('DAMAGED', `the state at ${meta.index} has digest ${digest}, not ${meta.digest}`, {
        fields: { index: meta.index, expected: meta.digest, found: digest },
      });
    }
    if (this.core.revision !== meta.revision) {
      throw new TepuiError(
        'DAMAGED',
        `the state at index ${meta.index} has revision ${this.core.revision}, but ${meta.revision} was expected`,
      );
    }
  }
}
