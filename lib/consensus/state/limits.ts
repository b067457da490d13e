import { KILOBYTE, MEGABYTE } from '../../base/primitives/index.js';

/**
 * The limits of the state machine. They affect results, so they are part of the replicated state: `cluster-init` sets
 * them for all masters, regardless of each master's configuration. The limits on paths and sizes can be raised later by
 * a record (see `zookeeper/tree-limits.ts`).
 */
export interface StateLimits {
  /**
   * The memory budget that applies while no master has reported one. It is compared with the size of all records: keys,
   * values and a fixed cost for each.
   */
  readonly memoryBudgetBytes: number;
  /** The share of the smallest memory budget, in thousandths, above which growth is refused. */
  readonly growthShareMilli: number;
  readonly records: number;
  /** The maximum size of one encoded command. */
  readonly commandBytes: number;
  readonly nodeDataBytes: number;
  readonly pathBytes: number;
  readonly sessions: number;
  readonly sessionTimeoutMinMs: number;
  readonly sessionTimeoutMaxMs: number;
  /** The maximum number of stored results that a session's client has not acknowledged. */
  readonly resultsPerSession: number;
  /** The maximum size of the id of an agent, framework, task or role, and of a hostname. */
  readonly idBytes: number;
  /** The maximum size of the encoded description of one agent, framework, task or status. */
  readonly specBytes: number;
  readonly attributesPerAgent: number;
  readonly namedResources: number;
  readonly rolesPerFramework: number;
  readonly tasksPerLaunch: number;
  /** The maximum number of tasks on one agent, not counting completed tasks. */
  readonly tasksPerAgent: number;
  readonly updatesPerTask: number;
  readonly messageBytes: number;
  /** The maximum number of tasks that one `sweep` command changes. */
  readonly tasksPerSweep: number;
  readonly completedTasksPerFramework: number;
  readonly completedFrameworks: number;
  readonly removedAgents: number;
  readonly checkpointsKept: number;
  /**
   * The maximum number of ephemeral znodes of one ZooKeeper session, since one command deletes them all when the
   * session ends. A znode with a long path counts as several.
   */
  readonly ephemeralsPerSession: number;
}

export const DEFAULT_LIMITS: StateLimits = {
  memoryBudgetBytes: 2048 * MEGABYTE,
  growthShareMilli: 750,
  records: 16_000_000,
  commandBytes: 2 * MEGABYTE,
  nodeDataBytes: MEGABYTE,
  pathBytes: 4 * KILOBYTE,
  sessions: 100_000,
  sessionTimeoutMinMs: 1_000,
  sessionTimeoutMaxMs: 24 * 3_600_000,
  resultsPerSession: 1_024,
  idBytes: 255,
  specBytes: 256 * KILOBYTE,
  attributesPerAgent: 256,
  namedResources: 64,
  rolesPerFramework: 64,
  tasksPerLaunch: 500,
  tasksPerAgent: 10_000,
  updatesPerTask: 128,
  messageBytes: 4 * KILOBYTE,
  tasksPerSweep: 500,
  completedTasksPerFramework: 1_000,
  completedFrameworks: 1_000,
  removedAgents: 10_000,
  checkpointsKept: 8,
  ephemeralsPerSession: 20_000,
};

/** The names of the limits, in the order in which they are encoded. New names may only be appended. */
export const LIMIT_NAMES: readonly (keyof StateLimits)[] = [
  'memoryBudgetBytes',
  'growthShareMilli',
  'records',
  'commandBytes',
  'nodeDataBytes',
  'pathBytes',
  'sessions',
  'sessionTimeoutMinMs',
  'sessionTimeoutMaxMs',
  'resultsPerSession',
  'idBytes',
  'specBytes',
  'attributesPerAgent',
  'namedResources',
  'rolesPerFramework',
  'tasksPerLaunch',
  'tasksPerAgent',
  'updatesPerTask',
  'messageBytes',
  'tasksPerSweep',
  'completedTasksPerFramework',
  'completedFrameworks',
  'removedAgents',
  'checkpointsKept',
  'ephemeralsPerSession',
];

/** The number of limits at the start of `LIMIT_NAMES` that every release knows. */
export const FIRST_LIMITS = 24;
