import { z } from 'zod';
import {
  SHUTDOWN_TIMEOUT_MS,
  START_TIMEOUT_MS,
  type AgentDnsSettings,
  type DiskPressureSettings,
  type EvictionSettings,
  type AgentNetworkSettings,
  type ContainerSettings,
  type IsolationSettings,
  type LogSettings,
  type SandboxSettings,
  type VolumeSettings,
} from '../../../agent/control/settings/index.js';
import type { ExecutorTiming, FetcherLimits } from '../../../agent/index.js';
import { address, localPath, secret, target } from './fields.js';
import type { ThrottleSettings } from '../../../cluster/master/throttle/index.js';
import { auditSchema, limitsSchema, type AuditConfig } from './protection.js';
import { softwareSchema } from './software.js';
import { filesSchema } from './files.js';
import type { FilesConfig, SoftwareConfig } from '../../../platform/store/index.js';
import type { UidRange } from '../../../protocol/auth/index.js';
import { uidsSchema } from './uids.js';
import { authSchema, type AuthConfig } from './auth.js';
import { agentDnsAddress, agentDnsSchema, dnsSchema, type DnsConfig } from './dns.js';
import { domainSchema, type DomainConfig } from './domain.js';
import { disksSchema, type DiskConfig } from './disks.js';
import { containersSchema } from './containers.js';
import { agentHttpSchema, httpSchema, type HttpConfig } from './http.js';
import { executorsSchema } from './executors.js';
import { fetcherSchema } from './fetcher.js';
import { diskPressureSchema } from './disk-pressure.js';
import { evictionSchema } from './eviction.js';
import { systemReservedSchema, type SystemReserved } from './system-reserved.js';
import { logsSchema, sandboxesSchema } from './sandboxes.js';
import { volumesSchema } from './volumes.js';
import { isolationSchema } from './isolation.js';
import { defaultBudgetMb, LEAST_BUDGET_MB } from './memory.js';
import { mesosSchema, type MesosConfig } from './mesos.js';
import {
  agentModulesSchema,
  masterModulesSchema,
  type AgentModulesConfig,
  type MasterModulesConfig,
} from './modules.js';
import {
  healthChecksSchema,
  hostHealthSchema,
  logFileSchema,
  tracesSchema,
  type HealthChecksConfig,
  type HostHealthConfig,
  type LogFileConfig,
  type TracesConfig,
} from './monitoring.js';
import { agentNetworkSchema, networkSchema, type NetworkConfig } from './network.js';
import { oversubscriptionSchema, type OversubscriptionConfig } from './oversubscription.js';
import {
  attributesSchema,
  resourcesSchema,
  type AttributesConfig,
  type ResourcesConfig,
} from './resources.js';
import { timeoutProblem, tlsProblems, zookeeperSchema, type ZooKeeperConfig } from './zookeeper.js';
import { agentTlsSchema, masterTlsSchema, type AgentTlsConfig, type MasterTlsConfig } from './tls.js';
import { HEARTBEATS_PER_ELECTION, type TimingConfig } from './timing.js';

/** The addresses at which listeners open, or at which others reach them, as `host:port`. */
export interface MasterListeners {
  readonly grpc?: string | undefined;
  readonly peer?: string | undefined;
  readonly zookeeper?: string | undefined;
  readonly zookeeperPlain?: string | undefined;
  readonly zookeeperTls?: string | undefined;
  readonly http?: string | undefined;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export interface BackupConfig {
  readonly dir: string;
  readonly everyMinutes: number;
  /** Newest files that stay. */
  readonly keep: number;
  /** `leader`: whoever leads takes them; `each`: every master for itself. */
  readonly by: 'leader' | 'each';
}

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
  readonly isolation: IsolationSettings;
  readonly containers: ContainerSettings;
  readonly network: AgentNetworkSettings;
  readonly tls?: AgentTlsConfig | undefined;
  readonly healthChecks: HealthChecksConfig;
  readonly logRotation: LogFileConfig;
  readonly logLevel: LogLevel;
}

const id = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
    'must be letters, digits, ".", "_" or "-", at most 63 characters',
  );

/** The value that turns a listener off. */
export const OFF = 'off';
/** The listeners that a master can do without. */
export const OPTIONAL_LISTENERS = ['zookeeper', 'zookeeperPlain', 'zookeeperTls', 'http'] as const;
export const LISTENERS = ['grpc', 'peer', 'zookeeper', 'zookeeperPlain', 'zookeeperTls', 'http'] as const;
export type ListenerName = (typeof LISTENERS)[number];

const localUsers = z.array(z.string().min(1)).max(1_000);

const dataDir = localPath.describe('The data directory. It also holds the log file, `log.jsonl`.');
const logLevel = z
  .enum(['debug', 'info', 'warn', 'error'])
  .default('info')
  .describe('The lowest level that is written to `log.jsonl` in the data directory.');

const logRotation = logFileSchema.prefault({}).describe('Rotation of `log.jsonl`.');

const listen = z.strictObject({
  dns: address.optional().describe('The DNS listener, for UDP and TCP. Default: none.'),
  grpc: address
    .optional()
    .describe('The gRPC listener, for frameworks, agents and commands. Default: 127.0.0.1:5060.'),
  peer: address.optional().describe('The listener for other masters. Default: 127.0.0.1:5070.'),
  zookeeper: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe(
      'The listener for ZooKeeper clients, or `off`. With `tls`, it accepts only TLS. Default: 127.0.0.1:2181.',
    ),
  zookeeperPlain: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe(
      'A further port for ZooKeeper clients, which has no TLS even if `tls` is set, like `clientPort`. Default: `off`.',
    ),
  zookeeperTls: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe(
      'A further port for ZooKeeper clients, which accepts only TLS, like `secureClientPort`. Needs `zookeeper.cert` or `tls`. Default: `off`.',
    ),
  http: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe('The HTTP listener, or `off`. Default: 127.0.0.1:5050.'),
});
const advertise = z.strictObject({
  grpc: target.optional().describe('The address at which clients and agents reach the gRPC listener.'),
  peer: target.optional().describe('The address at which other masters reach this one.'),
  zookeeper: target.optional().describe('The address at which ZooKeeper clients reach this master.'),
  zookeeperPlain: target.optional().describe('The address at which clients reach `listen.zookeeperPlain`.'),
  zookeeperTls: target.optional().describe('The address at which clients reach `listen.zookeeperTls`.'),
  http: target.optional().describe('The address at which HTTP clients reach this master.'),
});

const masterKeys = z.strictObject({
  id: id.describe('The name of this master. It cannot change after the first start.'),
  dataDir,
  keysDir: localPath
    .optional()
    .describe(
      "The directory for the cluster's secrets key and CA key, which no snapshot file contains. Default: `keys` in the data directory.",
    ),
  listen: listen.default({}).describe('The addresses to listen on, each as `host:port`.'),
  advertise: advertise
    .default({})
    .describe('The addresses that others connect to, where they differ from the listen addresses.'),
  members: z
    .record(id, target)
    .default({})
    .describe(
      'The peer addresses of the masters that form a new cluster, by id, including this one. A master that joins needs none.',
    ),
  join: z
    .strictObject({
      token: secret.describe('The token that `tepui members add` printed.'),
      masters: z.array(target).min(1).describe('The peer addresses of masters of that cluster.'),
    })
    .optional()
    .describe('Makes a new master join an existing cluster. Ignored once it has joined.'),
  membersOnly: z
    .boolean()
    .default(false)
    .describe(
      'Connect only to the peer addresses in `members`, and ignore those that other masters advertise.',
    ),
  tls: masterTlsSchema.optional().describe('Turns TLS on for all listeners but `listen.zookeeperPlain`.'),
  insecure: z
    .boolean()
    .default(false)
    .describe('Allow listeners without TLS on addresses other than loopback.'),
  openListeners: z
    .array(z.enum(LISTENERS))
    .default([])
    .describe(
      'The keys of `listen` that serve whoever reaches them while `auth` is not enforced; for `peer`, while `tls` is not set. Any other such listener must be on loopback.',
    ),
  localUsers: localUsers
    .default([])
    .describe(
      'Further Unix users of this host, by name or uid, who may do everything through loopback listeners unless `auth` is enforced. `*` means all.',
    ),
  auth: authSchema
    .optional()
    .describe(
      'Turns authentication and authorization on. Without it, a master serves only root, its own user, `localUsers` and its tasks, on loopback.',
    ),
  uids: uidsSchema
    .prefault({})
    .describe(
      "The uids and gids of teams and of packages' installations. No host may use them for its own accounts. Give all masters the same values.",
    ),
  software: softwareSchema
    .prefault({})
    .describe('The archives of packages. Give all masters the same values.'),
  files: filesSchema
    .prefault({})
    .describe("The inputs and outputs of schedulers' tasks. Give all masters the same values."),
  audit: auditSchema.prefault({}).describe('The audit log.'),
  limits: limitsSchema
    .prefault({})
    .describe(
      'Limits per principal, and per address without credentials. They apply while `auth.mode` is `enforce`.',
    ),
  timing: z
    .strictObject({
      tickMs: z.number().int().min(5).max(1000).default(20).describe('The resolution of the Raft timers.'),
      heartbeatMs: z
        .number()
        .int()
        .min(10)
        .max(10_000)
        .default(100)
        .describe('How often the leader sends heartbeats. At least `tickMs`.'),
      electionMs: z
        .number()
        .int()
        .min(50)
        .max(60_000)
        .default(400)
        .describe('The election timeout. At least 3 times `heartbeatMs`.'),
      agentTimeoutMs: z
        .number()
        .int()
        .min(1000)
        .max(3_600_000)
        .default(15_000)
        .describe('How long an agent may be silent before it is marked unreachable.'),
      leaseMs: z
        .number()
        .int()
        .min(0)
        .optional()
        .describe(
          'The leader lease: how long the leader may answer reads without asking a quorum. At most `electionMs`; 0 turns leases off. If absent, the cluster keeps its current setting.',
        ),
    })
    .prefault({})
    .describe('Timers for consensus and failure detection.'),
  zookeeper: zookeeperSchema.prefault({}).describe('Settings of the ZooKeeper port.'),
  http: httpSchema.prefault({}).describe('Who may use the scheduler API on the HTTP listener.'),
  dns: dnsSchema.prefault({}).describe('The names that `listen.dns` serves.'),
  mesos: mesosSchema.prefault({}).describe('Settings for Mesos frameworks.'),
  modules: masterModulesSchema
    .optional()
    .describe('JavaScript modules that replace or extend parts of the master. They run with its privileges.'),
  domain: domainSchema
    .optional()
    .describe(
      'The fault domain of this master. Give all masters the same region: agents in another one are offered only to frameworks with the capability `REGION_AWARE`.',
    ),
  backup: z
    .strictObject({
      dir: localPath.describe('The directory that snapshot files are written to.'),
      everyMinutes: z.number().min(1).max(44_640).default(60).describe('The time between two backups.'),
      keep: z
        .number()
        .int()
        .min(1)
        .max(10_000)
        .default(24)
        .describe('How many of the newest backups are kept.'),
      by: z
        .enum(['leader', 'each'])
        .default('leader')
        .describe('Who takes backups: the current leader, or each master.'),
    })
    .optional()
    .describe('Turns scheduled backups on.'),
  memoryBudgetMb: z
    .number()
    .int()
    .min(LEAST_BUDGET_MB)
    .max(1_000_000)
    .default(() => defaultBudgetMb())
    .describe(
      'The memory that the replicated state may use. The smallest budget of all masters applies to the cluster. Default: half of what the container or host has beyond 384 MiB, from 64 to 2048.',
    ),
  hostHealth: hostHealthSchema
    .prefault({})
    .describe("What happens to agents that fail their hosts' health checks."),
  network: networkSchema
    .optional()
    .describe(
      'Turns the cluster network on. The leader records it, and a leader without this section changes nothing. A change waits until no agent has devices for the network.',
    ),
  traces: tracesSchema.optional().describe('Turns OpenTelemetry traces on.'),
  logRotation,
  logLevel,
});

/** What each key alone cannot tell. */
export const masterSchema: z.ZodType<MasterConfig> = masterKeys.superRefine((config, context) => {
  const { id: own, members, timing } = config;
  const wrong = (path: string[], message: string): void => {
    context.addIssue({ code: 'custom', path, message });
  };
  const founds = Object.keys(members).length > 0;
  if (founds && members[own] === undefined) wrong(['members'], `must name this member too, ${own}`);
  const addresses = Object.values(members);
  const twice = addresses.find((one, i) => addresses.indexOf(one) !== i);
  if (twice !== undefined) wrong(['members'], `two members have the address ${twice}`);
  if (timing.heartbeatMs < timing.tickMs) {
    wrong(['timing', 'heartbeatMs'], `${timing.heartbeatMs} is below tickMs, ${timing.tickMs}`);
  }
  const least = HEARTBEATS_PER_ELECTION * timing.heartbeatMs;
  if (timing.electionMs < least) {
    const why = `${HEARTBEATS_PER_ELECTION} times heartbeatMs (${timing.heartbeatMs})`;
    wrong(['timing', 'electionMs'], `${timing.electionMs} is below ${least}, ${why}`);
  }
  const given = { zookeeperPlain: OFF, zookeeperTls: OFF, ...config.listen };
  const isOff = (listener: keyof MasterListeners): boolean => given[listener] === OFF;
  for (const listener of OPTIONAL_LISTENERS) {
    if (!isOff(listener) || config.advertise[listener] === undefined) continue;
    wrong(['advertise', listener], `is of no use while listen.${listener} is ${OFF}`);
  }
  if (!isOff('zookeeper') || !isOff('zookeeperPlain') || !isOff('zookeeperTls')) {
    const why = timeoutProblem(config.zookeeper, timing);
    if (why !== null) wrong(['zookeeper', 'minSessionTimeoutMs'], why);
  }
  for (const key of ['authenticator', 'authorizer'] as const) {
    if (config.modules?.[key] !== undefined && config.auth === undefined)
      wrong(['modules', key], 'needs auth');
  }
  for (const key of ['lifetimeMs', 'names'] as const) {
    if (config.tls?.[key] !== undefined && config.tls.managed !== true)
      wrong(['tls', key], 'needs tls.managed');
  }
  const ports = { plain: !isOff('zookeeperPlain'), tls: !isOff('zookeeperTls') };
  for (const [key, why] of tlsProblems(config.zookeeper, ports, config.tls !== undefined))
    wrong(key.split('.'), why);
  if ((timing.leaseMs ?? 0) > timing.electionMs) {
    const why = `electionMs (${timing.electionMs}): every failover would wait for it`;
    wrong(['timing', 'leaseMs'], `${timing.leaseMs} is above ${why}`);
  }
});

export const agentSchema: z.ZodType<AgentConfig> = z.strictObject({
  id: id.describe('The name of this agent, which `tepui agents` shows beside its id.'),
  dataDir,
  masters: z
    .array(target)
    .min(1)
    .describe('The gRPC addresses of masters. List several, so that the agent survives the loss of one.'),
  hostname: z
    .string()
    .min(1)
    .optional()
    .describe(
      "The host name in this agent's offers. If it is an IP address, discovery gives that in place of the address that the agent connects from. Default: the name of the host.",
    ),
  resources: resourcesSchema
    .prefault({})
    .describe(
      'What the agent offers. Any other key is a named resource: `gpus: 2`, `slots: [1-4]`, `cards: {a, b}`. A key such as `cpus(web)` reserves for a role.',
    ),
  disks: disksSchema.optional().describe('Further disks for persistent volumes.'),
  oversubscription: oversubscriptionSchema
    .optional()
    .describe('Revocable resources, which the agent offers in addition and may take back.'),
  modules: agentModulesSchema
    .optional()
    .describe('JavaScript modules that replace or extend parts of the agent. They run with its privileges.'),
  attributes: attributesSchema
    .default({})
    .describe(
      'Labels that frameworks place tasks by: `rack: r1`, `level: 2`, `slots: [1-4]`, `zones: {a, b}`.',
    ),
  domain: domainSchema.optional().describe('The fault domain of this agent, which its offers carry.'),
  listen: z
    .strictObject({
      http: z
        .literal(OFF)
        .or(address)
        .optional()
        .describe(
          'The HTTP listener, which executors need, or `off`. Port 0 picks a free port and keeps it across restarts. Default: 127.0.0.1:5051, or a free port if that is taken.',
        ),
      copies: address
        .optional()
        .describe(
          'Where other agents send the snapshots of volumes with copies. It is open only while the agent has such a volume or a copy. Port 0 picks a free port and keeps it across restarts. Default: port 5056 of every address.',
        ),
      dns: agentDnsAddress
        .optional()
        .describe(
          'The DNS listener for this host and its tasks, on UDP and TCP. Containers get it in their `resolv.conf` if it has port 53 and is not on loopback. Default: none.',
        ),
    })
    .default({})
    .describe('The addresses to listen on, as `host:port`.'),
  dns: agentDnsSchema
    .prefault({})
    .describe(
      'The names that `listen.dns` and the name server of the cluster network serve, and who may ask the former.',
    ),
  isolation: isolationSchema.prefault({}).describe('The enforcement of resource limits.'),
  containers: containersSchema
    .prefault({})
    .describe('Container images: registries, networks, and what containers may do.'),
  network: agentNetworkSchema
    .prefault({})
    .describe("This agent's part in the cluster network, if the masters turn that on."),
  http: agentHttpSchema
    .prefault({})
    .describe('Who may read state and sandboxes, and run commands in tasks, through the HTTP listener.'),
  logs: logsSchema
    .prefault({})
    .describe('Rotation of the stdout and stderr of tasks. A change applies to tasks that start after it.'),
  sandboxes: sandboxesSchema
    .prefault({})
    .describe('Who may read sandboxes, and when those of ended tasks are deleted. The oldest go first.'),
  diskPressure: diskPressureSchema
    .prefault({})
    .describe(
      "While the data directory's file system has less free, the agent starts no tasks and gets no offers.",
    ),
  eviction: evictionSchema
    .prefault({})
    .describe('When the host has less free, the agent stops the task whose growth is the cause.'),
  systemReserved: systemReservedSchema
    .prefault({})
    .describe(
      'What the agent leaves to the system, a master and itself. An amount in `resources` overrides it.',
    ),
  localUsers: localUsers
    .optional()
    .describe(
      "Without `auth`, serves a loopback listener's whole API to root, the agent's own user, its tasks and these Unix users. Default: to nobody.",
    ),
  rejoinAfterRemoval: z
    .boolean()
    .optional()
    .describe(
      'Whether an agent that was removed from the cluster registers again under a new id. Default: only after maintenance or a restore. `init --host` and `join host` set `false`, and `tepui dev` sets `true`.',
    ),
  shutdownTimeoutMs: z
    .number()
    .int()
    .min(10_000)
    .max(600_000)
    .default(SHUTDOWN_TIMEOUT_MS)
    .describe("How long the hand-over may take when the host shuts down. It caps each task's grace period."),
  startTimeoutMs: z
    .number()
    .int()
    .min(1000)
    .default(START_TIMEOUT_MS)
    .describe(
      'A task or executor whose process has not started after this long fails. Downloads and image pulls have limits of their own, and do not count.',
    ),
  volumes: volumesSchema.prefault({}).describe('Who may read persistent volumes.'),
  executors: executorsSchema.prefault({}).describe('Time limits for the executors of frameworks.'),
  fetcher: fetcherSchema.prefault({}).describe('Limits on downloading and unpacking the `uris` of tasks.'),
  tls: agentTlsSchema.optional().describe('Turns TLS on for the connection to the masters.'),
  healthChecks: healthChecksSchema
    .default({})
    .describe('Checks of the host, by name. While one fails, the agent gets no offers.'),
  logRotation,
  logLevel,
});
