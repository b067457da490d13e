import type { ThrottleSettings } from '../../../cluster/master/throttle/index.js';
import type { AuditConfig } from './protection.js';
import type { FilesConfig, SoftwareConfig } from '../../../platform/store/index.js';
import type { UidRange } from '../../../protocol/auth/index.js';
import type { AuthConfig } from './auth.js';
import type { DnsConfig } from './dns.js';
import type { DomainConfig } from './domain.js';
import type { HttpConfig } from './http.js';
import type { MesosConfig } from './mesos.js';
import type { MasterModulesConfig } from './modules.js';
import type { HostHealthConfig, LogFileConfig, TracesConfig } from './monitoring.js';
import type { NetworkConfig } from './network.js';
import type { ZooKeeperConfig } from './zookeeper.js';
import type { MasterTlsConfig } from './tls.js';
import type { TimingConfig } from './timing.js';
import type { LogLevel } from './common-keys.js';
import type { ListenerName, MasterListeners } from './listeners.js';
import type { BackupConfig } from './backup.js';

/** A master's configuration, after `masterSchema` has checked it and filled in the defaults. */
export interface MasterConfig {
  readonly id: string;
  readonly dataDir: string;
  readonly keysDir?: string | undefined;
  /**
   * Where each listener opens; 127.0.0.1 and its default port when absent. The ZooKeeper and HTTP listeners may be
   * `off`.
   */
  readonly listen: MasterListeners & { readonly dns?: string | undefined };
  readonly dns: DnsConfig;
  /** How others reach each listener; the listen address when absent. */
  readonly advertise: MasterListeners;
  /** Peer addresses of all members, this one included. */
  readonly members: Readonly<Record<string, string>>;
  /** Dial no other addresses of members than these, whatever members tell about themselves. */
  readonly membersOnly: boolean;
  /** For a new master of an existing cluster. It has no effect once the data directory belongs to a cluster. */
  readonly join?: { readonly token: string; readonly masters: readonly string[] } | undefined;
  readonly tls?: MasterTlsConfig | undefined;
  readonly insecure: boolean;
  readonly openListeners: readonly ListenerName[];
  readonly localUsers: readonly string[];
  readonly auth?: AuthConfig | undefined;
  readonly uids: UidRange;
  readonly audit: AuditConfig;
  readonly software: SoftwareConfig;
  readonly files: FilesConfig;
  readonly limits: ThrottleSettings;
  readonly timing: TimingConfig;
  readonly zookeeper: ZooKeeperConfig;
  readonly http: HttpConfig;
  readonly mesos: MesosConfig;
  readonly modules?: MasterModulesConfig | undefined;
  readonly domain?: DomainConfig | undefined;
  /** Scheduled backups: snapshot files in a directory. */
  readonly backup?: BackupConfig | undefined;
  /** Memory that the replicated state may take on this member. */
  readonly memoryBudgetMb: number;
  readonly hostHealth: HostHealthConfig;
  readonly network?: NetworkConfig | undefined;
  readonly traces?: TracesConfig | undefined;
  readonly logRotation: LogFileConfig;
  readonly logLevel: LogLevel;
}
