// Creates the parts that start, watch and evict tasks. They depend on the parts for volumes and containers.
import { realPaths } from '../common/names.js';
import type { Platform } from '../common/platform/index.js';
import { isStoreSandbox } from '../control/history/store-sandboxes.js';
import { makeFitness } from '../control/host/disk-watch.js';
import type { AgentFitness } from '../control/host/fitness.js';
import { AGENT_LIMITS, AGENT_TIMING, type AgentOptions } from '../options.js';
import type { AgentCheckpoint } from '../tasks/checkpoint/checkpoint.js';
import { Evictor } from '../tasks/eviction/evictor.js';
import { FETCHER_LIMITS } from '../tasks/fetcher/limits.js';
import type { Supervisor } from '../tasks/supervisor/port.js';
import type { Containers } from '../tasks/isolation/containers.js';
import type { ContainerRecords } from '../tasks/isolation/records.js';
import { Locator } from '../tasks/logs/locator.js';
import { NestedContainers } from '../tasks/nested/containers.js';
import { PreparingSupervisor } from '../tasks/processes/preparing-supervisor.js';
import { ESTIMATE_INTERVAL_MS, Oversubscription } from '../tasks/revocable/oversubscription.js';
import type { AgentTaskTable } from '../tasks/table.js';
import { Outbox } from '../tasks/updates/outbox.js';
import { OutputSender } from '../tasks/work/outputs.js';
import { ProductCollector } from '../tasks/work/products.js';
import type { WiringContext } from './context.js';
import type { AgentVolumeParts } from './data.js';
import { limitStarts } from './supervision.js';
import type { TaskStateParts } from './task-state.js';
import { makeTable } from './task-table.js';

/** The parts that start and watch tasks. */
export interface TaskRunners {
  readonly supervisor: Supervisor;
  readonly fitness: AgentFitness;
  readonly oversubscription: Oversubscription;
  readonly outbox: Outbox;
  readonly table: AgentTaskTable;
  readonly nested: NestedContainers;
  readonly locator: Locator;
}

export function makeEvictor(
  { options, directory, later }: WiringContext,
  { bareSupervisor: supervisor }: TaskStateParts,
  { writableVolumes, podExecutorOf }: AgentVolumeParts,
): Evictor {
  return new Evictor(
    {
      settings: options.eviction,
      directory: directory.tasks,
      containers: later.containers,
      writableVolumes,
      podExecutorOf,
      reclaim: (isShort) => later.fitness().reclaim(isShort),
      kill: ({ name }, limitation) => supervisor.kill(name, 0, limitation),
    },
    options,
  );
}

export function makeTaskRunners(
  { options, directory }: WiringContext,
  { checkpoint, sandboxes, fetcher, files, bareSupervisor, orderContext: context, records }: TaskStateParts,
  data: AgentVolumeParts,
  containers: Containers,
): TaskRunners {
  const supervisor = limitStarts(
    options,
    new PreparingSupervisor(bareSupervisor, sandboxes, fetcher, containers, (name, bytes): void =>
      table.fetching(name, bytes),
    ),
  );
  const fitness = makeFitness(options, { directory, checkpoint, fetcher, containers, sandboxes });
  const oversubscription = makeOversubscription(options, containers, records, bareSupervisor);
  const outbox = makeOutbox(options);
  const outputs = new OutputSender(directory.outputStaging, { ...FETCHER_LIMITS, ...options.fetcher });
  outputs.recover();
  const table = makeTable(options, {
    products: new ProductCollector({ directory, files, outputs, timers: options.timers }),
    context,
    checkpoint,
    supervisor,
    outbox,
    sandboxes,
    containers,
    fitness,
  });
  const nested = new NestedContainers(containers, options);
  const locator = new Locator(directory, checkpoint.model, containers, (sandbox) =>
    isStoreSandbox(containers, sandbox) ? [] : linkedDirectories(data, containers, sandbox),
  );
  return { supervisor, fitness, oversubscription, outbox, table, nested, locator };
}

/** Loads the tasks of the previous agent process, and records whether the host has rebooted since. */
export function loadTasks(
  { logger }: AgentOptions,
  platform: Platform,
  checkpoint: AgentCheckpoint,
  table: AgentTaskTable,
): void {
  const { bootId } = checkpoint.model;
  const rebooted = bootId !== null && bootId !== platform.bootId;
  if (checkpoint.tornBytes > 0)
    logger.warn({ bytes: checkpoint.tornBytes }, 'truncated a half-written record');
  if (rebooted)
    logger.warn({ tasks: checkpoint.model.tasks.size }, 'the host rebooted since the agent last ran');
  table.load(rebooted);
  if (bootId !== platform.bootId) checkpoint.write({ op: 'boot', bootId: platform.bootId });
}

function linkedDirectories(
  { volumeIsolator, pods }: AgentVolumeParts,
  containers: Containers,
  sandbox: string,
): string[] {
  return [
    ...realPaths(volumeIsolator.directoriesIn(sandbox)),
    ...containers.running().flatMap((one) => (one.sandbox === sandbox ? pods.linkedDirectoriesOf(one) : [])),
  ];
}

function makeOversubscription(
  options: AgentOptions,
  containers: Containers,
  records: ContainerRecords,
  supervisor: Supervisor,
): Oversubscription {
  const { estimator, estimateIntervalMs = ESTIMATE_INTERVAL_MS, resources, timers, logger } = options;
  return new Oversubscription({
    estimator,
    intervalMs: estimateIntervalMs,
    resources,
    containers,
    revisionOf: (container) => records.revisionOf(container),
    kill: ({ name }, limitation) => supervisor.kill(name, 0, limitation),
    timers,
    logger,
  });
}

function makeOutbox(options: AgentOptions): Outbox {
  const { maxTasks, updateWindow } = { ...AGENT_LIMITS, ...options.limits };
  const { updateRetry } = { ...AGENT_TIMING, ...options.timing };
  const { clock, timers, random } = options;
  // `maxTasks` is doubled, because launches that are refused for exceeding it also get a status update.
  return new Outbox({
    window: updateWindow,
    maxTasks: 2 * maxTasks,
    retry: updateRetry,
    clock,
    timers,
    random,
  });
}
