import type { JobRun } from '../../lib/client/index.js';

/** What is known of a job with a fixed period after the faults. */
export interface JobEvidence {
  readonly name: string;
  readonly periodMs: number;
  /** Its slots, from the first to the last. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** How a slot may go without a run, by the job's rules. */
  readonly excuses: readonly ('missed' | 'skipped' | 'failed')[];
  readonly runs: readonly Pick<JobRun, 'number' | 'state' | 'dueMs' | 'lastDueMs' | 'slots' | 'message'>[];
  /** The slot of each start, as the tasks themselves recorded it. */
  readonly startsMs: readonly number[];
}

/** Each slot is in the history once. It started once, or never and is recorded as its rule allows. */
export function checkJob({
  name,
  periodMs,
  firstMs,
  lastMs,
  excuses,
  runs,
  startsMs,
}: JobEvidence): string[] {
  const problems: string[] = [];
  const report = (ms: number, text: string): void =>
    void problems.push(`${name} at ${new Date(ms).toISOString()}: ${text}`);
  const isSlot = (ms: number): boolean => ms >= firstMs && ms <= lastMs && (ms - firstMs) % periodMs === 0;
  for (const ms of [...startsMs, ...runs.flatMap((run) => [run.dueMs, run.lastDueMs])])
    if (!isSlot(ms)) report(ms, 'the schedule has no such slot');
  for (const { number, dueMs, lastDueMs, slots } of runs)
    if (slots !== (lastDueMs - dueMs) / periodMs + 1)
      report(dueMs, `run ${number} miscounts its slots as ${slots}`);
  for (let ms = firstMs; ms <= lastMs; ms += periodMs) {
    const entries = runs.filter((run) => run.dueMs <= ms && ms <= run.lastDueMs);
    const starts = startsMs.filter((one) => one === ms).length;
    const [run] = entries;
    if (starts > 1) report(ms, `it started ${starts} times`);
    else if (run === undefined || entries.length > 1)
      report(ms, `it is in the history ${entries.length} times`);
    else if (!agrees(run.state, starts, excuses))
      report(ms, `run ${run.number} is ${run.state} (${run.message}), and started ${starts} times`);
  }
  return problems;
}

function agrees(state: string, starts: number, excuses: readonly string[]): boolean {
  // An agent that is killed may lose a task, which then counts as failed.
  return starts === 1 ? state === 'succeeded' || state === 'failed' : excuses.includes(state);
}
