// The gRPC, ZooKeeper and HTTP listeners of a master.
import path from 'node:path';
import { LOOP_BUDGET } from '../../base/tools/system/index.js';
import {
  GrpcListener,
  HttpListener,
  agentHandlers,
  mesosOperatorHandlers,
  relayHandlers,
  schedulerHandlers,
} from '../../interfaces/api/index.js';
import { AcceptorProcess, ZooKeeperListener, type ClientPortOptions } from '../../cluster/zookeeper/index.js';
import type { MasterTimings } from '../../platform/observe/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { CoordinationService, ZnodeServices } from '../../cluster/coordination/index.js';
import { release } from '../../interfaces/cli/index.js';
import { ACCESS_NAMESPACES, encodeReport } from '../../cluster/master/index.js';
import { findOwnCopy } from '../../platform/orchestrator/index.js';
import { AgentCertificateGate } from '../../cluster/pki/index.js';
import type { BackupSource } from '../../consensus/replica/index.js';
import type { DataDirectory } from '../../consensus/storage/index.js';
import { notingSaves } from './backups/record.js';
import { isLoopback, parseAddress } from './addresses.js';
import { unnamedAgentsOf } from './auth-settings.js';
import type { LocalUserChecks } from './open-listeners.js';
import type { Listen } from './config/listeners.js';
import { wordsOf } from './config/zookeeper.js';
import { DirectorySize } from './directory-size.js';
import { generatedServices, type ServiceSource } from './services.js';
import type { Secrets } from './secrets.js';
import { unreservedDiskMb } from '../../platform/orchestrator/index.js';
import { AttemptFinder } from '../../platform/schedulers/index.js';
import { RegistryServers } from '../../platform/packages/controllers/index.js';
import { agentRevocation } from './agent-revocation.js';
import { every } from './every.js';

export interface ListenerSource extends ServiceSource {
  readonly listen: Listen;
  readonly checks: LocalUserChecks;
  readonly secrets: Secrets;
  readonly disk: DataDirectory;
  readonly backupSource: BackupSource;
  readonly timings: MasterTimings;
  readonly warnings: () => string[];
}

export function makeGrpcListener(source: ListenerSource): GrpcListener {
  const { replica, disk, master, agents } = source;
  const { host, port } = parseAddress(source.listen.grpc);
  return new GrpcListener({
    host,
    port,
    tls: source.secrets.grpcTls?.material ?? null,
    check: source.checks.grpc,
    replica,
    authority: master.authority,
    changes: master.operator.changes,
    revocationOf: agentRevocation(source.config, replica),
    coordination: new CoordinationService(replica, SYSTEM.random),
    znodes: new ZnodeServices({
      ...SYSTEM,
      budget: LOOP_BUDGET,
      replica,
      accessNamespaces: ACCESS_NAMESPACES,
      liveness: master.liveness,
      electionMs: source.config.timing.electionMs,
      report: (sessions) => replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions })),
    }),
    tree: source.protection.tree,
    mesosOperator: mesosOperatorHandlers(master, (role) =>
      unreservedDiskMb(source.orchestrator.view.world(), role),
    ),
    scheduler: schedulerHandlers(master.scheduler, source.protection.tree),
    relay: relayHandlers(agents, replica, {
      attempts: new AttemptFinder(),
      findOwnCopy: (access, service) => findOwnCopy(source.orchestrator.view.world(), access, service),
      registries: new RegistryServers(source.protection.registries, source.orchestrator.view),
    }),
    backlogged: () => agents.yieldToConnections(),
    agents: agentHandlers(
      agents,
      source.secrets.tls === null
        ? null
        : new AgentCertificateGate(replica, unnamedAgentsOf(source.config) !== undefined),
    ),
    statusRelay: (ownStatus) => source.observer.statusRelay(ownStatus),
    more: generatedServices(source),
    backups: notingSaves(source.backupSource, source.config.dataDir),
    requiredCommandLevel: () => disk.identity.commandLevel ?? 0,
    warnings: source.warnings,
    wallMs: () => SYSTEM.clock.wallMs(),
    every,
  });
}

export function makeZooKeeperListener(
  source: ListenerSource,
  ports: readonly ClientPortOptions[],
): ZooKeeperListener | null {
  const { replica, disk } = source;
  const { dataDir, zookeeper } = source.config;
  if (ports.length === 0) return null;
  const size = new DirectorySize(dataDir, SYSTEM.clock);
  return new ZooKeeperListener({
    ports,
    replica,
    node: () => disk.identity.nodeId,
    ...SYSTEM,
    logger: source.logger,
    every,
    limits: { minTimeoutMs: zookeeper.minSessionTimeoutMs, maxTimeoutMs: zookeeper.maxSessionTimeoutMs },
    maxConnections: zookeeper.maxConnections,
    maxConnectionsPerAddress: zookeeper.maxConnectionsPerAddress,
    readOnly: zookeeper.readOnly,
    requireCertificate: zookeeper.requireCertificate,
    words: wordsOf(zookeeper),
    ensembleNames: zookeeper.ensembleNames,
    superDigest: zookeeper.superDigest ?? null,
    superUsers: zookeeper.superUsers,
    saslSuper: zookeeper.saslSuper,
    digestUsers: zookeeper.digestUsers,
    requireLogin: zookeeper.requireLogin,
    saslUsers: source.secrets.saslUsers,
    kerberos:
      zookeeper.kerberos && new AcceptorProcess(zookeeper.kerberos, path.join(dataDir, 'kerberos.rcache')),
    gate: source.protection.zooKeeperGate(),
    release: release(),
    dataDir,
    dataBytes: () => size.bytes(),
    timings: source.timings,
    report: (sessions) =>
      replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions: [...sessions] })),
  });
}

export function makeHttpListener(
  source: ListenerSource,
  zookeeper: ZooKeeperListener | null,
  grpc: GrpcListener,
): HttpListener | null {
  const { replica, master, orchestrator, logger } = source;
  const tls = source.secrets.tls?.material ?? null;
  const listen = source.listen.http;
  if (listen === null) return null;
  return new HttpListener({
    ...parseAddress(listen),
    replica,
    zookeeper: zookeeper?.source ?? null,
    authority: master.authority,
    mesos: master.mesos,
    operator: master.operator,
    services: grpc.served,
    directory: orchestrator.directory,
    metrics: () => source.observer.metrics.families(),
    agentMetrics: (agentId, withTasks) => source.observer.agentMetrics(agentId, withTasks),
    jsonp: source.config.http.jsonp,
    access: { ...source.config.http, loopback: isLoopback(listen) },
    check: source.checks.http,
    tls,
    logger,
  });
}
