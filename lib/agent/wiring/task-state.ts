// Opens the agent's stored task state, which the parts for volumes, networks and images depend on.
import path from 'node:path';
import type { TepuiError } from '../../base/primitives/index.js';
import { hostEnvironment } from '../common/environment.js';
import { MasterFiles } from '../common/master-files.js';
import type { AgentListener } from '../control/api/listener.js';
import { AgentCheckpoint } from '../tasks/checkpoint/checkpoint.js';
import { EXECUTOR_TIMING } from '../tasks/executors/types.js';
import { createFetcher, type Fetcher } from '../tasks/fetcher/index.js';
import type { Supervisor } from '../tasks/supervisor/port.js';
import { ContainerRecords } from '../tasks/isolation/records.js';
import { SandboxRecords } from '../tasks/logs/records.js';
import type { OrderContext } from '../tasks/processes/order.js';
import { makeSandboxesReachable } from '../tasks/processes/reachable.js';
import type { Sandboxes } from '../tasks/processes/sandboxes.js';
import { Rewrites } from '../tasks/rewrites.js';
import { SecretDirectories } from '../tasks/secrets/directories.js';
import { SecretIsolator } from '../tasks/secrets/isolator.js';
import type { WiringContext } from './context.js';
import { loadSandboxes } from './directories.js';
import { makeSupervisor } from './supervision.js';

/** The agent's records of its tasks, and the parts for tasks that do not depend on volumes, networks or images. */
export interface TaskStateParts {
  readonly checkpoint: AgentCheckpoint;
  readonly sandboxRecords: SandboxRecords;
  readonly sandboxes: Sandboxes;
  readonly fetcher: Fetcher;
  readonly files: MasterFiles;
  /** The plain client of the task supervisor. `TaskRunners.supervisor` wraps it, and first prepares each container. */
  readonly bareSupervisor: Supervisor;
  readonly orderContext: OrderContext;
  readonly records: ContainerRecords;
  readonly secrets: SecretIsolator;
  readonly rewrites: Rewrites;
}

export function openTaskState(
  { options, directory, platform, questions }: WiringContext,
  listener: AgentListener,
  onFatal: (error: TepuiError) => void,
): TaskStateParts {
  const { timers, logger } = options;
  if (platform.switchesUsers) makeSandboxesReachable(directory);
  const checkpoint = new AgentCheckpoint({ file: directory.checkpoint, timers, logger, onFatal });
  const sandboxRecords = new SandboxRecords(directory, logger);
  const sandboxes = loadSandboxes(options, directory, checkpoint, sandboxRecords);
  const fetcher =
    options.uriFetcher ??
    createFetcher({
      cacheDir: directory.fetcherCache,
      limits: options.fetcher,
      logger,
      readUpload: async (id, offset, signal) =>
        (await questions.ask({ kind: 'upload', id, offset }, signal)).upload ?? new Uint8Array(0),
    });
  const supervisor = options.supervisor ?? makeSupervisor(options, directory, platform);
  const orderContext: OrderContext = {
    directory,
    platform,
    host: options.host ?? hostEnvironment(),
    endpoint: () => listener.address,
    shutdownGraceMs: { ...EXECUTOR_TIMING, ...options.executors }.shutdownGraceMs,
    allowNewPrivileges: options.isolation?.allowNewPrivileges,
  };
  const records = new ContainerRecords(checkpoint.model, orderContext);
  const secrets = new SecretIsolator(questions, new SecretDirectories(path.join(directory.meta, 'secrets')));
  const rewrites = new Rewrites({ platform, secrets, orderOf: (one) => records.orderOf(one) });
  return {
    checkpoint,
    sandboxRecords,
    sandboxes,
    fetcher,
    files: new MasterFiles(options),
    bareSupervisor: supervisor,
    orderContext,
    records,
    secrets,
    rewrites,
  };
}
