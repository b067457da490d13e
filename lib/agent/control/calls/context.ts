import type { Clock } from '../../../base/primitives/index.js';
import type { TaskOrExecutor, mesos, api } from '../../../protocol/wire/index.js';
import type { AdvertisedNames } from '../api/advertised.js';
import type { AgentBackups } from '../../data/backups/backups.js';
import type { AgentDrills } from '../../data/drills/drills.js';
import type { AgentModel } from '../../tasks/checkpoint/model.js';
import type { Checks } from '../../tasks/checks/checks.js';
import type { GangBarrier } from '../../gangs/barrier.js';
import type { HostMonitor } from '../host/monitor.js';
import type { Containers } from '../../tasks/isolation/containers.js';
import type { Locator } from '../../tasks/logs/locator.js';
import type { SandboxRecords } from '../../tasks/logs/records.js';
import type { AgentDirectory } from '../../common/names.js';
import type { NestedContainers } from '../../tasks/nested/containers.js';
import type { ClusterNetwork } from '../../network/cluster-network.js';
import type { RequestedProbes } from '../../network/requested-probes.js';
import type { Rewrites } from '../../tasks/rewrites.js';
import type { Tunnels } from '../../network/tunnels/tunnels.js';
import type { DeclaredVolumes } from '../../images/declared-volumes.js';
import type { TagResolver } from '../../images/tag-resolver.js';
import type { EarlyPulls } from '../../images/early-pulls.js';
import type { CopyCalls } from '../../data/copies/calls.js';
import type { VolumeTransfers } from '../../data/volumes/transfers.js';

/** The parts of the agent that the handlers of API calls use. */
export interface CallContext {
  readonly directory: AgentDirectory;
  readonly model: AgentModel;
  readonly containers: Containers;
  readonly nested: NestedContainers;
  readonly locator: Locator;
  readonly sandboxRecords: SandboxRecords;
  /** How many files log rotation keeps for each of stdout and stderr. */
  readonly maxLogFiles: number;
  readonly declaredVolumes: DeclaredVolumes;
  readonly tags: TagResolver;
  readonly earlyPulls: EarlyPulls;
  readonly transfers: VolumeTransfers;
  readonly backups: AgentBackups;
  readonly drills: AgentDrills;
  readonly copies: CopyCalls;
  readonly tunnels: Tunnels;
  readonly network?: ClusterNetwork;
  readonly probes: RequestedProbes;
  readonly rewrites: Rewrites;
  readonly checks: Pick<Checks, 'listens'>;
  readonly barrier: GangBarrier;
  readonly monitor?: HostMonitor | undefined;
  readonly clock: Clock;
  readonly startedAtMs: number;
  /** Returns the AgentInfo without its `id`. */
  readonly agentInfo: () => mesos.AgentInfo;
  readonly isRegistered: () => boolean;
  readonly advertised: AdvertisedNames;
  /** Returns the counters of the agent's parts, such as ended tasks and fetches, under Mesos's metric names. */
  readonly partMetrics: () => Record<string, number>;
  /** Whether a listing may show this task or executor to the caller. Absent: listings show everything. */
  readonly sees?: (subject: TaskOrExecutor) => boolean;
}

/** The inputs of a handler that differ from call to call. */
export interface CallScope {
  /** The task that a call through a master is about; null if the call names no task, or came over HTTP. */
  readonly task: api.TaskTarget | null;
  /** Aborts when the caller no longer waits for the answer. */
  readonly signal: AbortSignal;
}
