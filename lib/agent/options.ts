import type { BackoffOptions, Clock, Logger, Random, Timers } from '../base/primitives/index.js';
import type { TlsFiles } from '../protocol/net/index.js';
import type { MesosAttribute, Resources } from '../base/resources/index.js';
import type { mesos } from '../protocol/wire/index.js';
import type { AgentAccess } from './control/api/access.js';
import type { AgentDnsOptions, ResolverSettings } from './network/dns/settings.js';
import type { HostEnvironment } from './common/environment.js';
import type { ExecutorTiming } from './tasks/executors/types.js';
import type { Fetcher, FetcherLimits } from './tasks/fetcher/index.js';
import type { Supervisor } from './tasks/supervisor/port.js';
import type { HostMonitor } from './control/host/monitor.js';
import type { EvictionSettings } from './tasks/eviction/settings.js';
import type { DiskPressureSettings } from './common/host-settings.js';
import type { ContainerSettings } from './common/container-settings.js';
import type { IsolationSettings } from './tasks/isolation/settings.js';
import type { MasterConnector } from './common/link.js';
import type { LogSettings, SandboxSettings } from './tasks/logs/settings.js';
import type { AgentNetworkSettings } from './network/settings.js';
import type { Platform } from './common/platform/index.js';
import type { Estimator } from './tasks/revocable/estimator.js';
import { SESSION_TIMING, type SessionTiming } from './control/session/timing.js';
import type { VolumeSettings } from './data/volumes/settings.js';

export interface AgentLimits {
  /** Tasks at once; further launches fail. */
  readonly maxTasks: number;
  /** Starts that the task supervisor was asked for and has not yet answered. */
  readonly maxStarts: number;
  /** Status updates sent and not yet known to be committed. */
  readonly updateWindow: number;
}

export const AGENT_LIMITS: AgentLimits = {
  // What the masters allow (`tasksPerAgent` of the replicated state machine).
  maxTasks: 10_000,
  maxStarts: 32,
  // With repeats, well below what a master takes of one stream (`updatesInFlight` of its agent service).
  updateWindow: 128,
};

export interface AgentTiming {
  readonly session: SessionTiming;
  readonly updateRetry: BackoffOptions;
  /** How long a new agent process waits for the masters before it restarts a service's process without them. */
  readonly confirmationMs: number;
  /** How much longer than its grace period a launch waits for the earlier user of a volume. */
  readonly volumeWaitMs: number;
  /** `stop('end-tasks')`: from SIGTERM to SIGKILL, at most. */
  readonly endGraceMs: number;
  /** … until every task has ended. */
  readonly endTasksMs: number;
  /** … until their last updates are committed, if masters are there to do so. */
  readonly endReportMs: number;
  /** … until the task supervisor has exited. */
  readonly endSupervisorMs: number;
}

/** The last three follow each other: together they stay below 4 s. */
export const AGENT_TIMING: AgentTiming = {
  session: SESSION_TIMING,
  updateRetry: { firstMs: 500, maxMs: 10_000, factor: 2 },
  confirmationMs: 5000,
  volumeWaitMs: 60_000,
  endGraceMs: 1500,
  endTasksMs: 2300,
  endReportMs: 800,
  endSupervisorMs: 600,
};

export interface AgentOptions {
  /** The agent's data directory, which holds `meta/` and `tasks/`. Only one agent process may use it at a time. */
  readonly directory: string;
  readonly hostname: string;
  readonly resources: Resources;
  /** The plain `disk` among them comes from the free space, and not from the configuration. */
  readonly diskIsMeasured?: boolean | undefined;
  readonly attributes: readonly MesosAttribute[];
  readonly domain?: mesos.DomainInfo | undefined;
  /** The masters' gRPC addresses (host:port), tried in turn. */
  readonly masters: readonly string[];
  /** Those of `masters` that are tried first. */
  readonly presentMasters?: readonly string[];
  /** A master has named all masters of the cluster. `reachesThem`: the agent's stream uses such an address. */
  readonly onMasters?: (addresses: readonly string[], reachesThem: boolean) => void;
  readonly connector: MasterConnector;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /**
   * The agent can go no further and has let go of its tasks, which run on. STORAGE, DAMAGED and NEWER_FORMAT:
   * its disk; FOREIGN_CLUSTER: wrong masters. The process must end.
   */
  readonly onFatal: (error: Error) => void;
  /** Passed to the task supervisor. The agent's own process watches it in `run-process.ts`. */
  readonly lifelineFd?: number;
  /** What tasks get as PATH, HOME and LANG. Default: that of this process. */
  readonly host?: HostEnvironment;
  readonly limits?: Partial<AgentLimits>;
  readonly monitor?: HostMonitor;
  /** The version and commit, for the masters and for `/version`. */
  readonly release?: string;
  /** Absent: the agent has no revocable resources. */
  readonly estimator?: Estimator | undefined;
  readonly estimateIntervalMs?: number | undefined;
  readonly fetcher?: Partial<FetcherLimits>;
  readonly isolation?: Partial<IsolationSettings>;
  readonly containers?: Partial<ContainerSettings>;
  readonly network?: AgentNetworkSettings;
  readonly executors?: Partial<ExecutorTiming>;
  /** Absent: output is not rotated. */
  readonly logs?: LogSettings;
  readonly sandboxes?: Partial<SandboxSettings>;
  readonly diskPressure?: DiskPressureSettings;
  /** Absent: no task is evicted. */
  readonly eviction?: EvictionSettings;
  /** Default: unless the operator removed the agent for good. */
  readonly rejoinAfterRemoval?: boolean | undefined;
  readonly startTimeoutMs?: number;
  readonly shutdownTimeoutMs?: number;
  readonly volumes?: Partial<VolumeSettings>;
  /** For the name server of the cluster network. */
  readonly resolver?: ResolverSettings;
  /** host:port for the snapshots of other agents. Undefined: port 5056 of every address. */
  readonly copiesListen?: string | undefined;
  /** Absent: no DNS listener. */
  readonly dns?: AgentDnsOptions | undefined;
  /** Absent: no HTTP listener, and so no executors. */
  readonly http?: {
    /** host:port. Port 0: any free one, the same after a restart. Undefined: 127.0.0.1:5051, or a free port. */
    readonly listen: string | undefined;
    /** With it the listener takes TLS too, and takes credentials from other hosts only that way. */
    readonly tls?: TlsFiles | undefined;
    /** Absent: only executors and status are served. */
    readonly access?: AgentAccess;
  };
  readonly timing?: Partial<AgentTiming>;
  /** The task supervisor's program; default: `supervisor/main.js`. */
  readonly supervisorMain?: string;
  /** Dependencies that tests replace. By default they are built from the data directory and the system. */
  readonly supervisor?: Supervisor;
  readonly platform?: Platform;
  readonly uriFetcher?: Fetcher;
}
