// A master as a member of its cluster: the data directory, the replica, and what works on both.
import { TepuiError, type MemberId } from '../../base/primitives/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { release } from '../../interfaces/cli/index.js';
import type { MasterTimings } from '../../platform/observe/index.js';
import {
  BackupSource,
  RaftReplica,
  REPLICA_LIMITS,
  type ReplicaOptions,
} from '../../consensus/replica/index.js';
import { COMMAND_LEVEL, DEFAULT_LIMITS } from '../../consensus/state/index.js';
import {
  DirectorySource,
  openDataDirectory,
  refuseRetired,
  type DataDirectory,
} from '../../consensus/storage/index.js';
import { checkReachable } from './addresses.js';
import type { Listen } from './config/listeners.js';
import type { MasterConfig } from './config/master-config.js';
import { ticksOf } from './config/timing.js';
import { DivergenceGuard } from './divergence.js';
import { die } from './fatal.js';
import type { FileLogger } from './logging.js';
import { completeExchange } from './place.js';
import { announcedBudget } from './space-watch.js';

interface MemberSource {
  readonly config: MasterConfig;
  readonly listen: Listen;
  readonly logger: FileLogger;
  readonly disk: DataDirectory;
  readonly members: MasterConfig['members'];
  readonly contacts: readonly string[];
  readonly timings: MasterTimings;
  readonly transport: ReplicaOptions['transport'];
}

export async function openMasterDirectory(
  config: MasterConfig,
  listen: Listen,
  logger: FileLogger,
): Promise<DataDirectory> {
  // Else a new member would begin beside the data.
  if (await completeExchange(config.dataDir)) {
    logger.warn({}, 'completed an interrupted recovery or restore of this data directory');
  }
  const source = new DirectorySource(config.dataDir);
  await refuseRetired(source, config.id as MemberId);
  const disk = await openDataDirectory({
    source,
    memberId: config.id as MemberId,
    commandLevel: COMMAND_LEVEL,
    random: SYSTEM.random,
    logger,
    onFailure: (error) => die(logger, error),
  });
  if (!disk.isFormed && Object.keys(config.members).length === 0 && config.join === undefined) {
    const message = `${config.dataDir} belongs to no cluster yet: set \`members\` to form one, join one with --join and --masters, or fill it with \`tepui snapshot restore --replace\``;
    throw new TepuiError('CONFIG', message);
  }
  const told = config.advertise.peer ?? config.members[config.id];
  if (!disk.isFormed && config.join !== undefined && told === undefined) {
    checkReachable(listen.peer, config.join.masters);
  }
  return disk;
}

export function makeMember(source: MemberSource): RaftReplica {
  const { config, listen, logger, disk, members, timings, transport } = source;
  const { tickMs } = config.timing;
  const { heartbeatTicks, electionTicks } = ticksOf(config.timing);
  const others = Object.entries(members).filter(([id]) => id !== config.id) as [MemberId, string][];
  const member: RaftReplica = new RaftReplica({
    memberId: config.id as MemberId,
    peers: new Map(others),
    peersOnly: config.membersOnly,
    invitation: config.join === undefined ? null : { token: config.join.token, contacts: source.contacts },
    listeners: {
      http: config.advertise.http ?? listen.http,
      grpc: config.advertise.grpc ?? listen.grpc,
      zk: config.advertise.zookeeper ?? listen.zookeeper,
      peer: config.advertise.peer ?? config.members[config.id] ?? listen.peer,
    },
    release: release(),
    pid: process.pid,
    // Told to the group, which refuses growth beyond what its smallest member can hold.
    memoryBudgetBytes: () => announcedBudget(disk.space.state, budgetBytes(config)),
    disk,
    transport,
    ...SYSTEM,
    logger,
    limits: { ...REPLICA_LIMITS, tickMs, electionTicks },
    stateLimits: DEFAULT_LIMITS,
    timings,
    heartbeatTicks,
    leaseMs: config.timing.leaseMs ?? null,
    fatal: (error) => die(logger, error),
  });
  return member;
}

export function makeDivergenceGuard(
  disk: DataDirectory,
  replica: RaftReplica,
  logger: FileLogger,
): DivergenceGuard {
  return new DivergenceGuard({
    status: () => replica.status(),
    handOver: (done) => replica.transferLeadership(null, done),
    discardState: () => disk.discardState(),
    fatal: (error) => die(logger, error),
    logger,
  });
}

export function makeBackupSource(disk: DataDirectory, replica: RaftReplica): BackupSource {
  return new BackupSource({
    replica,
    identity: () => disk.identity,
    store: () => disk.state,
    release: release(),
    limits: REPLICA_LIMITS,
    ...SYSTEM,
  });
}

export function budgetBytes(config: MasterConfig): number {
  return config.memoryBudgetMb * 2 ** 20;
}
