import type { JobDraft } from '../draft.js';
import type { RunRecord } from '../records.js';
import { isGangRun, newGang } from './state.js';

/**
 * Adapts an open run without live tasks to a change between gang and array, or stops it if it has started. Its next tasks get
 * the job's current command, and a command that was written for a gang must not run as an array, nor the other way round.
 */
export function adaptRunToSpec(draft: JobDraft, run: RunRecord): void {
  const { gang, count } = draft.spec;
  if (run.stop !== null) return;
  if ((gang !== undefined) === isGangRun(run)) {
    if (isGangRun(run) && run.count !== count) draft.update(run.number, { count });
  } else if (run.startedMs === null) draft.update(run.number, { count, gang: gang && newGang(draft.nowMs) });
  else draft.stop([run], gang === undefined ? 'the job is no longer a gang' : 'the job has become a gang');
}
