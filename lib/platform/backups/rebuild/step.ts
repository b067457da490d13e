import type { World } from '../../orchestrator/engine/index.js';
import { ServiceRecords } from '../../orchestrator/services/index.js';
import { chooseSuccessors } from './agents.js';
import { MAIN_KEY, type RebuildCommit, type RebuildState } from './records.js';
import { releaseHeldWorkloads, type RebuildReleaseContext } from './release.js';
import { restoreLostVolumes } from './volumes.js';

/**
 * Computes the rebuild's next commits, without side effects. They are independent, and any of them may be left for the
 * next step.
 */
export function stepRebuild(
  state: RebuildState,
  world: World,
  surroundings: RebuildReleaseContext & { readonly sinceLastJoinMs: number },
): RebuildCommit[] {
  const { isRehearsal, held, lost, ...main } = state;
  const changes = releaseHeldWorkloads(state, world, surroundings);
  if (main.successors === undefined) {
    const successors = chooseSuccessors(main, world, surroundings.sinceLastJoinMs);
    return successors === null ? changes : [{ rebuild: [{ key: MAIN_KEY, value: { ...main, successors } }] }];
  }
  const starting = surroundings.awaitedRegistries.filter(
    ({ service }) => new ServiceRecords(world, service).desired()?.stopped === undefined,
  );
  if (!isRehearsal && held.length + lost.length + starting.length === 0)
    return [{ rebuild: [{ key: MAIN_KEY, value: null }] }];
  return [...restoreLostVolumes(state, world, surroundings.nowMs), ...changes];
}
