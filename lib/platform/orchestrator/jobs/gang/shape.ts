import type { JobDraft } from '../draft.js';
import type { RunRecord } from '../records.js';
import { isGangRun, newGang } from './state.js';

/**
 * Adapts an open run without live tasks to the job's current spec. A gang takes the new `count`. If the job has become a gang or
 * ceased to be one, a run that has not started is converted, and one that has started is stopped.
 */
export function adaptRunToSpec(draft: JobDraft, run: RunRecord): void {
  const { gang, count } = draft.spec;
  if (run.stop !== null) return;
  if ((gang !== undefined) === isGangRun(run)) {
    if (isGangRun(run) && run.count !== count) draft.update(run.number, { count });
  } else if (run.startedMs === null) draft.update(run.number, { count, gang: gang && newGang(draft.nowMs) });
  else draft.stop([run], gang === undefined ? 'the job is no longer a gang' : 'the job has become a gang');
}
