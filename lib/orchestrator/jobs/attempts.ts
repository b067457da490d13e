// What has become of the task of one attempt.
import type { TaskFacts } from '../engine/world.js';
import type { JobSpec } from '../../spec/index.js';
import type { Attempt, Run, TaskRecord } from './records.js';

const ATTEMPTS_KEPT = 50;
const LONGEST_MESSAGE = 300;

export type Verdict =
  | { readonly kind: 'never-launched' }
  | { readonly kind: 'live'; readonly timedOut: boolean; readonly wakeAtMs: number | null }
  | { readonly kind: 'ended'; readonly attempt: Attempt };

export function verdictOn(
  record: TaskRecord,
  task: TaskFacts | null,
  spec: JobSpec,
  run: Run,
  nowMs: number,
): Verdict {
  const ended = (outcome: Attempt['outcome'], message: string, endedMs = nowMs): Verdict => {
    const { taskIds, index, failures, agentId, hostname, atMs } = record;
    const attempt = { taskId: taskIds[0]!, index, attempt: failures + 1, agentId, hostname, startedMs: atMs };
    return {
      kind: 'ended',
      attempt: { ...attempt, endedMs, outcome, message: message.slice(0, LONGEST_MESSAGE) },
    };
  };
  if (record.fault !== undefined) return ended('failed', record.fault);
  if (task === null)
    return record.launched
      ? ended('failed', 'the masters no longer know the task')
      : { kind: 'never-launched' };
  if (task.state === 'TASK_FINISHED') return ended('succeeded', '', task.stateMs);
  const isUnreachable = task.state === 'TASK_UNREACHABLE';
  if (run.stop !== null && (task.terminal || isUnreachable)) return ended('stopped', run.stop);
  if (task.terminal) {
    const message = record.timedOut ? 'it exceeded its time limit' : failureOf(task);
    return ended('failed', message, task.stateMs);
  }
  const lostAtMs = isUnreachable ? task.stateMs + spec.lostAfter * 1000 : null;
  if (lostAtMs !== null && nowMs >= lostAtMs)
    return ended(
      'failed',
      `its agent was unreachable for ${spec.lostAfter} s; the task may still be running`,
    );
  const limitMs = spec.timeLimit === undefined ? null : record.atMs + spec.timeLimit * 1000;
  const timedOut = record.timedOut || (limitMs !== null && nowMs >= limitMs);
  return { kind: 'live', timedOut, wakeAtMs: earliest([lostAtMs, timedOut ? null : limitMs]) };
}

function failureOf({ state, killRequested, message }: TaskFacts): string {
  return killRequested ? 'the task was killed or preempted' : message || state;
}

export function withAttempt(attempts: readonly Attempt[], attempt: Attempt): Attempt[] {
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
