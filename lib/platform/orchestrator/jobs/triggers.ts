// Opens a job's runs: when its schedule is due, when its parents have succeeded, and when a one-off job is new or changed.
import { createHash } from 'node:crypto';
import {
  canonicalJson,
  TUNING_KEYS,
  dockerKeysInUse,
  isIsoSchedule,
  isOneOff,
  lastSlot,
  parseSchedule,
  withoutLaterDefaults,
  type JobSpec,
  type NextSlot,
} from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { isAheadOfClock, notePassedOverSlots, regainSlot, regainedSlotMs } from './clock-steps.js';
import { MAX_OPEN_RUNS, type JobDraft } from './draft.js';
import { chooseGeneration, generationAfter, parentsOf, slotGeneration, successId } from './generations.js';
import {
  runKey,
  tasksOf,
  type Generation,
  type JobRecordSource,
  type ScheduleState,
  type Trigger,
} from './records.js';

/** The most missed times of a schedule that are counted, since computing each takes 0.1 ms. */
const SLOTS_COUNTED = 1000;
/**
 * An ISO 8601 schedule whose start is at most this far in the past still gets its first run, since clients write the present time
 * as the start.
 */
const START_TOLERANCE_MS = 60_000;
export const SUPERSEDED = 'a later run was due as well';
export const RESTORED = 'it may have run before a snapshot was restored';

/** The keys of a one-off job whose change runs it again. They are listed so that a key which a later release adds causes no run. */
const WORK: readonly (keyof JobSpec)[] = [
  'command',
  'image',
  'args',
  'user',
  'env',
  'secrets',
  'secretFiles',
  'uris',
  'files',
  'mounts',
  'count',
  'cpus',
  'mem',
  'disk',
  'gpus',
  'resources',
];

/** The options of `docker run` whose change does not run a one-off job again. */
const NO_WORK: ReadonlySet<keyof JobSpec> = new Set(['stopSignal', 'tty', 'stdinOpen', ...TUNING_KEYS]);

export function openDueRuns(draft: JobDraft, records: JobRecordSource): void {
  if (draft.state.paused === draft.spec.paused) draft.set({ paused: null });
  followSchedule(draft);
  followClock(draft);
  followParents(draft, records);
  startOnce(draft);
}

/**
 * After a restore of the masters' state, stops the runs that were due and still have tasks to start, and records the scheduled
 * times up to the restore as missed. That work may have been done after the snapshot was taken, and must not be repeated.
 */
export function followRestore(draft: JobDraft, world: World): void {
  const { restoredMs } = world;
  if (restoredMs === undefined || restoredMs === draft.state.restoredMs) return;
  draft.set({ restoredMs });
  // Cap the time at now, since the state machine's time can be in the future after a fast clock was set back.
  const untilMs = Math.min(restoredMs, draft.nowMs);
  const withTasksToStart = draft.openRuns().filter(({ trigger, number, dueMs, count, succeeded, failed }) => {
    const live = tasksOf(world, draft.name, number).filter(({ taskIds, launched }) =>
      taskIds.some((id) => launched || world.task(id)),
    );
    const isRestored = (world.record(runKey(draft.name, number))?.version ?? Infinity) < world.historyStart;
    const wasDue = trigger === 'schedule' ? dueMs <= untilMs : isRestored;
    return wasDue && succeeded + failed + live.length < count;
  });
  draft.stop(withTasksToStart, RESTORED);
  const { schedule } = draft.state;
  if (schedule === null || schedule.paused || schedule.nextMs === null || schedule.nextMs > untilMs) return;
  const next = slotsOf(schedule);
  const dueMs = schedule.nextMs;
  const lastDueMs = lastSlot(next, dueMs, untilMs) ?? dueMs;
  draft.forgo('schedule', 'missed', RESTORED, { dueMs, lastDueMs, slots: count(next, dueMs, lastDueMs) });
  draft.set({ lastSlotMs: lastDueMs, schedule: { ...schedule, nextMs: next(lastDueMs) } });
}

/** Returns when the schedule is next due. Null if it has no further time or is paused, or the job has too many open runs. */
export function nextSlotMs(draft: JobDraft): number | null {
  const { schedule, clockBehind } = draft.state;
  if (schedule === null || schedule.paused || vacanciesOf(draft) === 0) return null;
  return clockBehind?.regainedMs ?? schedule.nextMs;
}

function vacanciesOf(draft: JobDraft): number {
  return Math.max(0, MAX_OPEN_RUNS - draft.openRuns().length);
}

function followSchedule(draft: JobDraft): void {
  const { spec, nowMs } = draft;
  const schedule = scheduleOf(draft);
  // A schedule that was just set or resumed begins at the present time, so note its earlier due times as skipped.
  if (schedule !== null && schedule !== draft.state.schedule && !schedule.paused)
    notePassedOverSlots(
      draft,
      draft.state.lastSlotMs,
      Math.min(Math.max(nowMs, schedule.anchorMs), (schedule.nextMs ?? Infinity) - 1),
    );
  draft.set({ schedule });
  if (schedule === null || schedule.paused || vacanciesOf(draft) === 0) return;
  const firstMs = schedule.nextMs;
  if (firstMs === null || firstMs > nowMs) return;
  const next = slotsOf(schedule);
  const miss = (lastDueMs: number, message: string): void => {
    notePassedOverSlots(draft, firstMs - 1, lastDueMs);
    draft.forgo('schedule', 'missed', message, {
      dueMs: firstMs,
      lastDueMs,
      slots: count(next, firstMs, lastDueMs),
    });
  };
  const start = (due: readonly number[]): void =>
    admit(draft, 'schedule', due, (ms) => slotGeneration(schedule, ms));
  let lastMs: number;
  if (spec.missed === 'all') {
    const due = slotsFrom(next, firstMs, nowMs, vacanciesOf(draft));
    lastMs = due.at(-1)!;
    start(due);
  } else {
    lastMs = lastSlot(next, firstMs, nowMs) ?? firstMs;
    if (spec.missed === 'skip' && nowMs - lastMs > spec.startDeadline * 1000)
      miss(lastMs, describeMissedDeadline(spec));
    else {
      if (lastMs > firstMs) miss(lastSlot(next, firstMs, lastMs - 1) ?? firstMs, SUPERSEDED);
      start([lastMs]);
    }
  }
  draft.set({ lastSlotMs: lastMs, schedule: { ...schedule, nextMs: next(lastMs) } });
}

function followClock(draft: JobDraft): void {
  const { schedule } = draft.state;
  if (schedule === null) return draft.set({ clockBehind: undefined });
  const regainedSlot = (): number | null => regainedSlotMs(draft, (ms) => slotsOf(schedule)(ms));
  const dueMs = regainedSlot();
  if (dueMs !== null && dueMs <= draft.nowMs && vacanciesOf(draft) > 0) {
    regainSlot(draft, dueMs);
    admit(draft, 'schedule', [dueMs], (ms) => slotGeneration(schedule, ms));
  }
  const regainedMs = regainedSlot();
  draft.set({ clockBehind: regainedMs !== null || isAheadOfClock(draft) ? { regainedMs } : undefined });
}

export function describeMissedDeadline({ startDeadline }: JobSpec): string {
  return `it could not start within ${startDeadline} s`;
}

/** Returns the stored schedule, updated for a change of the spec or of the pause. Null if the job has no schedule. */
function scheduleOf({ spec, state, desired, isPaused: paused, nowMs }: JobDraft): ScheduleState | null {
  if (spec.schedule === undefined) return null;
  const stored = state.schedule;
  if (stored?.text === spec.schedule && stored.timeZone === spec.timeZone) {
    if (stored.paused === paused) return stored;
    return { ...stored, paused, nextMs: slotsOf(stored)(Math.max(nowMs, state.lastSlotMs)) };
  }
  const schedule = { text: spec.schedule, timeZone: spec.timeZone, anchorMs: desired.updatedMs, paused };
  const next = slotsOf(schedule);
  const startMs = isIsoSchedule(spec.schedule) ? next(0) : null;
  const startsNow = startMs !== null && startMs >= schedule.anchorMs - START_TOLERANCE_MS;
  return { ...schedule, nextMs: next(Math.max(state.lastSlotMs, startsNow ? 0 : schedule.anchorMs)) };
}

function slotsOf({
  text,
  timeZone,
  anchorMs,
}: Pick<ScheduleState, 'text' | 'timeZone' | 'anchorMs'>): NextSlot {
  return parseSchedule(text, timeZone, anchorMs);
}

function slotsFrom(next: NextSlot, firstMs: number, untilMs: number, limit: number): number[] {
  const slots: number[] = [];
  for (let ms: number | null = firstMs; ms !== null && ms <= untilMs && slots.length < limit; ms = next(ms))
    slots.push(ms);
  return slots;
}

function count(next: NextSlot, firstMs: number, lastMs: number): number | null {
  const { length } = slotsFrom(next, firstMs, lastMs, SLOTS_COUNTED + 1);
  return length > SLOTS_COUNTED ? null : length;
}

/** Opens runs for the due times, subject to `overlap`. Times that are due together do not count as overlapping: they run in turn. */
function admit(
  draft: JobDraft,
  trigger: Trigger,
  dueMs: readonly number[],
  generationAt: (dueMs: number) => Generation,
): void {
  const open = draft.openRuns();
  const active = open.find(({ stop }) => stop === null);
  if (draft.spec.overlap === 'skip' && active !== undefined) {
    const span = { dueMs: dueMs[0]!, lastDueMs: dueMs.at(-1)!, slots: dueMs.length };
    return draft.forgo(trigger, 'skipped', `run ${active.number} was still active`, span);
  }
  if (draft.spec.overlap === 'replace') draft.stop(open, `replaced by run ${draft.state.nextRun}`);
  for (const ms of dueMs) draft.open(trigger, ms, generationAt(ms));
}

function followParents(draft: JobDraft, records: JobRecordSource): void {
  const parents = parentsOf(records, draft.desired, draft.state);
  const chosen = parents.length > 0 && vacanciesOf(draft) > 0 ? chooseGeneration(parents) : null;
  draft.set({
    parents: parents.map(({ name, desired, actedOn }, i) => [
      name,
      chosen === null ? actedOn : successId(desired!, chosen[i]!),
    ]),
  });
  if (chosen !== null && !draft.isPaused)
    admit(draft, 'parents', [draft.nowMs], () => generationAfter(chosen));
}

const workHashes = new WeakMap<JobSpec, { readonly createdMs: number; readonly hash: string }>();

/** Returns a hash of the keys that define a job's work. A one-off job runs again whenever this hash changes. */
export function workHash(spec: JobSpec, createdMs: number): string {
  if (workHashes.get(spec)?.createdMs !== createdMs)
    workHashes.set(spec, { createdMs, hash: hashWork(spec, createdMs) });
  return workHashes.get(spec)!.hash;
}

function hashWork(given: JobSpec, createdMs: number): string {
  const spec = withoutLaterDefaults(given);
  const work: unknown[] = [
    createdMs,
    ...WORK.map((key) => spec[key]),
    ...(spec.volumesFrom ? [spec.volumesFrom] : []),
  ];
  if (given.sharedVolumes.length > 0) work.push({ sharedVolumes: spec.sharedVolumes });
  if (spec.bundle !== undefined) work.push({ bundle: spec.bundle.sha256 });
  if (spec.upload !== undefined) work.push({ upload: spec.upload });
  if (spec.workingDir !== undefined) work.push({ workingDir: spec.workingDir });
  if (spec.gang !== undefined) work.push({ gang: spec.gang.rankZeroCommand ?? true });
  if (spec.envTemplates ?? spec.lookups)
    work.push({ envTemplates: spec.envTemplates, lookups: spec.lookups });
  for (const key of dockerKeysInUse(given)) if (!NO_WORK.has(key)) work.push({ [key]: given[key] });
  return createHash('sha256').update(canonicalJson(work)).digest('hex').slice(0, 16);
}

function startOnce(draft: JobDraft): void {
  if (!isOneOff(draft.spec) || draft.isPaused) return;
  const onceHash = workHash(draft.spec, draft.desired.createdMs);
  if (onceHash === draft.state.onceHash) return;
  draft.set({ onceHash });
  // Stop older runs, which would go on with the new spec and do the same work twice. A
  // deployment's run, such as a migration, is spared.
  const older = draft.openRuns().filter(({ service }) => service === undefined);
  if (draft.desired.leftToService === onceHash)
    return void draft.stop(older, 'replaced by the run of a deployment');
  draft.stop(older, `replaced by run ${draft.state.nextRun}`);
  draft.open('once', draft.nowMs);
}
