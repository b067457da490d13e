import type { WorkloadCore, EngineStep } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { earliest } from './attempts.js';
import { dependenciesOf } from './dependencies.js';
import { JobDraft } from './draft.js';
import { desiredOf, stateKey } from './records.js';
import { RunProgress, RUNS_PER_STEP } from './runs.js';
import { networkOwners } from '../services/shared-network.js';
import { volumeOwners } from '../volumes/core/lookup.js';
import { followRestore, nextSlotMs, openDueRuns } from './triggers.js';

const DELETED_PER_STEP = 200;

/** Runs one step of a job. No scheduled time starts two runs, because one commit both opens the run and advances the schedule. */
export const stepJob: WorkloadCore = (name, world, nowMs) => {
  const desired = desiredOf(world, name);
  if (desired === null) return erase(name, world);
  const draft = new JobDraft(world, desired, nowMs);
  const isDeleted = desired.deleted === true;
  if (isDeleted && draft.openRuns().length === 0) return erase(name, world);
  if (isDeleted) draft.stop(draft.openRuns().slice(0, RUNS_PER_STEP), 'the job was removed');
  followRestore(draft, world);
  const progress = new RunProgress(draft, world);
  // Record the ended tasks first, so that a run that has just ended does not count as overlapping with the next.
  const tasksByRun = progress.settle();
  if (!isDeleted && !progress.partial) openDueRuns(draft, world);
  progress.ask(tasksByRun);
  draft.prune();
  return {
    writes: [...draft.writes(), ...progress.writes],
    kills: progress.kills,
    wants: progress.wants,
    gangs: progress.gangs,
    deliveries: progress.deliveries,
    // Report no outcomes for a backup drill, since its failure says nothing about its agent.
    outcomes: desired.drill ? [] : progress.outcomes,
    partial: progress.partial,
    wakeAtMs: earliest([isDeleted ? null : nextSlotMs(draft), ...progress.alarmsMs]),
    watches: [
      ...desired.spec.parents.map((parent) => ownerOf('job', parent)),
      ...(draft.openRuns().length > 0
        ? [...dependenciesOf(desired.spec), ...networkOwners(desired.spec)]
        : []),
      ...(desired.spec.volumesFrom ? [ownerOf('service', desired.spec.volumesFrom.service)] : []),
      ...volumeOwners(desired.spec.sharedVolumes),
      ...draft
        .openRuns()
        .flatMap(({ service }) => (service === undefined ? [] : ownerOf('service', service.name))),
    ],
  };
};

/**
 * Deletes a batch of a job's records. `#state` and the main record go last, so that a job which is applied again meanwhile does not
 * reuse the numbers of remaining runs.
 */
function erase(name: string, world: World): EngineStep {
  const owner = ownerOf('job', name);
  const last = [stateKey(name), owner].filter((key) => world.record(key) !== null);
  const others = world
    .parts(owner, '')
    .map(({ key }) => key)
    .filter((key) => !last.includes(key));
  const keys = [...others, ...last];
  return { writes: keys.slice(0, DELETED_PER_STEP).map((key) => ({ key, value: null })) };
}
