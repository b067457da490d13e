import type { AgentCheckpoint } from '../../tasks/checkpoint/checkpoint.js';
import type { Fetcher } from '../../tasks/fetcher/index.js';
import type { Containers } from '../../tasks/isolation/containers.js';
import type { AgentDirectory } from '../../common/names.js';
import type { AgentOptions } from '../../options.js';
import type { Sandboxes } from '../../tasks/processes/sandboxes.js';
import { probeDisk } from '../../common/disk-probe.js';
import { AgentFitness } from './fitness.js';

interface Watched {
  readonly directory: AgentDirectory;
  readonly checkpoint: AgentCheckpoint;
  readonly fetcher: Fetcher;
  readonly containers: Containers;
  readonly sandboxes: Sandboxes;
}

/**
 * Creates the `AgentFitness` that probes the disk. On a shortage it deletes caches and old sandboxes. It leaves the trash
 * of volumes alone, since any team can cause a shortage.
 */
export function makeFitness(
  { diskPressure = {}, monitor, timers, logger }: AgentOptions,
  { directory, checkpoint, fetcher, containers, sandboxes }: Watched,
): AgentFitness {
  // Delete what can be downloaded again before deleting the output of tasks.
  const sources = [() => fetcher.reclaim?.(), () => containers.reclaim(), () => sandboxes.reclaim()];
  return new AgentFitness({
    // `meta` and `tasks` may be on different file systems.
    probe: async (margin) =>
      (await probeDisk(directory.meta, diskPressure, margin)) ??
      probeDisk(directory.tasks, diskPressure, margin),
    logFault: () => checkpoint.fault,
    collect: async (isShort) => {
      for (const reclaim of sources) {
        try {
          while ((await isShort()) && (await reclaim()) === true);
        } catch (error) {
          logger.warn({ error: String(error) }, 'cannot free disk space');
        }
      }
    },
    onVerdict: (fault) => monitor?.setFault(fault),
    timers,
    logger,
  });
}
