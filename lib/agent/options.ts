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
  /** The most tasks that the agent holds at once. Further launches fail. */
  readonly maxTasks: number;
  /** The most start requests that may wait for the task supervisor's answer. */
  readonly maxStarts: number;
  /** The most status updates that may be sent and not yet known to be committed. */
  readonly updateWindow: number;
}

export const AGENT_LIMITS: AgentLimits = {
  // What the masters allow (`tasksPerAgent` of the replicated state machine).
  maxTasks: 10_000,
  maxStarts: 32,
  // Even with retries, this stays well below the master's limit per stream (`updatesInFlight` of its agent service).
  updateWindow: 128,
};

export interface AgentTiming {
  readonly session: SessionTiming;
  readonly updateRetry: BackoffOptions;
  /** How long a new agent process waits for the masters before it restarts a service's process without them. */
  readonly confirmationMs: number;
  /** How long a launch waits for the task that still uses its volume, on top of that task's grace period. */
  readonly volumeWaitMs: number;
  /** The longest time from SIGTERM to SIGKILL in `stop('end-tasks')`. */
  readonly endGraceMs: number;
  /** How long `stop('end-tasks')` waits for all tasks to end. */
  readonly endTasksMs: number;
  /** How long `stop('end-tasks')` waits for the last updates to be synced, and again for the masters to commit them. */
  readonly endReportMs: number;
  /** How long `stop('end-tasks')` waits for the task supervisor to exit. */
  readonly endSupervisorMs: number;
}

/** `endTasksMs`, `endReportMs` and `endSupervisorMs` elapse in sequence, so their sum must stay below 4 s. */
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
  /** True if the `disk` resource of the data directory was measured from its free space instead of configured. */
  readonly diskIsMeasured?: boolean | undefined;
  readonly attributes: readonly MesosAttribute[];
  readonly domain?: mesos.DomainInfo | undefined;
  /** The masters' gRPC addresses (host:port), tried in turn. */
  readonly masters: readonly string[];
  /** The addresses in `masters` to try first. */
  readonly presentMasters?: readonly string[];
  /** Called when a master sends all masters' addresses. `reachesThem` is true if the current stream uses one of them. */
  readonly onMasters?: (addresses: readonly string[], reachesThem: boolean) => void;
  readonly connector: MasterConnector;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /**
   * Called after the agent has stopped for a fatal error; its tasks keep running, and the process must exit. STORAGE,
   * DAMAGED and NEWER_FORMAT concern its disk. FOREIGN_CLUSTER means that the masters belong to another cluster.
   */
  readonly onFatal: (error: Error) => void;
  /** The descriptor of the lifeline, a pipe that closes when the parent process exits. The task supervisor inherits it. */
  readonly lifelineFd?: number;
  /** The values that tasks get as PATH, HOME, LANG and USER. Default: those of this process. */
  readonly host?: HostEnvironment;
  readonly limits?: Partial<AgentLimits>;
  readonly monitor?: HostMonitor;
  /** The version and commit, for the masters and for `/version`. */
  readonly release?: string;
  /** Estimates the revocable resources. Without an estimator, the agent has none. */
  readonly estimator?: Estimator | undefined;
  readonly estimateIntervalMs?: number | undefined;
  readonly fetcher?: Partial<FetcherLimits>;
  readonly isolation?: Partial<IsolationSettings>;
  readonly containers?: Partial<ContainerSettings>;
  readonly network?: AgentNetworkSettings;
  readonly executors?: Partial<ExecutorTiming>;
  /** The settings of log rotation. If absent, output is not rotated. */
  readonly logs?: LogSettings;
  readonly sandboxes?: Partial<SandboxSettings>;
  readonly diskPressure?: DiskPressureSettings;
  /** The thresholds for eviction. If absent, no task is evicted. */
  readonly eviction?: EvictionSettings;
  /** Whether a removed agent registers again as a new one. By default it does, unless the operator removed it for good. */
  readonly rejoinAfterRemoval?: boolean | undefined;
  readonly startTimeoutMs?: number;
  readonly shutdownTimeoutMs?: number;
  readonly volumes?: Partial<VolumeSettings>;
  /** The settings of the cluster network's name server. */
  readonly resolver?: ResolverSettings;
  /** The host:port on which the agent receives volume snapshots from other agents. Default: port 5056 on every address. */
  readonly copiesListen?: string | undefined;
  /** The settings of the DNS listener. If absent, the agent has none. */
  readonly dns?: AgentDnsOptions | undefined;
  /** The settings of the HTTP listener. Without a listener, the agent cannot run executors. */
  readonly http?: {
    /** The host:port. Port 0 picks a free port, and reuses it after a restart. Default: 127.0.0.1:5051, or else a free port. */
    readonly listen: string | undefined;
    /** If set, the listener also accepts TLS, and requires it for credentials from other hosts. */
    readonly tls?: TlsFiles | undefined;
    /** The rules for who may use the listener. If absent, it serves only executors and the agent's status. */
    readonly access?: AgentAccess;
  };
  readonly timing?: Partial<AgentTiming>;
  /** The path of the task supervisor's program. Only tests set it. */
  readonly supervisorMain?: string;
  /** Dependencies that tests replace. By default they are built from the data directory and the system. */
  readonly supervisor?: Supervisor;
  readonly platform?: Platform;
  readonly uriFetcher?: Fetcher;
}
