import { lifelineFd, protectWithoutChildren, watchLifeline } from '../../agent/control/settings/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { authSettingsOf, authWarnings } from './auth-settings.js';
import { checkApart, checkExposure, isLoopback, parseAddress } from './addresses.js';
import { LISTENERS, OFF, OPTIONAL_LISTENERS, listenOf } from './config/listeners.js';
import type { MasterConfig } from './config/master-config.js';
import { plainPortWarnings } from './zookeeper-ports.js';
import { checkImportResolved } from './config/zookeeper.js';
import { keepDescriptors } from './descriptors.js';
import { sizeHeapByLoad } from './engine.js';
import { die, dieOnUncaught } from './fatal.js';
import { fileLogger } from './logging.js';
import { issueMasterCertificate } from './master-certificate.js';
import { loadMasterModules } from './modules.js';
import { checkOpenListeners } from './open-listeners.js';
import { checkPortsFree } from './ports.js';
import { openProcessDirectory } from './process-directory.js';
import { takeCpuPrecedence } from './precedence.js';
import { readinessNotifier } from './service-manager.js';
import { checkKerberos } from '../../cluster/zookeeper/index.js';
import { checkOwnCertificate, readSecrets, type Secrets } from './secrets.js';
import { MasterProcess } from './master-process.js';

/**
 * The data directory is not encrypted. It holds the tasks' environments, and all nodes of the tree whatever their ACL.
 */
const PRIVATE = 0o700;
/** The listeners that have TLS if `tls` is set, and otherwise need `insecure` to leave loopback. */
const FOLLOW_TLS = ['grpc', 'peer', 'zookeeper', 'http'] as const;

/** The checks that need neither the ports nor the data directory; `tepui config check` makes them too. */
export function checkMaster(config: MasterConfig): {
  readonly warnings: string[];
  readonly secrets: Secrets;
} {
  const listen = listenOf(config);
  checkApart(LISTENERS.flatMap((key) => listen[key] ?? []));
  const listeners = FOLLOW_TLS.flatMap((key) => listen[key] ?? []);
  checkImportResolved(config.zookeeper);
  const warnings = checkExposure(listeners, config.tls !== undefined, config.insecure);
  warnings.push(...authWarnings(config, !listeners.every(isLoopback)));
  warnings.push(...plainPortWarnings(config), ...checkOpenListeners(config));
  loadMasterModules(config.modules);
  authSettingsOf(config);
  if (config.zookeeper.kerberos !== undefined) checkKerberos(config.zookeeper.kerberos);
  const secrets = readSecrets(config);
  checkOwnCertificate(config, secrets);
  return { warnings, secrets };
}

/** Runs a master as the business of this process, until a signal or the end of the lifeline. */
export async function runMaster(config: MasterConfig): Promise<void> {
  const listen = listenOf(config);
  await issueMasterCertificate(config);
  // Find every error that can be found before the data directory is touched.
  const { warnings, secrets } = checkMaster(config);
  for (const key of LISTENERS) {
    const address = listen[key];
    const other = `set \`listen.${key}\` to another address`;
    const optional = OPTIONAL_LISTENERS.some((one) => one === key);
    const remedy = optional ? `${other}, or to \`${OFF}\`` : other;
    if (address !== null) await checkPortsFree([address], remedy);
  }
  openProcessDirectory(config.dataDir, PRIVATE);
  const logger = fileLogger(config.dataDir, config.logLevel, { member: config.id }, config.logRotation);
  dieOnUncaught(logger);
  protectWithoutChildren();
  const notifyReady = readinessNotifier(logger);
  for (const warning of warnings) {
    process.stderr.write(`tepui: warning: ${warning}\n`);
    logger.warn({}, warning);
  }
  sizeHeapByLoad();
  keepDescriptors({ peerPort: parseAddress(listen.peer).port, clock: SYSTEM.clock, logger });
  const process_ = new MasterProcess(config, listen, secrets, logger);
  // What is up by then would go on without the rest, and even lead.
  await process_.start().catch((error: unknown) => die(logger, error));
  // A leader that waited for a stalled disk would send no heartbeats, and lose its term.
  logger.writeInBackground();
  const stop = () => process_.stop();
  process.once('SIGTERM', stop);
  process.once('SIGINT', stop);
  process.on('SIGUSR2', () => process_.handOver());
  const fd = lifelineFd(process.env);
  if (fd !== undefined) watchLifeline(fd, stop);
  notifyReady();
  await takeCpuPrecedence(logger);
}
