import path from 'node:path';
import { Issuer, hostStatuses, type AcmeParts } from '../acme/index.js';
import { TepuiError, repeat, type MemberId } from '../base/index.js';
import {
  GrpcDoor,
  HttpDoor,
  ZooKeeperDoor,
  agentHandlers,
  relayHandlers,
  mesosOperatorHandlers,
  schedulerHandlers,
} from '../api/index.js';
import { SYSTEM } from '../client/internal/index.js';
import { CoordinationService } from '../coordination/index.js';
import { release } from '../cli/index.js';
import { NameService } from '../discovery/index.js';
import { AGENT_SERVICE_LIMITS, AgentService } from '../master/agents/index.js';
import { createMaster, encodeReport, type Master, type VerdictListener } from '../master/index.js';
import { AgentGate } from '../pki/index.js';
import { MasterTimings, type Observer } from '../observe/index.js';
import {
  CopyPlanFeed,
  Repositories,
  StandbyImageFeed,
  askForLeases,
  checkMayDestroy,
  storedConflicts,
  storedWarnings,
  visibleVolumes,
} from '../orchestrator/index.js';
import { RebuildLoop, rebuildWarnings } from '../orchestrator/rebuild/index.js';
import { BackupSource, Member, REPLICA_LIMITS } from '../replica/index.js';
import { COMMAND_LEVEL, DEFAULT_LIMITS, LONGEST_PATH_BYTES } from '../state/index.js';
import { FolderSource, openDataFolder, refuseRetired, type DataFolder } from '../storage/index.js';
import { NetworkTransport } from '../transport/index.js';
import { authSettingsOf } from './auth-settings.js';
import { startBackups } from './backups/index.js';
import { writeClusterFiles } from './backups/cluster-files.js';
import { makeRepositoryBackups, type RepositoryBackups } from './backups/repository-backups.js';
import { notingSaves } from './backups/record.js';
import type { BackupSchedule } from './backups/schedule.js';
import { checkReachable, isLoopback, parseAddress } from './addresses.js';
import { CertificateWatch, type LoadedTls, type RenewingDoor } from './certificates.js';
import { domainInfoOf } from './config/domain.js';
import type { Listen } from './config/doors.js';
import { flatConfig } from './config/flat.js';
import type { MasterConfig } from './config/schema.js';
import { wordsOf } from './config/zookeeper.js';
import { leaderSilenceMs, ticksOf } from './config/timing.js';
import { DivergenceGuard } from './divergence.js';
import { die } from './fatal.js';
import { FolderSize } from './folder-size.js';
import { KnownPeers } from './known-peers.js';
import type { FileLogger } from './logging.js';
import { MasterRenewal } from './master-certificate.js';
import { MasterKeys } from './master-keys.js';
import { masterLimits } from './master-limits.js';
import { loadMasterModules } from './modules.js';
import { NetworkFeed } from '../master/network/index.js';
import { networkLoop, reachLoop } from './network.js';
import { makeOrchestrator, type Orchestrator } from './orchestrator.js';
import { masterObserver } from './monitoring.js';
import { completeExchange } from './place.js';
import { writePid } from './process-folder.js';
import { Protection } from './protection.js';
import { generatedServices } from './services.js';
import type { Secrets } from './secrets.js';
import { guardAgainstRollback } from './rollback-guard.js';
import { SpaceWatch, absentWithoutRoom, announcedBudget } from './space-watch.js';
import { RegistryFollower } from './registry-follower.js';

const SPACE_INTERVAL_MS = 5_000;
const CERTIFICATES_INTERVAL_MS = 5_000;
/** A stop that takes longer than this hangs. */
const STOP_LIMIT_MS = 3_000;
const PEERS_INTERVAL_MS = 1_000;

function every(ms: number, callback: () => void): () => void {
  const timer = repeat(SYSTEM.timers, ms, callback);
  return () => timer.cancel();
}

/** The composition of one master: what is built first is stopped last. */
export class MasterProcess {
  private readonly config: MasterConfig;
  private readonly listen: Listen;
  private readonly secrets: Secrets;
  private readonly logger: FileLogger;
  private readonly keys: MasterKeys;
  private readonly renewal: MasterRenewal;
  private readonly watches: CertificateWatch[] = [];
  private transport: NetworkTransport | null = null;
  private stops: (() => Promise<void> | void)[] = [];
  private stopping = false;
  private acme!: AcmeParts;
  private protection!: Protection;
  private readonly timings = new MasterTimings(SYSTEM.clock);
  private observer!: Observer;
  private repositoryBackups!: RepositoryBackups;
  private schedule: BackupSchedule | null = null;

  constructor(config: MasterConfig, listen: Listen, secrets: Secrets, logger: FileLogger) {
    this.config = config;
    this.listen = listen;
    this.secrets = secrets;
    this.logger = logger;
    this.keys = new MasterKeys(config, secrets.tls?.material ?? null, logger);
    this.renewal = new MasterRenewal(config, this.keys.ring, logger);
  }

  async start(): Promise<void> {
    const { config, logger } = this;
    const context = { ...SYSTEM, logger };
    // Else a new member would begin beside the data.
    if (await completeExchange(config.dataDir)) {
      logger.warn({}, 'completed an interrupted recovery or restore of this data directory');
    }
    const source = new FolderSource(config.dataDir);
    await refuseRetired(source, config.id as MemberId);
    const disk = await openDataFolder({
      source,
      memberId: config.id as MemberId,
      commandLevel: COMMAND_LEVEL,
      random: SYSTEM.random,
      logger,
      onFailure: (error) => die(logger, error),
    });
    if (!disk.isFormed && Object.keys(config.members).length === 0 && config.join === undefined) {
      const message = `${config.dataDir} belongs to no cluster yet: set \`members\` to form one, or join one with --join and --masters`;
      throw new TepuiError('CONFIG', message);
    }
    const told = config.advertise.peer ?? config.members[config.id];
    if (!disk.isFormed && config.join !== undefined && told === undefined) {
      checkReachable(this.listen.peer, config.join.masters);
    }
    writePid(config.dataDir);
    const space = new SpaceWatch(disk.space, logger);
    await space.check();
    this.stops.push(every(SPACE_INTERVAL_MS, () => this.checkSpace(space)));
    const peers = new KnownPeers(config, logger);
    const replica = this.makeMember(disk, peers.founders(disk.isFormed));
    this.stops.push(every(PEERS_INTERVAL_MS, () => peers.remember(replica.status())));
    this.stops.push(this.keys.start(replica));
    const machineLimits = {
      ...DEFAULT_LIMITS,
      pathBytes: LONGEST_PATH_BYTES,
      memoryBudgetBytes: this.budgetBytes(),
    };
    const { agentTimeoutMs } = config.timing;
    const guard = this.makeGuard(disk, replica);
    const verdict: VerdictListener = (one, measured) => guard.judged(one, measured);
    const settings = {
      flags: flatConfig(config),
      setVerbose: logger.setVerbose,
      metrics: () => this.timings.mesosMetrics(),
    };
    const probes = { allocation: this.timings.allocation };
    const master = createMaster({
      ...context,
      replica,
      machineLimits,
      limits: masterLimits(config),
      verdict,
      zkPath: config.mesos.zkPath,
      settings,
      probes,
      auth: authSettingsOf(config),
      checkDestroy: (volumes): void => checkMayDestroy(orchestrator.view.world(), volumes),
      ...loadMasterModules(config.modules),
      domain: domainInfoOf(config.domain),
    });
    this.protection = new Protection({ ...context, replica }, config, master.authority, this.keys.ring);
    const { protection } = this;
    const network = new NetworkFeed(replica);
    this.stops.push(network.start(), networkLoop({ ...context, replica }, config).start());
    const agents: AgentService = new AgentService(
      { ...context, replica },
      {
        ...AGENT_SERVICE_LIMITS,
        agentTimeoutMs,
        leaderSilenceMs: leaderSilenceMs(config.timing, AGENT_SERVICE_LIMITS.leaderSilenceMs),
      },
      master.streams,
      master.liveness,
      {
        authMode: protection.authMode,
        servesNames: true,
        servesNetwork: true,
        servesRegistries: true,
        servesImages: true,
        servesCopies: true,
        answer: async (agentId, question) => {
          const { kind } = question;
          if (kind === 'catalogue' || kind === 'name')
            return { names: await names.answer(agentId, question) };
          if (kind === 'network') return { network: await network.planAfter(agentId, question.digest) };
          if (kind === 'images') return { images: await images.listAfter(agentId, question.digest) };
          if (kind === 'copies') return { copies: await copies.planAfter(agentId, question.digest) };
          if (kind === 'leases') return { leases: await askForLeases(replica, agentId, question.requests) };
          return protection.answer(agentId, question);
        },
      },
    );
    const repositories = new Repositories(protection.secrets, path.join(config.dataDir, 'restic'));
    const orchestrator = makeOrchestrator(replica, master, agents, repositories, logger);
    this.acme = { ...context, replica, directory: orchestrator.directory, secrets: protection.secrets };
    const images: StandbyImageFeed = new StandbyImageFeed(orchestrator.view);
    const copies: CopyPlanFeed = new CopyPlanFeed(orchestrator);
    const names: NameService = new NameService(replica, orchestrator.directory, orchestrator.view);
    this.stops.push(() => names.stop());
    this.observer = masterObserver(config, logger, {
      replica,
      master,
      agents,
      orchestrator: orchestrator.view,
      probes,
      timings: this.timings,
      diskIsFull: () => disk.space.growthRefused,
      duplicates: () => replica.duplicates(),
      volumes: (access) => visibleVolumes({ ...orchestrator, relay: agents.relay }, access),
      registries: () => protection.registries.list(),
      missingKeys: () => this.keys.ring.findMissing(protection.secrets.keyIdsInUse()),
      specWarnings: async (access) => [
        ...(await storedWarnings(orchestrator.view, replica.machine, access)),
        ...(await protection.certificateWarnings(orchestrator.directory, access)),
      ],
      acmeHosts: (access) => hostStatuses(this.acme, access),
      claimConflicts: (access) => storedConflicts(replica, orchestrator.view.claims, access),
      schedule: () => this.schedule,
    });
    this.stops.push(this.observer.start());
    const backups = this.makeBackups(disk, replica);
    this.repositoryBackups = makeRepositoryBackups({
      ...context,
      ...orchestrator,
      relay: agents.relay,
      listRegistries: () => protection.registries.list(),
      writeClusterFiles: (directory) =>
        writeClusterFiles(directory, { config, source: backups, ring: this.keys.ring }),
    });
    const door = this.makeDoor(replica, disk, master, agents, orchestrator, backups, space);
    await replica.start();
    this.stops.push(() => replica.stop());
    this.stops.push(guardAgainstRollback(replica, disk, logger));
    this.stops.push(this.protection.start(orchestrator.view));
    master.start();
    this.stops.push(() => master.stop());
    this.stops.push(reachLoop({ ...context, replica }, master, agents, orchestrator.view).start());
    agents.start();
    this.stops.push(() => agents.stop());
    this.stops.push(orchestrator.start(), this.repositoryBackups.start());
    this.stops.push(this.observer.notifier(protection.secrets).start(), new Issuer(this.acme).start());
    const { secrets, registries } = protection;
    this.stops.push(new RebuildLoop({ ...orchestrator, secrets, registries }, logger).start());
    this.stops.push(new RegistryFollower({ ...orchestrator, secrets, registries }, logger).start());
    await door.start();
    this.stops.push(() => door.stop());
    const zookeeper = this.makeZooKeeperDoor(replica, disk);
    if (zookeeper !== null) {
      await zookeeper.start();
      this.stops.push(() => zookeeper.stop());
    }
    const http = this.makeHttpDoor(replica, master, zookeeper, door, orchestrator);
    if (http !== null) {
      await http.start();
      this.stops.push(() => http.stop());
    }
    if (config.listen.dns !== undefined)
      this.stops.push(
        await names.listen({ ...config.dns, listen: config.listen.dns, logger }, SYSTEM.timers),
      );
    this.watchCertificates(this.secrets.grpcTls, [door]);
    this.watchCertificates(this.secrets.tls, [http, this.transport, this.keys]);
    this.watchCertificates(this.secrets.zookeeperTls, [zookeeper]);
    this.stops.push(this.renewal.start(() => this.watches.forEach((watch) => watch.look())));
    const { backup } = config;
    if (backup !== undefined) {
      const schedule = await startBackups(backup, { ...context, replica, source: backups });
      this.schedule = schedule;
      this.stops.push(() => schedule.stop());
    }
    logger.info({ listen: this.listen, boot: disk.identity.boot }, 'master started');
  }

  /** Leads on no longer, answers what it can, and ends the process. */
  stop(): void {
    if (this.stopping) return;
    this.stopping = true;
    setTimeout(() => process.exit(1), STOP_LIMIT_MS).unref();
    this.stopAll().then(
      () => process.exit(0),
      (error: unknown) => die(this.logger, error),
    );
  }

  private async stopAll(): Promise<void> {
    for (const stop of this.stops.reverse()) await stop();
    this.logger.info({}, 'master stopped');
  }

  private makeMember(disk: DataFolder, members: MasterConfig['members']): Member {
    const { config, listen, logger } = this;
    const tls = this.secrets.tls?.material ?? null;
    const { tickMs } = config.timing;
    const { heartbeatTicks, electionTicks } = ticksOf(config.timing);
    const { host, port } = parseAddress(listen.peer);
    const others = Object.entries(members).filter(([id]) => id !== config.id) as [MemberId, string][];
    const member: Member = new Member({
      memberId: config.id as MemberId,
      peers: new Map(others),
      peersOnly: config.membersOnly,
      invitation:
        config.join === undefined ? null : { token: config.join.token, contacts: config.join.masters },
      doors: {
        http: config.advertise.http ?? listen.http,
        grpc: config.advertise.grpc ?? listen.grpc,
        zk: config.advertise.zookeeper ?? listen.zookeeper,
        peer: config.advertise.peer ?? config.members[config.id] ?? listen.peer,
      },
      release: release(),
      pid: process.pid,
      // Told to the group, which refuses growth beyond what its smallest member can hold.
      memoryBudgetBytes: () => announcedBudget(disk.space.state, this.budgetBytes(), member),
      disk,
      transport: (handlers) =>
        (this.transport = new NetworkTransport({
          host,
          port,
          tls,
          handlers,
          addServices: (server) => this.keys.serve(server),
          ...SYSTEM,
        })),
      ...SYSTEM,
      logger,
      limits: { ...REPLICA_LIMITS, tickMs, electionTicks },
      machineLimits: DEFAULT_LIMITS,
      timings: this.timings,
      heartbeatTicks,
      leaseMs: config.timing.leaseMs ?? null,
      fatal: (error) => die(logger, error),
    });
    return member;
  }

  private makeGuard(disk: DataFolder, replica: Member): DivergenceGuard {
    return new DivergenceGuard({
      status: () => replica.status(),
      handOver: (done) => replica.transferLeadership(null, done),
      discardState: () => disk.discardState(),
      fatal: (error) => die(this.logger, error),
      logger: this.logger,
    });
  }

  private makeBackups(disk: DataFolder, replica: Member): BackupSource {
    return new BackupSource({
      replica,
      identity: () => disk.identity,
      store: () => disk.state,
      release: release(),
      limits: REPLICA_LIMITS,
      ...SYSTEM,
    });
  }

  private makeDoor(
    replica: Member,
    disk: DataFolder,
    master: Master,
    agents: AgentService,
    orchestrator: Orchestrator,
    backups: BackupSource,
    space: SpaceWatch,
  ): GrpcDoor {
    const { host, port } = parseAddress(this.listen.grpc);
    return new GrpcDoor({
      host,
      port,
      tls: this.secrets.grpcTls?.material ?? null,
      replica,
      authority: master.authority,
      changes: master.operator.changes,
      coordination: new CoordinationService(replica, SYSTEM.random, master.liveness),
      tree: this.protection.tree,
      mesosOperator: mesosOperatorHandlers(master),
      scheduler: schedulerHandlers(master.scheduler),
      relay: relayHandlers(agents, replica),
      agents: agentHandlers(agents, this.secrets.tls === null ? null : new AgentGate(replica)),
      more: generatedServices({
        config: this.config,
        replica,
        master,
        agents,
        orchestrator,
        protection: this.protection,
        backups: this.repositoryBackups.service,
        acme: this.acme,
        ring: this.keys.ring,
        observer: this.observer,
        logger: this.logger,
      }),
      backups: notingSaves(backups, this.config.dataDir),
      requiredCommandLevel: () => disk.identity.commandLevel ?? 0,
      warnings: () => [
        ...rebuildWarnings(orchestrator),
        ...space.warnings(),
        ...this.renewal.warnings(),
        ...master.authority.warnings(),
        ...absentWithoutRoom(replica),
        ...replica.duplicates().map(({ description }) => `${description}; stop it`),
        ...(this.schedule?.warnings() ?? []),
      ],
      every,
    });
  }

  private makeZooKeeperDoor(replica: Member, disk: DataFolder): ZooKeeperDoor | null {
    const { dataDir, zookeeper } = this.config;
    const listen = this.listen.zookeeper;
    if (listen === null) return null;
    const size = new FolderSize(dataDir, SYSTEM.clock);
    return new ZooKeeperDoor({
      ...parseAddress(listen),
      replica,
      node: () => disk.identity.nodeId,
      ...SYSTEM,
      logger: this.logger,
      every,
      tls: this.secrets.zookeeperTls?.material ?? null,
      limits: { minTimeoutMs: zookeeper.minSessionTimeoutMs, maxTimeoutMs: zookeeper.maxSessionTimeoutMs },
      maxConnections: zookeeper.maxConnections,
      maxConnectionsPerAddress: zookeeper.maxConnectionsPerAddress,
      readOnly: zookeeper.readOnly,
      requireCertificate: zookeeper.requireCertificate,
      words: wordsOf(zookeeper),
      ensembleNames: zookeeper.ensembleNames,
      superDigest: zookeeper.superDigest ?? null,
      saslUsers: this.secrets.saslUsers,
      gate: this.protection.zooKeeperGate(),
      release: release(),
      dataDir,
      dataBytes: () => size.bytes(),
      report: (sessions) =>
        replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions: [...sessions] })),
    });
  }

  private makeHttpDoor(
    replica: Member,
    master: Master,
    zookeeper: ZooKeeperDoor | null,
    grpc: GrpcDoor,
    orchestrator: Orchestrator,
  ): HttpDoor | null {
    const { logger } = this;
    const tls = this.secrets.tls?.material ?? null;
    const listen = this.listen.http;
    if (listen === null) return null;
    return new HttpDoor({
      ...parseAddress(listen),
      replica,
      zookeeper: zookeeper?.source ?? null,
      authority: master.authority,
      mesos: master.mesos,
      operator: master.operator,
      services: grpc.served,
      directory: orchestrator.directory,
      metrics: () => this.observer.metrics.families(),
      agentMetrics: (agentId, withTasks) => this.observer.agentMetrics(agentId, withTasks),
      jsonp: this.config.http.jsonp,
      access: { ...this.config.http, loopback: isLoopback(listen) },
      tls,
      logger,
    });
  }

  private watchCertificates(tls: LoadedTls | null, wanted: readonly (RenewingDoor | null)[]): void {
    const doors = wanted.filter((door) => door !== null);
    if (tls === null || doors.length === 0) return;
    const watch = new CertificateWatch({ ...tls, doors, clock: SYSTEM.clock, logger: this.logger });
    this.watches.push(watch);
    this.stops.push(every(CERTIFICATES_INTERVAL_MS, () => watch.look()));
  }

  private budgetBytes(): number {
    return this.config.memoryBudgetMb * 2 ** 20;
  }

  private checkSpace(space: SpaceWatch): void {
    space.check().catch((error: unknown) => die(this.logger, error));
  }
}
