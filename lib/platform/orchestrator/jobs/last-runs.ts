// Reads the last results of the jobs that run unattended, for the doctor and the metrics.
import type { Access } from '../../../protocol/auth/index.js';
import { inSlice, mapInSlices } from '../../../base/offload/index.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { desiredOf, runsOf, stateOf, type JobState, type RunRecord } from './records.js';
import { RESTORED, SUPERSEDED } from './triggers.js';

type Verdict =
  | { readonly result: 'ok' }
  | { readonly result: 'failed' | 'missed'; readonly atMs: number; readonly message: string };

export type LastRun = Verdict & { readonly name: string; readonly state: JobState };

const LONGEST_WAIT_MS = 3_600_000;
/** How long the last result of a schedule that has ended is reported, since no later run would clear it. */
const FINAL_RESULT_MS = 86_400_000;

/** Returns the last result of each job that the caller may read, that has a schedule or parents, and that is not paused. */
export async function readLastRuns(
  view: { world(): World },
  access: Access,
  nowMs: number,
): Promise<LastRun[]> {
  const jobs = await inSlice(() =>
    view
      .world()
      .owners()
      .map(splitOwner)
      .filter(({ kind }) => kind === 'job'),
  );
  const all = await mapInSlices(jobs, ({ name }): LastRun[] => {
    const world = view.world();
    const desired = desiredOf(world, name);
    if (desired === null || desired.deleted === true) return [];
    const [{ spec }, state] = [desired, stateOf(world, name)];
    const isUnattended =
      (spec.schedule !== undefined || spec.parents.length > 0) && !(state.paused ?? spec.paused);
    if (!isUnattended || !access.allows('job.read', { role: spec.role, name })) return [];
    return [{ name, state, ...lastRunVerdict(state, runsOf(world, name), nowMs) }];
  });
  return all.flat();
}

/**
 * Returns whether the job last ran well, failed or missed a run. `runs` is oldest first.
 * Stopped runs and those skipped by `overlap` are ignored.
 */
export function lastRunVerdict(state: JobState, runs: readonly RunRecord[], nowMs: number): Verdict {
  const isRelevant = (atMs: number): boolean =>
    state.schedule?.nextMs !== null || nowMs - atMs < FINAL_RESULT_MS;
  if (state.failuresInRow > 0 && isRelevant(state.lastFailureMs!)) {
    const failed = runs.findLast(({ outcome }) => outcome === 'failed') ?? state.lastFailure;
    return {
      result: 'failed',
      atMs: state.lastFailureMs!,
      message: failed?.message ?? 'the run is no longer in the history',
    };
  }
  const last = runs.findLast((run) => isMissed(run) || run.startedMs !== null || run.outcome === 'succeeded');
  if (last !== undefined && isMissed(last) && isRelevant(last.lastDueMs))
    return { result: 'missed', atMs: last.lastDueMs, message: last.message };
  const oldest = runs.find(({ outcome }) => outcome === null);
  if (oldest?.trigger !== 'schedule' || oldest.startedMs !== null) return { result: 'ok' };
  const waitedMs = nowMs - Math.max(oldest.openedMs ?? oldest.dueMs, state.lastSuccessMs ?? 0);
  return waitedMs < LONGEST_WAIT_MS
    ? { result: 'ok' }
    : { result: 'missed', atMs: oldest.dueMs, message: 'it has not started yet' };
}

/** Whether a run really was missed. That excludes one that a later run replaced, and one that may have run before a restore. */
function isMissed({ outcome, message }: RunRecord): boolean {
  return outcome === 'missed' && message !== SUPERSEDED && message !== RESTORED;
}
