// Collects the shortages on this master's host and on its agents' hosts: low memory, filling disks, and tasks at their
// limits.
import {
  SAMPLE_MS,
  everySample,
  assessMemory,
  measureDisks,
  recordMeasurements,
  type ShortageLog,
} from '../../cluster/metrics/index.js';
import type { api } from '../../protocol/wire/index.js';
import { agentName } from './names.js';
import type { ObservedMaster } from './source.js';
import { placeKey } from './volume-use.js';

const MOST_REPORTED = 1000;

/**
 * The limits that tasks have hit and the volumes that are filling, for a master's report. The doctor compares them with
 * the specs.
 */
export interface WorkloadShortages {
  readonly limits: readonly (api.ShortagesLimit & { readonly host: string })[];
  readonly volumes: readonly (api.ShortagesFilling & { readonly place: string })[];
}

/** Samples the memory and disk of this master's host into `log`, and returns a function that stops it. */
export function watchOwnHost(source: ObservedMaster, log: ShortageLog): () => void {
  log.load();
  const timer = everySample(source, async (timeMs) => {
    const measured = {
      memory: assessMemory(),
      limits: [],
      spaces: await measureDisks([source.host.dataDir]),
    };
    await log.update((state) => recordMeasurements(state, measured, timeMs, SAMPLE_MS));
  });
  return () => timer.cancel();
}

export function workloadShortages({ agents, replica: { stateMachine } }: ObservedMaster): WorkloadShortages {
  const all = agents
    .hosts()
    .flatMap(([agentId, { report }]) => (report?.shortages ? { agentId, ...report.shortages } : []));
  return {
    limits: all
      .flatMap(({ agentId, limits }) =>
        limits.map((one) => ({ ...one, host: agentName(stateMachine, agentId) })),
      )
      .slice(0, MOST_REPORTED),
    volumes: all
      .flatMap(({ agentId, filling }) =>
        filling.flatMap((one) => {
          const volume = stateMachine.agents
            .get(agentId)
            ?.volumes.find(({ id, instance }) => id === one.volume_id && instance === one.volume_instance);
          return volume ? { ...one, place: placeKey({ ...volume, agentId }) } : [];
        }),
      )
      .slice(0, MOST_REPORTED),
  };
}
