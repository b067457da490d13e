import type { Access } from '../../protocol/auth/index.js';
import type { ServiceDirectory } from '../discovery/index.js';
import type { AgentService } from '../../cluster/master/agents/index.js';
import type { Master, MasterContext } from '../../cluster/master/index.js';
import type { HostSource } from '../../cluster/metrics/index.js';
import type { OrchestratorView, VolumeParts } from '../orchestrator/index.js';
import type { Duplicate } from '../../consensus/replica/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { StoreDirectory } from './history/directory.js';
import type { MasterTimings } from './metrics/timings.js';

export interface BackupFacts {
  /** The time of the newest backup that this master took or served, or null if there is none. */
  readonly newestMs: number | null;
  /** The interval of scheduled backups, or null without a schedule. */
  readonly everyMs: number | null;
  readonly failures: readonly string[];
  /** The ids of the keys that the last `tepui keys export` on this master lacks. Absent without an export. */
  readonly unexportedKeys?: readonly string[] | undefined;
}

/** The components and facts of a master that its metrics, doctor, timeline and searches read. */
export interface ObservedMaster extends MasterContext {
  readonly master: Master;
  readonly agents: AgentService;
  readonly orchestrator: OrchestratorView;
  readonly directory: ServiceDirectory;
  readonly history: StoreDirectory;
  readonly timings: MasterTimings;
  readonly host: HostSource;
  readonly bootId: string;
  readonly timing: {
    readonly heartbeatMs: number;
    readonly electionMs: number;
    readonly agentTimeoutMs: number;
  };
  /** The region of the master's fault domain. */
  readonly region: string | null;
  /** Lists the volumes as `tepui volumes` shows them to the caller. */
  readonly volumes: (access: Access) => Promise<readonly api.VolumeStatus[]>;
  readonly registries: () => Promise<readonly api.RegistryInfo[]>;
  readonly pullLogins: () => Promise<readonly api.PullLoginInfo[]>;
  readonly diskIsFull: () => boolean;
  readonly duplicates: () => readonly Duplicate[];
  readonly backups: () => Promise<BackupFacts>;
  /** Returns when the newest CA was created, or 0 unless the cluster runs its own CA. */
  readonly caCreatedMs: () => number;
  /** The ids of keys that secrets need, and that no master has. */
  readonly missingKeys: () => Promise<readonly string[]>;
  /** Returns the warnings about the stored services and jobs that the caller may read. */
  readonly specWarnings: (access: Access) => Promise<readonly api.SpecWarning[]>;
  readonly acmeHosts: (access: Access) => Promise<readonly api.AcmeHost[]>;
  readonly claimConflicts: (access: Access) => Promise<readonly api.SpecWarning[]>;
}

export function volumeParts({ replica, clock, timers, orchestrator, agents }: ObservedMaster): VolumeParts {
  return { replica, clock, timers, view: orchestrator, relay: agents.relay };
}
