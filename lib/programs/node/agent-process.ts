import { realpathSync } from 'node:fs';
import { hostname, availableParallelism } from 'node:os';
import {
  UsageEstimator,
  fixedEstimator,
  lifelineFd,
  HostRules,
  runAgentProcess,
  type AgentAccess,
  type AgentOptions,
} from '../../agent/index.js';
import { localUserCheck, socketsOfTasks } from '../../agent/control/local-users/index.js';
import { resolveLocalUsers } from '../../base/tools/index.js';
import { protectWithoutChildren } from '../../agent/control/settings/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { release } from '../../interfaces/cli/index.js';
import { upstreamsOf } from '../../workloads/dns/index.js';
import type { Logger } from '../../base/primitives/index.js';
import { add } from '../../base/resources/index.js';
import { loadTls } from '../../protocol/net/index.js';
import { domainInfoOf } from './config/domain.js';
import { checkDisks, diskResources } from './config/disks.js';
import { fixedAmounts } from './config/oversubscription.js';
import { isLoopback } from './addresses.js';
import { attributesOf, isConfigured, resourcesOf } from './config/resources.js';
import { OFF } from './config/listeners.js';
import type { AgentConfig } from './config/agent-config.js';
import { measureHost, offeredByDefault } from './config/system-reserved.js';
import { AgentRenewal } from './agent-certificate.js';
import { KnownMasters } from './known-masters.js';
import { dieOnUncaught } from './fatal.js';
import { echoWarnings, fileLogger } from './logging.js';
import { loadEstimator } from './modules.js';
import { agentMonitor } from './monitoring.js';
import { keepDirectoriesSearchable, openProcessDirectory, writePid } from './process-directory.js';
import { takeCpuPrecedence } from './precedence.js';
import { readinessNotifier } from './service-manager.js';

/** The checks that need neither the masters nor the data directory; `tepui config check` makes them too. */
export function checkAgent(config: AgentConfig): void {
  if (config.tls !== undefined) loadTls(config.tls);
  checkDisks(config.disks ?? []);
  loadEstimator(config.modules);
  resolveLocalUsers(config.localUsers ?? []);
  if (config.listen.dns !== undefined) upstreamsOf(config.listen.dns, config.dns.forwarders);
}

/** Runs an agent as the business of this process; see `runAgentProcess` for signals and exit codes. */
export async function runAgent(config: AgentConfig): Promise<void> {
  checkAgent(config);
  keepDirectoriesSearchable();
  openProcessDirectory(config.dataDir);
  const file = fileLogger(config.dataDir, config.logLevel, { agent: config.id }, config.logRotation);
  const logger = echoWarnings(file);
  dieOnUncaught(logger);
  protectWithoutChildren();
  const notifyReady = readinessNotifier(logger);
  const fd = lifelineFd(process.env);
  const masters = new KnownMasters(config, logger);
  const renewal = new AgentRenewal(config, masters.addresses, logger);
  const monitor = agentMonitor(config, file, logger);
  await runAgentProcess({
    monitor,
    release: release(),
    directory: config.dataDir,
    hostname: config.hostname ?? hostname(),
    resources: add(
      resourcesOf(config.resources, { ...hostAmounts(config), ...deviceCounts(config) }),
      diskResources(config.disks ?? []),
    ),
    diskIsMeasured: !isConfigured(config.resources, 'disk'),
    estimator: loadEstimator(config.modules) ?? estimatorOf(config),
    estimateIntervalMs: config.oversubscription?.intervalMs,
    // The name that its operator gave it: lists show it beside the id that the group gave it.
    attributes: attributesOf({ name: config.id, ...config.attributes }),
    domain: domainInfoOf(config.domain),
    masters: masters.addresses,
    presentMasters: masters.present,
    onMasters: (addresses, reachesThem) => masters.learn(addresses, reachesThem),
    fetcher: config.fetcher,
    executors: config.executors,
    logs: config.logs,
    sandboxes: config.sandboxes,
    diskPressure: config.diskPressure,
    eviction: config.eviction,
    rejoinAfterRemoval: config.rejoinAfterRemoval,
    shutdownTimeoutMs: config.shutdownTimeoutMs,
    startTimeoutMs: config.startTimeoutMs,
    volumes: config.volumes,
    copiesListen: config.listen.copies,
    isolation: config.isolation,
    containers: config.containers,
    network: config.network,
    resolver: config.dns,
    dns: config.listen.dns === undefined ? undefined : { ...config.dns, listen: config.listen.dns },
    ...(config.listen.http === OFF
      ? {}
      : {
          http: {
            listen: config.listen.http,
            tls: config.tls,
            access: httpAccessOf(config, logger),
          },
        }),
    tls: config.tls ?? null,
    logger,
    ...SYSTEM,
    ...(fd === undefined ? {} : { lifelineFd: fd }),
  });
  // An agent that waited for a hung disk could not report that disk, and would be marked unreachable.
  file.writeInBackground();
  monitor.start();
  new HostRules({
    dataDir: config.dataDir,
    onReport: (report) => monitor.setHostRules(report),
    timers: SYSTEM.timers,
    logger,
  }).start();
  writePid(config.dataDir);
  renewal.start();
  notifyReady();
  await takeCpuPrecedence(logger);
}

function httpAccessOf({ listen, http, localUsers, dataDir }: AgentConfig, logger: Logger): AgentAccess {
  const access = { ...http, loopback: listen.http === undefined || isLoopback(listen.http) };
  if (localUsers === undefined || !access.loopback) return access;
  const uids = resolveLocalUsers(localUsers);
  if (uids === null) return { ...access, open: true };
  const isOwnAgent = async (directory: string): Promise<boolean> => directory === realpathSync(dataDir);
  return {
    ...access,
    check: localUserCheck({ uids, ofTasks: (sockets) => socketsOfTasks(sockets, isOwnAgent), logger }),
  };
}

function estimatorOf({ oversubscription }: AgentConfig): AgentOptions['estimator'] {
  if (oversubscription?.estimator === 'usage') return new UsageEstimator();
  const amounts = fixedAmounts(oversubscription);
  return amounts === null ? undefined : fixedEstimator(amounts);
}

function deviceCounts({ isolation }: AgentConfig): Record<string, number> {
  return Object.fromEntries(Object.entries(isolation.devices).map(([name, files]) => [name, files.length]));
}

function hostAmounts({ dataDir, systemReserved }: AgentConfig): Record<string, number> {
  return { cpus: availableParallelism(), ...offeredByDefault(measureHost(dataDir), systemReserved) };
}
