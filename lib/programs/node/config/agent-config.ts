import type {
  AgentDnsSettings,
  DiskPressureSettings,
  EvictionSettings,
  AgentNetworkSettings,
  ContainerSettings,
  LogSettings,
  SandboxSettings,
  VolumeSettings,
} from '../../../agent/control/settings/index.js';
import type { ExecutorTiming, FetcherLimits } from '../../../agent/index.js';
import type { DiskConfig } from './disks.js';
import type { DomainConfig } from './domain.js';
import type { IsolationConfig } from './isolation.js';
import type { HttpConfig } from './http.js';
import type { SystemReserved } from './system-reserved.js';
import type { AgentModulesConfig } from './modules.js';
import type { HealthChecksConfig, LogFileConfig } from './monitoring.js';
import type { OversubscriptionConfig } from './oversubscription.js';
import type { AttributesConfig, ResourcesConfig } from './resources.js';
import type { AgentTlsConfig } from './tls.js';
import type { LogLevel } from './common-keys.js';

/** An agent's configuration, after `agentSchema` has checked it and filled in the defaults. */
export interface AgentConfig {
  readonly id: string;
  readonly dataDir: string;
  /** gRPC addresses of masters; several, to survive the loss of a host. */
  readonly masters: readonly string[];
  readonly hostname?: string | undefined;
  readonly resources: ResourcesConfig;
  readonly disks?: readonly DiskConfig[] | undefined;
  readonly oversubscription?: OversubscriptionConfig | undefined;
  readonly modules?: AgentModulesConfig | undefined;
  readonly attributes: AttributesConfig;
  readonly domain?: DomainConfig | undefined;
  readonly listen: {
    readonly http?: string | undefined;
    readonly dns?: string | undefined;
    readonly copies?: string | undefined;
  };
  readonly dns: AgentDnsSettings;
  readonly http: Omit<HttpConfig, 'jsonp'>;
  readonly logs: LogSettings;
  readonly sandboxes: SandboxSettings;
  readonly diskPressure: DiskPressureSettings;
  readonly eviction: EvictionSettings;
  readonly systemReserved: SystemReserved;
  readonly localUsers?: readonly string[] | undefined;
  readonly rejoinAfterRemoval?: boolean | undefined;
  readonly shutdownTimeoutMs: number;
  readonly startTimeoutMs: number;
  readonly volumes: VolumeSettings;
  readonly executors: ExecutorTiming;
  readonly fetcher: FetcherLimits;
  readonly isolation: IsolationConfig;
  readonly containers: ContainerSettings;
  readonly network: AgentNetworkSettings;
  readonly tls?: AgentTlsConfig | undefined;
  readonly healthChecks: HealthChecksConfig;
  readonly logRotation: LogFileConfig;
  readonly logLevel: LogLevel;
}
