// Works out what has become of the task of one attempt.
import { endedWithHost, type TaskFacts, type World } from '../engine/world.js';
import { waitsForUnreachableTask, type JobSpec } from '../../../workloads/spec/index.js';
import { isPullFailure } from '../services/pins.js';
import type { TaskAttempt, RunRecord, JobTaskRecord } from './records.js';

const ATTEMPTS_KEPT = 50;
const LONGEST_MESSAGE = 300;

export const TIMED_OUT = 'it exceeded its time limit';

export type AttemptVerdict =
  | { readonly kind: 'never-launched' }
  | {
      readonly kind: 'live';
      readonly timedOut: boolean;
      readonly lostMs: number | undefined;
      readonly wakeAtMs: number | null;
    }
  /** `agentOk` says whether the attempt counts as a success or a failure of its agent. It is null if it counts as neither. */
  | { readonly kind: 'ended'; readonly attempt: TaskAttempt; readonly agentOk: boolean | null };

export function attemptVerdict(
  world: World,
  record: JobTaskRecord,
  spec: JobSpec,
  run: RunRecord,
  nowMs: number,
): AttemptVerdict {
  const { taskIds, index, failures, agentId, hostname, atMs } = record;
  const task = world.task(taskIds[0]!);
  const ended = (
    outcome: TaskAttempt['outcome'],
    message: string,
    agentOk: boolean | null = null,
    how: Pick<TaskAttempt, 'exitStatus' | 'reason'> = {},
  ): AttemptVerdict => {
    const attempt = { taskId: taskIds[0]!, index, attempt: failures + 1, agentId, hostname, startedMs: atMs };
    // Cap the time at now, since a task's timestamps can be in the future after a fast clock was set back.
    const endedMs = task?.terminal === true ? Math.min(task.stateMs, nowMs) : nowMs;
    return {
      kind: 'ended',
      attempt: {
        ...attempt,
        endedMs,
        outcome,
        message: message.slice(0, LONGEST_MESSAGE),
        ...how,
      },
      agentOk,
    };
  };
  if (record.fault !== undefined) return ended('failed', record.fault);
  if (task === null)
    return record.launched
      ? ended('failed', 'the masters no longer know the task')
      : { kind: 'never-launched' };
  if (task.state === 'TASK_FINISHED') return ended('succeeded', '', true);
  const isUnreachable = task.state === 'TASK_UNREACHABLE';
  const mayAbandon = isUnreachable && !waitsForUnreachableTask(spec);
  if (run.stop !== null && (task.terminal || mayAbandon)) return ended('stopped', run.stop);
  if (task.terminal) {
    if (record.timedOut) return ended('failed', TIMED_OUT, false);
    if (world.agent(agentId) === null) return ended('failed', `its agent on ${hostname} was removed`);
    if (record.image?.hasFallback && task.imageDigest === undefined && isPullFailure(task.message))
      return ended('stopped', task.message);
    if (isRepeatedFreely(task, spec)) return ended('stopped', killCause(world, record, task));
    if (endedWithHost(task))
      return ended(
        'failed',
        `${killCause(world, record, task)}, and a job without \`retries\` is not repeated`,
      );
    if (task.killRequested || task.state === 'TASK_KILLED')
      return ended('failed', killCause(world, record, task));
    return ended('failed', task.message || task.state, false, howItFailed(task));
  }
  const lostMs = isUnreachable ? (record.lostMs ?? nowMs) : undefined;
  const lostAtMs =
    lostMs === undefined || !mayAbandon ? null : endOfDuration(world, lostMs, spec.lostAfter * 1000, nowMs);
  if (lostAtMs !== null && nowMs >= lostAtMs)
    return ended(
      'failed',
      `its agent was unreachable for ${spec.lostAfter} s; the task may still be running`,
    );
  const limitMs =
    spec.timeLimit === undefined ? null : endOfDuration(world, atMs, spec.timeLimit * 1000, nowMs);
  const timedOut = record.timedOut || (limitMs !== null && nowMs >= limitMs);
  return { kind: 'live', timedOut, lostMs, wakeAtMs: earliest([lostAtMs, timedOut ? null : limitMs]) };
}

/** Whether the task is repeated without using a retry, because its host shut down. A job without retries may be unsafe to repeat. */
function isRepeatedFreely(task: TaskFacts, { retries }: JobSpec): boolean {
  return endedWithHost(task) && retries > 0;
}

function howItFailed({ exit, reason }: TaskFacts): Pick<TaskAttempt, 'exitStatus' | 'reason'> {
  // Report a signal as a shell does: 128 plus its number.
  const exitStatus = exit === null ? 0 : 'signal' in exit ? 128 + exit.signal : exit.code;
  return { ...(exitStatus > 0 && { exitStatus }), ...(reason !== null && { reason }) };
}

export function killCause(world: World, { agentId, hostname }: JobTaskRecord, task: TaskFacts): string {
  const preemptor = world.preemptor?.(task.id);
  if (preemptor !== undefined) return `the task was preempted by ${preemptor}`;
  if (endedWithHost(task)) return `its host ${hostname} shut down`;
  if (world.agent(agentId)?.mode === 'draining') return `its agent on ${hostname} was drained`;
  return task.killRequested ? 'the task was killed or preempted' : task.message || task.state;
}

/** Returns the time, by the clock as it is set now, at which `durationMs` will have passed since the stored time `stampMs`. */
export function endOfDuration(world: World, stampMs: number, durationMs: number, nowMs: number): number {
  return nowMs - world.ageMs(stampMs, nowMs) + durationMs;
}

export function withAttempt(attempts: readonly TaskAttempt[], attempt: TaskAttempt): TaskAttempt[] {
  if (attempts.length < ATTEMPTS_KEPT) return [...attempts, attempt];
  const dropped = Math.max(
    0,
    attempts.findIndex(({ outcome }) => outcome !== 'failed'),
  );
  return [...attempts.toSpliced(dropped, 1), attempt];
}

export function earliest(timesMs: readonly (number | null | undefined)[]): number | null {
  let first: number | null = null;
  for (const ms of timesMs) if (typeof ms === 'number' && (first === null || ms < first)) first = ms;
  return first;
}
