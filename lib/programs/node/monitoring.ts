// Joins lib/platform/observe to a master, and the host monitor to an agent.
import { HostMonitor } from '../../agent/index.js';
import { thisPlatform } from '../../agent/common/platform/index.js';
import { basicFamilies } from '../../interfaces/api/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { release } from '../../interfaces/cli/index.js';
import { shapeOf } from '../../base/documents/index.js';
import { MasterObserver, type ObserverOptions, type ProcessQuestion } from '../../platform/observe/index.js';
import { stateSavedMs } from '../../platform/backups/index.js';
import { backupFacts } from './backups/record.js';
import type { BackupSchedule } from './backups/schedule.js';
import { redact } from './config/redact.js';
import { agentSchema } from './config/agent-schema.js';
import { masterSchema } from './config/master-schema.js';
import type { AgentConfig } from './config/agent-config.js';
import type { MasterConfig } from './config/master-config.js';
import type { FileLogger } from './logging.js';
import { processAnswers } from './process-questions.js';

type MasterParts = Pick<
  ObserverOptions,
  | 'replica'
  | 'master'
  | 'agents'
  | 'orchestrator'
  | 'directory'
  | 'history'
  | 'timings'
  | 'probes'
  | 'diskIsFull'
  | 'duplicates'
  | 'volumes'
  | 'registries'
  | 'pullLogins'
  | 'missingKeys'
  | 'caCreatedMs'
  | 'specWarnings'
  | 'claimConflicts'
  | 'acmeHosts'
> & {
  readonly schedule: () => BackupSchedule | null;
};

export function masterObserver(config: MasterConfig, logger: FileLogger, parts: MasterParts): MasterObserver {
  const { dataDir } = config;
  return new MasterObserver({
    ...SYSTEM,
    ...parts,
    logger,
    host: {
      release: release(),
      dataDir,
      tls: config.tls ?? null,
      zookeeperTls: { cert: config.zookeeper.cert, ca: config.zookeeper.clientCa },
    },
    bootId: thisPlatform().bootId,
    timing: config.timing,
    region: config.domain?.region ?? null,
    traces: config.traces,
    backups: () => backupFacts(config, parts.schedule(), stateSavedMs(parts.replica)),
    basicMetrics: () => basicFamilies(parts.replica, null),
    answerProcess: processAnswers({ dataDir, logger, config: () => redact(config, shapeOf(masterSchema)) }),
  });
}

/** `file` is the logger behind `logger`. */
export function agentMonitor(
  config: AgentConfig,
  file: FileLogger,
  logger: ObserverOptions['logger'],
): HostMonitor {
  const { dataDir } = config;
  const answer = processAnswers({
    dataDir,
    logger: file,
    config: () => redact(config, shapeOf(agentSchema)),
  });
  const mayEnforce = process.platform === 'linux' && process.getuid?.() === 0;
  return new HostMonitor({
    release: release(),
    dataDir,
    tls: config.tls ?? null,
    checks: config.healthChecks,
    limitsUnset: mayEnforce && config.tls?.managed === true && config.isolation.enforce === undefined,
    diagnose: async (question, metrics) =>
      JSON.stringify(await answer(JSON.parse(question) as ProcessQuestion, metrics)),
    timers: SYSTEM.timers,
    logger,
  });
}
