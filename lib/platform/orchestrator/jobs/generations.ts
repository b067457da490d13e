// Decides which successful runs of a job's parents belong together, and so start one run of the job. Each run records the runs that
// it descends from (its lineage). Runs are of one generation if their lineages agree on every ancestor job that they share.
import { isIsoSchedule, isOneOff, lastSlot, parseSchedule } from '../../../workloads/spec/index.js';
import {
  followedParent,
  runsOf,
  stateOf,
  successesOf,
  type Ancestor,
  type DesiredJob,
  type Generation,
  type JobState,
  type JobRecordSource,
  type RunRecord,
  type ScheduleState,
  type Success,
} from './records.js';

/** A job remembers this many successes, or `history` if that is more, so that its children can wait for slower parents. */
const SUCCESSES_KEPT = 100;
/** The most ancestors in a run's record. The next two limits bound the size of `#successes` and the time of a step. */
const ANCESTORS_PER_RUN = 500;
const ANCESTORS_KEPT = 2_000;
const COMPARISONS_PER_STEP = 1_000_000;

export interface ParentJob {
  readonly name: string;
  /** The parent's main record, or null if the parent was removed. */
  readonly desired: DesiredJob | null;
  /** The `successId` of the parent's last success that has started a run of the child, or an empty string. */
  readonly actedOn: string;
  /** The parent's successes since `actedOn`, the newest first. */
  readonly fresh: readonly Success[];
}

export function parentsOf(records: JobRecordSource, job: DesiredJob, state: JobState): ParentJob[] {
  const stored = new Map(state.parents);
  return job.spec.parents.map((name) => {
    const desired = followedParent(records, job, name);
    if (desired === null) return { name, desired, actedOn: stored.get(name) ?? '', fresh: [] };
    const all = knownSuccesses(records, name);
    // Make a new child wait for the parent's next success. A one-off parent will have no other, so use its last success if the
    // child has not succeeded since.
    const isChange =
      isOneOff(desired.spec) && passedRuns(stateOf(records, name)).lastMs > (state.lastSuccessMs ?? 0);
    const actedOn = stored.get(name) ?? (all[0] === undefined || isChange ? '' : successId(desired, all[0]));
    const [createdMs, ordinal = 0] = actedOn.split(' ').map(Number);
    const fresh = all.filter((one) => createdMs !== desired.createdMs || one.ordinal > ordinal);
    // A success without a lineage would match any generation, so wait for the parent's run that is under way instead.
    const isBusy = (): boolean =>
      job.spec.parents.length > 1 && runsOf(records, name).some(({ outcome }) => outcome === null);
    return { name, desired, actedOn, fresh: fresh[0]?.lineage.length === 0 && isBusy() ? [] : fresh };
  });
}

export function successId({ createdMs }: DesiredJob, { ordinal }: Success): string {
  return `${createdMs} ${ordinal}`;
}

/**
 * Returns a job's successes, the newest first. If a leader of an earlier release has counted successes without storing them, it
 * returns only the latest, without a lineage.
 */
function knownSuccesses(records: JobRecordSource, name: string): readonly Success[] {
  const { count, lastMs } = passedRuns(stateOf(records, name));
  const kept = successesOf(records, name);
  if (count === (kept[0]?.ordinal ?? 0)) return kept;
  return [{ ordinal: count, lineage: [], originMs: lastMs }];
}

/** Returns the number and the latest time of the runs that a job's children treat as successes. */
export function passedRuns({ successes, lastSuccessMs, softFailures }: JobState): {
  count: number;
  lastMs: number;
} {
  return {
    count: successes + (softFailures?.count ?? 0),
    lastMs: Math.max(lastSuccessMs ?? 0, softFailures?.lastMs ?? 0),
  };
}

/** Returns one unused success of each parent, all of one generation and as new as possible. Null if there is no such choice. */
export function chooseGeneration(parents: readonly ParentJob[]): Success[] | null {
  let comparisons = 0;
  const choose = (options: readonly (readonly Success[])[]): Success[] | null => {
    if (options.some(({ length }) => length === 0)) return null;
    const [own, ...others] = options;
    if (own === undefined) return [];
    for (const one of own) {
      if (comparisons > COMPARISONS_PER_STEP) break;
      const known = new Map(one.lineage.map((ancestor) => [ancestor[0], ancestor]));
      const narrowed = others.map((successes) =>
        successes.filter(({ lineage }) => {
          comparisons += 1 + lineage.length;
          return lineage.every((ancestor) => compare(known.get(ancestor[0]) ?? ancestor, ancestor) === 0);
        }),
      );
      const rest = choose(narrowed);
      if (rest !== null) return [one, ...rest];
      // Give up if this success ruled nothing out: the other parents then disagree among themselves, and no older success can help.
      if (narrowed.every(({ length }, i) => length === others[i]!.length)) break;
    }
    return null;
  };
  return choose(parents.map(({ fresh }) => fresh));
}

function compare([, createdA, runA]: Ancestor, [, createdB, runB]: Ancestor): number {
  return createdA - createdB || runA - runB;
}

/** Returns the generation of a run that follows these successes. Where their lineages disagree, the newer ancestor counts. */
export function generationAfter(successes: readonly Generation[]): Generation {
  const ancestors = new Map<string, Ancestor>();
  // Put the nearest ancestors first, since the list may be cut off.
  const nearest = successes.flatMap(({ lineage }) => [...lineage.entries()]).sort(([a], [b]) => a - b);
  for (const [, one] of nearest)
    if (compare(one, ancestors.get(one[0]) ?? one) >= 0) ancestors.set(one[0], one);
  return {
    lineage: [...ancestors.values()].slice(0, ANCESTORS_PER_RUN),
    originMs: Math.max(...successes.map(({ originMs }) => originMs)),
  };
}

/**
 * Returns the generation of a run that was started by hand or by a deployment: that of the schedule's last due time, or else that of
 * the parents' last successes.
 */
export function currentGeneration(
  records: JobRecordSource,
  job: DesiredJob,
  schedule: ScheduleState | null,
  dueMs: number,
): Generation {
  if (schedule !== null) {
    const slotMs = lastSlot(parseSchedule(schedule.text, schedule.timeZone, schedule.anchorMs), 0, dueMs);
    if (slotMs !== null) return { ...slotGeneration(schedule, slotMs), originMs: dueMs };
  }
  const last = job.spec.parents.flatMap((name) =>
    followedParent(records, job, name) === null ? [] : knownSuccesses(records, name).slice(0, 1),
  );
  return last.length === 0 ? { lineage: [], originMs: dueMs } : generationAfter(last);
}

/** Returns the generation of a scheduled run. Runs of different jobs for the same schedule and time get the same one. */
export function slotGeneration({ text, timeZone, anchorMs }: ScheduleState, slotMs: number): Generation {
  const startsAtAnchor = isIsoSchedule(text) && text.includes('//');
  const name = `${text} ${timeZone}${startsAtAnchor ? ` ${anchorMs}` : ''}`;
  return { lineage: [[name, 0, slotMs]], originMs: slotMs };
}

/** Returns `kept` with the successful `run` added first, as the job's success number `ordinal`. The oldest may be dropped. */
export function withSuccess(
  kept: readonly Success[],
  job: DesiredJob,
  run: RunRecord,
  ordinal: number,
): Success[] {
  const { lineage, originMs } = run.generation ?? { lineage: [], originMs: run.dueMs };
  const own: Success = {
    ordinal,
    lineage: [[job.spec.name, job.createdMs, run.number], ...lineage],
    originMs,
  };
  let ancestors = 0;
  return [own, ...kept]
    .slice(0, Math.max(SUCCESSES_KEPT, job.spec.history))
    .filter((one) => (ancestors += one.lineage.length) <= ANCESTORS_KEPT);
}
