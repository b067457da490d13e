// Asks agents about their volumes' spools: the directories whose files are archived continuously.
import type { AgentId } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { askEach, callVolumes, type VolumeParts } from '../../volumes/agent-calls.js';
import { volumesUnder } from '../../compat/stored-volumes.js';
import { parseVolumeName, type WorkloadVolume } from '../../volumes/volume.js';
import { spoolOf } from './subjects.js';

/** How long to wait for an agent's report, since a host that has just died still counts as connected. */
const AGENT_WAIT_MS = 3_000;
const DRAIN = { pollMs: 250, longestMs: 45_000 } as const;

/** Returns the role's volumes that have a spool, among all volumes of the services and shared volumes that `volumeNames` refer to. */
export function spoolingVolumes(
  parts: VolumeParts,
  role: string,
  volumeNames: readonly string[],
): WorkloadVolume[] {
  return [...new Set(volumeNames.map((name) => parseVolumeName(name).name))]
    .flatMap((name) => volumesUnder(parts.view.world(), name))
    .filter((one) => one.role === role && spoolOf(one) !== undefined);
}

/** Waits until the files that are spooled now are archived. Resolves with the names of the volumes for which it gave up. */
export async function drainSpools(parts: VolumeParts, volumes: readonly WorkloadVolume[]): Promise<string[]> {
  const { clock, timers } = parts;
  const startedMs = clock.monotonicMs();
  const drain = async (volume: WorkloadVolume): Promise<string[]> => {
    for (let isWaiting = false; ;) {
      const elapsedMs = clock.monotonicMs() - startedMs;
      const report = await reportOn(parts, volume);
      if (report !== undefined) isWaiting = (report.waiting_ms ?? -1) >= elapsedMs;
      if (!isWaiting) return [];
      if (report?.failure || elapsedMs > DRAIN.longestMs) return [volume.name];
      await new Promise<void>((resolve) => timers.after(DRAIN.pollMs, resolve));
    }
  };
  return (
    await askEach(
      volumes.filter((one) => spoolOf(one) !== undefined),
      drain,
    )
  ).flat();
}

export function reportOn(
  parts: VolumeParts,
  { name, place }: WorkloadVolume,
): Promise<api.ArchiveReport | undefined> {
  const agent = place && parts.replica.stateMachine.agents.get(place.agentId as AgentId);
  if (agent?.status.kind !== 'connected') return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const timer = parts.timers.after(AGENT_WAIT_MS, () => resolve(undefined));
    void callVolumes(parts, agent, { verb: 'ARCHIVE', archive: { only_report: true } })
      .then(
        ({ archives }) => resolve(archives.find((one) => one.name === name)),
        () => resolve(undefined),
      )
      .finally(() => timer.cancel());
  });
}
