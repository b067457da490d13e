import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LOOP_BUDGET } from '../../base/tools/system/index.js';
import { Issuer, hostStatuses, type AcmeParts } from '../../platform/acme/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { NameService } from '../../platform/discovery/index.js';
import { createMaster, type VerdictListener } from '../../cluster/master/index.js';
import { znodeCallerOf } from '../../interfaces/api/index.js';
import { SchedulersService } from '../../platform/schedulers/index.js';
import {
  HistoryPlanFeed,
  MasterTimings,
  StoreDirectory,
  type MasterObserver,
} from '../../platform/observe/index.js';
import {
  CopyPlanFeed,
  Repositories,
  StandbyImageFeed,
  cachedUnreservedDiskMb,
  checkDiskOfReservation,
  checkMayDestroy,
  isMovedByOrchestrator,
  softwareInUse,
  storedConflicts,
  storedWarnings,
  visibleVolumes,
} from '../../platform/orchestrator/index.js';
import { RebuildLoop, rebuildWarnings } from '../../platform/backups/rebuild/index.js';
import { MasterShutdown, RebootTurns } from '../../platform/reboots/index.js';
import { waitForResticProcesses } from '../../workloads/restic/index.js';
import { DEFAULT_LIMITS, LONGEST_PATH_BYTES, type Refusal } from '../../consensus/state/index.js';
import { NetworkTransport, type TransportHandlers } from '../../consensus/transport/index.js';
import type { ConnectionCheck } from '../../protocol/net/index.js';
import { peerFilesService, peerSoftwareService } from '../../protocol/wire/index.js';
import { ENCRYPTION_GATE, NetworkFeed } from '../../platform/network/index.js';
import { agentRevocation } from './agent-revocation.js';
import { authSettingsOf } from './auth-settings.js';
import { startBackups } from './backups/index.js';
import { writeClusterFiles } from './backups/cluster-files.js';
import { makeRepositoryBackups } from './backups/repository-backups.js';
import type { BackupSchedule } from './backups/schedule.js';
import { parseAddress } from './addresses.js';
import { CertificateWatch, type LoadedTls, type RenewingListener } from './certificates.js';
import { domainInfoOf } from './config/domain.js';
import type { Listen } from './config/listeners.js';
import { flatConfig } from './config/flat.js';
import type { MasterConfig } from './config/master-config.js';
import { die } from './fatal.js';
import { KnownPeers } from './known-peers.js';
import type { FileLogger } from './logging.js';
import { MasterRenewal } from './master-certificate.js';
import { MasterKeys } from './master-keys.js';
import { masterLimits } from './master-limits.js';
import { loadMasterModules } from './modules.js';
import { networkLoop, reachLoop } from './network.js';
import { localUserChecks } from './open-listeners.js';
import { makeOrchestrator } from './orchestrator.js';
import { masterObserver } from './monitoring.js';
import { writePid } from './process-directory.js';
import { Protection } from './protection.js';
import type { Secrets } from './secrets.js';
import { guardAgainstRollback } from './rollback-guard.js';
import { FileStore } from '../../platform/store/index.js';
import { keepReturningMemory } from './return-memory.js';
import { SpaceWatch, absentWithoutSpace } from './space-watch.js';
import { PackageSecrets, RegistryFollower } from '../../platform/packages/controllers/index.js';
import { every } from './every.js';
import { makeAgentService, type AgentFeeds } from './master-agents.js';
import {
  makeGrpcListener,
  makeHttpListener,
  makeZooKeeperListener,
  type ListenerSource,
} from './master-listeners.js';
import { advertisedExtraPorts, zooKeeperPortsOf } from './zookeeper-ports.js';
import {
  budgetBytes,
  makeBackupSource,
  makeDivergenceGuard,
  makeMember,
  openMasterDirectory,
} from './master-member.js';
import { describeHungWrite, type RaftReplica, type Replica } from '../../consensus/replica/index.js';

const SPACE_INTERVAL_MS = 5_000;
const CERTIFICATES_INTERVAL_MS = 5_000;
/** A stop that takes longer than this hangs. */
const STOP_LIMIT_MS = 3_000;
const HAND_OVER_MS = 3_000;
const PEERS_INTERVAL_MS = 1_000;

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
  private readonly timings = new MasterTimings(SYSTEM.clock);
  private schedule: BackupSchedule | null = null;
  private replica: Replica | null = null;
  private observer: MasterObserver | null = null;
  private shutdown: MasterShutdown | null = null;
  private handedOver: Promise<void> = Promise.resolve();

  constructor(config: MasterConfig, listen: Listen, secrets: Secrets, logger: FileLogger) {
    this.config = config;
    this.listen = listen;
    this.secrets = secrets;
    this.logger = logger;
    this.keys = new MasterKeys(config, secrets.tls?.material ?? null, logger);
    this.renewal = new MasterRenewal(config, this.keys.ring, logger);
  }

  async start(): Promise<void> {
    const { config, listen, logger } = this;
    const context = { ...SYSTEM, logger };
    const disk = await openMasterDirectory(config, listen, logger);
    writePid(config.dataDir);
    const space = new SpaceWatch(disk.space, logger);
    await space.check();
    this.stops.push(every(SPACE_INTERVAL_MS, () => this.checkSpace(space)));
    const peers = new KnownPeers(config, logger);
    const checks = localUserChecks(
      config,
      () => ({ stateMachine: replica.stateMachine, relay: agents.relay }),
      logger,
    );
    const replica: RaftReplica = makeMember({
      config,
      listen,
      logger,
      disk,
      members: peers.founders(disk.isFormed),
      contacts: peers.contacts(),
      timings: this.timings,
      transport: (handlers) => (this.transport = this.makeTransport(handlers, checks.peer, () => files)),
    });
    const files: FileStore = new FileStore({ ...context, replica }, config, this.keys.dialing);
    this.stops.push(every(PEERS_INTERVAL_MS, () => peers.remember(replica.status())));
    this.stops.push(this.keys.start(replica));
    this.stops.push(keepReturningMemory(() => replica.stateMachine));
    const stateLimits = {
      ...DEFAULT_LIMITS,
      pathBytes: LONGEST_PATH_BYTES,
      memoryBudgetBytes: budgetBytes(config),
    };
    const guard = makeDivergenceGuard(disk, replica, logger);
    const verdict: VerdictListener = (one, measured) => guard.evaluated(one, measured);
    const settings = {
      flags: flatConfig(config),
      setVerbose: logger.setVerbose,
      metrics: () => this.timings.mesosMetrics(),
    };
    const probes = { allocation: this.timings.allocation };
    const master = createMaster({
      ...context,
      budget: LOOP_BUDGET,
      replica,
      stateLimits,
      limits: masterLimits(config),
      verdict,
      zkPath: config.mesos.zkPath,
      listeners: Object.values({ ...config.listen, ...listen }).flatMap((address) => address ?? []),
      zookeeperPorts: advertisedExtraPorts(config),
      settings,
      probes,
      auth: authSettingsOf(config),
      checkDestroy: (volumes): void => checkMayDestroy(orchestrator.view.world(), volumes),
      checkReserve: (conversion, mayPass): void =>
        checkDiskOfReservation(replica.stateMachine, orchestrator.view.world(), conversion, mayPass),
      unreservedDiskMb: (role): number => cachedUnreservedDiskMb(orchestrator.view, role),
      isMovedByFramework: isMovedByOrchestrator,
      agentGate: ENCRYPTION_GATE,
      revocationOf: agentRevocation(config, replica),
      ...loadMasterModules(config.modules),
      domain: domainInfoOf(config.domain),
      uids: config.uids,
    });
    const protection = new Protection({ ...context, replica }, config, master.authority, this.keys.ring);
    const network = new NetworkFeed(replica);
    this.stops.push(network.start(), networkLoop({ ...context, replica }, config).start());
    const feeds = (): AgentFeeds => ({
      names,
      network,
      images,
      copies,
      files,
      history,
      view: orchestrator.view,
    });
    const agents = makeAgentService({ config, replica, master, protection, logger }, feeds);
    const repositories = new Repositories(protection.secrets, path.join(config.dataDir, 'restic'));
    const orchestrator = makeOrchestrator(
      replica,
      master,
      agents,
      { repositories, secrets: protection.secrets },
      logger,
    );
    const acme: AcmeParts = {
      ...context,
      replica,
      directory: orchestrator.directory,
      secrets: protection.secrets,
      enforcesAccess: config.auth?.mode === 'enforce',
    };
    const images: StandbyImageFeed = new StandbyImageFeed(orchestrator.view);
    const copies: CopyPlanFeed = new CopyPlanFeed(orchestrator);
    const stores = new StoreDirectory({ ...context, replica }, orchestrator.view, protection.secrets);
    const history: HistoryPlanFeed = new HistoryPlanFeed({ ...context, replica }, orchestrator.view, stores);
    const names: NameService = new NameService(replica, orchestrator.directory, orchestrator.view);
    this.stops.push(() => names.stop());
    const observer = masterObserver(config, logger, {
      replica,
      master,
      agents,
      directory: orchestrator.directory,
      orchestrator: orchestrator.view,
      history: stores,
      probes,
      timings: this.timings,
      diskIsFull: () => disk.space.growthRefused,
      duplicates: () => replica.duplicates(),
      volumes: (access) => visibleVolumes({ ...orchestrator, relay: agents.relay }, access),
      registries: () => protection.registries.list(),
      pullLogins: () => protection.pullLogins.listLocal(),
      caCreatedMs: () => this.keys.caCreatedMs(),
      missingKeys: () => this.keys.ring.findMissing(protection.secrets.keyIdsInUse()),
      specWarnings: async (access) => [
        ...(await storedWarnings(orchestrator.view, replica.stateMachine, access)),
        ...(await protection.routeSecretWarnings(orchestrator.directory, access)),
      ],
      acmeHosts: (access) => hostStatuses(acme, access),
      claimConflicts: (access) => storedConflicts(replica, orchestrator.view.claims, access),
      schedule: () => this.schedule,
    });
    this.observer = observer;
    const reboots = new RebootTurns(
      { ...context, replica, orchestrator: orchestrator.view },
      observer.rebootSurvey(),
    );
    this.shutdown = new MasterShutdown({ ...context, replica });
    this.stops.push(observer.start(), reboots.start(), this.shutdown.start());
    const backups = makeBackupSource(disk, replica);
    const repositoryBackups = makeRepositoryBackups({
      ...context,
      ...orchestrator,
      relay: agents.relay,
      listRegistries: () => protection.registries.list(),
      writeClusterFiles: (directory) =>
        writeClusterFiles(directory, {
          config,
          source: backups,
          ring: this.keys.ring,
          store: files,
        }),
    });
    const schedulers = new SchedulersService({
      ...context,
      replica,
      master,
      relay: agents.relay,
      budget: LOOP_BUDGET,
      treeCallerOf: (caller) => znodeCallerOf(caller, protection.tree),
      readFile: (reference) => files.readSmall(reference),
    });
    const source: ListenerSource = {
      schedulers,
      config,
      listen,
      checks,
      secrets: this.secrets,
      logger,
      disk,
      replica,
      master,
      agents,
      orchestrator,
      protection,
      files,
      acme,
      observer,
      reboots,
      ring: this.keys.ring,
      backups: repositoryBackups.service,
      backupSource: backups,
      timings: this.timings,
      warnings: () => [
        ...rebuildWarnings(orchestrator),
        ...[describeHungWrite(replica.status().diskStalls) ?? []].flat(),
        ...space.warnings(),
        ...this.renewal.warnings(),
        ...master.authority.warnings(),
        ...absentWithoutSpace(replica),
        ...replica.duplicates().map(({ description }) => `${description}; stop it`),
        ...(this.schedule?.warnings() ?? []),
      ],
    };
    const listener = makeGrpcListener(source);
    await replica.start();
    this.replica = replica;
    this.stops.push(() => replica.stop());
    this.stops.push(guardAgainstRollback(replica, disk, logger));
    this.stops.push(protection.start(orchestrator.view));
    master.start();
    this.stops.push(() => master.stop(), schedulers.start());
    this.stops.push(reachLoop({ ...context, replica }, master, agents, orchestrator.view).start());
    agents.start();
    this.stops.push(() => agents.stop());
    this.stops.push(orchestrator.start(), repositoryBackups.start());
    this.stops.push(files.start(() => softwareInUse(orchestrator.view.world())));
    this.stops.push(observer.notifier(protection.secrets).start(), new Issuer(acme).start());
    const { secrets, registries } = protection;
    this.stops.push(new RebuildLoop({ ...orchestrator, secrets, registries }, logger).start());
    this.stops.push(new RegistryFollower({ ...orchestrator, secrets, registries }, logger).start());
    const ring = config.tls?.managed === true ? this.keys.ring : null;
    this.stops.push(new PackageSecrets({ ...context, replica, secrets, ring }).start());
    this.stops.push(history.start(), stores.start());
    await listener.start();
    this.stops.push(() => listener.stop());
    const zookeeperPorts = zooKeeperPortsOf(config, this.secrets, checks);
    const zookeeper = makeZooKeeperListener(source, zookeeperPorts);
    if (zookeeper !== null) {
      await zookeeper.start();
      this.stops.push(() => zookeeper.stop());
    }
    const http = makeHttpListener(source, zookeeper, listener);
    if (http !== null) {
      await http.start();
      this.stops.push(() => http.stop());
    }
    if (config.listen.dns !== undefined)
      this.stops.push(
        await names.listen({ ...config.dns, listen: config.listen.dns, logger }, SYSTEM.timers),
      );
    this.watchCertificates(this.secrets.grpcTls, [listener]);
    this.watchCertificates(this.secrets.tls, [http, this.transport, this.keys]);
    zookeeper?.ports.forEach((port, i) => this.watchCertificates(zookeeperPorts[i]!.loaded, [port]));
    this.stops.push(this.renewal.start(() => this.watches.forEach((watch) => watch.look())));
    const { backup } = config;
    if (backup !== undefined) {
      const schedule = await startBackups(backup, { ...context, replica, source: backups });
      this.schedule = schedule;
      this.stops.push(() => schedule.stop());
    }
    logger.info({ listen, boot: disk.identity.boot }, 'master started');
  }

  /** The host shuts down. The master keeps voting until it is stopped. */
  handOver(): void {
    const done = this.shutdown?.announce().then(() => this.passLeadership());
    // On a host without an agent, SIGTERM follows at once.
    this.handedOver = Promise.race([done, delay(HAND_OVER_MS)]);
  }

  private async passLeadership(): Promise<void> {
    const { replica, logger } = this;
    if (replica?.leadership().kind !== 'leading') return;
    const refusal = await new Promise<Refusal | null>((resolve) => replica.transferLeadership(null, resolve));
    if (refusal === null) logger.info({}, 'the host is shutting down: passed the leadership on');
    else logger.info({ why: refusal.message }, 'the host is shutting down, and the leadership stays');
  }

  /** Leads on no longer, answers what it can, and ends the process. */
  stop(): void {
    if (this.stopping) return;
    this.stopping = true;
    this.stopAll().then(
      () => process.exit(0),
      (error: unknown) => die(this.logger, error),
    );
  }

  private async stopAll(): Promise<void> {
    this.observer?.announceStop();
    await this.handedOver;
    await this.observer?.shipping.shipper?.flush();
    setTimeout(() => process.exit(1), STOP_LIMIT_MS).unref();
    const deadline = delay(STOP_LIMIT_MS - 1000);
    for (const stop of this.stops.reverse()) await stop();
    await Promise.race([waitForResticProcesses(), deadline]);
    this.logger.info({}, 'master stopped');
  }

  private makeTransport(
    handlers: TransportHandlers,
    check: ConnectionCheck | undefined,
    files: () => FileStore,
  ): NetworkTransport {
    return new NetworkTransport({
      ...parseAddress(this.listen.peer),
      tls: this.secrets.tls?.material ?? null,
      allowUnnamed: this.config.tls?.allowUnnamed,
      check,
      handlers,
      addServices: (server) => {
        this.keys.serve(server);
        server.add(peerSoftwareService, {
          read: (request, caller) => files().archives.mirror.serveRead(request, caller),
        });
        server.add(peerFilesService, {
          read: (request, caller) => files().tasks.peerHandlers().read(request, caller),
          write: (request, caller) => files().tasks.peerHandlers().write(request, caller),
        });
      },
      ...SYSTEM,
    });
  }

  private watchCertificates(tls: LoadedTls | null, wanted: readonly (RenewingListener | null)[]): void {
    const listeners = wanted.filter((listener) => listener !== null);
    if (tls === null || listeners.length === 0) return;
    const watch = new CertificateWatch({ ...tls, listeners, clock: SYSTEM.clock, logger: this.logger });
    this.watches.push(watch);
    this.stops.push(every(CERTIFICATES_INTERVAL_MS, () => watch.look()));
  }

  private checkSpace(space: SpaceWatch): void {
    space.check().catch((error: unknown) => die(this.logger, error));
  }
}
