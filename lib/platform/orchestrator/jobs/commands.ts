// The operations that users can call on a job. Each only changes the job's records, and the leader's next step acts on them.
import { UNRESTRICTED, type AuthorGrant } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { MAX_OPEN_RUNS, type JobDraft } from './draft.js';

/**
 * Opens a manual run, and returns its number. The run is never skipped, even while the job is paused. Depending on `overlap`, it
 * replaces the open runs, waits for them or runs beside them.
 */
export function startRun(draft: JobDraft, args: string, grant: AuthorGrant): number {
  const open = draft.openRuns();
  if (open.length >= MAX_OPEN_RUNS)
    throw new TepuiError(
      'OVERLOADED',
      `job ${draft.name} has ${open.length} runs that have not ended; wait, or use \`tepui jobs stop\``,
    );
  if (draft.spec.overlap === 'replace') draft.stop(open, `replaced by run ${draft.state.nextRun}`);
  const { number } = draft.open('manual', draft.nowMs);
  return draft.update(number, {
    arguments: args,
    ...(grant !== UNRESTRICTED && { grant: { ...grant, version: draft.desired.version } }),
  }).number;
}

/** Records a run that succeeded without a task, which starts the job's children. */
export function markSucceeded(draft: JobDraft): number {
  const { number } = draft.open('manual', draft.nowMs);
  return draft.close(number, 'succeeded', 'marked as succeeded').number;
}

/** Stops the run `number`, or all open runs if it is null. Returns the numbers of those runs. */
export function stopRuns(draft: JobDraft, number: number | null): number[] {
  if (number !== null && number >= draft.state.nextRun)
    throw new TepuiError('UNKNOWN_RUN', `job ${draft.name} has no run ${number}`);
  const runs = draft.openRuns().filter((run) => number === null || run.number === number);
  draft.stop(runs, 'stopped by request');
  return runs.map((run) => run.number);
}

export function setPaused(draft: JobDraft, paused: boolean): void {
  draft.set({ paused: paused === draft.spec.paused ? null : paused });
}
