// Finds the first reason to stop all ranks of an attempt.
import type { TaskFacts, World } from '../../engine/world.js';
import { TIMED_OUT, killCause, type AttemptVerdict } from '../attempts.js';
import type { GangCause } from '../records.js';
import type { GangMember } from './state.js';

/** A rank as one step sees it. `verdict` is null once the rank's end is recorded. */
export interface RankObservation {
  readonly member: GangMember;
  readonly task: TaskFacts | null;
  readonly verdict: AttemptVerdict | null;
}

interface Loss {
  readonly member: GangMember;
  readonly why: string;
  /** Whether the task failed by itself, as opposed to being killed or lost. */
  readonly isOwn: boolean;
  readonly atMs: number;
}

export function hasSucceeded({ member, verdict }: RankObservation): boolean {
  return (verdict?.kind === 'ended' ? verdict.attempt : member.ended)?.outcome === 'succeeded';
}

/** Whether the rank's task is live, but its command has not started. */
export function isStarting({ task, verdict }: RankObservation): boolean {
  return verdict?.kind === 'live' && (task!.state === 'TASK_STAGING' || task!.state === 'TASK_STARTING');
}

export function isPrepared(sight: RankObservation): boolean {
  return !isStarting(sight) || sight.task!.prepared !== undefined;
}

/**
 * Returns the reason to stop the gang if a rank has failed or was killed or lost, or null. Until the ranks' commands start
 * (`isReleased`), only a task's own failure uses up a retry.
 */
export function firstLoss(
  world: World,
  sights: readonly RankObservation[],
  isReleased: boolean,
  mayRepeat: boolean,
): GangCause | null {
  const losses = sights.flatMap((sight) => lossOf(world, sight, isReleased) ?? []);
  // Once the commands run, blame a killed or lost rank first: its peers then fail too, and may be reported before it.
  const order = ({ isOwn }: Loss): number => Number(isOwn === isReleased);
  const [first] = losses.sort((a, b) => order(a) - order(b) || a.atMs - b.atMs);
  if (first === undefined) return null;
  const { member, why, isOwn } = first;
  const { verdict } = sights.find((one) => one.member === member)!;
  const isShutDown = verdict?.kind === 'ended' && verdict.attempt.outcome === 'stopped';
  if (isShutDown || (!isReleased && !isOwn))
    return { kind: 'interruption', message: `${title(member)}: ${why}` };
  // If the host of a live rank is shutting down, blame the shutdown. That rank may already be stopped without the masters knowing,
  // which makes its peers fail.
  const leaving = sights.find(
    (one) => one.verdict?.kind === 'live' && world.agent(one.member.agentId)?.shutdown,
  );
  if (isReleased && isOwn && leaving !== undefined) {
    const reason = `its host ${leaving.member.hostname} shut down`;
    const message = `${title(leaving.member)}: ${reason}`;
    return mayRepeat
      ? { kind: 'interruption', message }
      : { kind: 'failure', rank: leaving.member.index, why: reason, message };
  }
  const lost = isOwn ? sights.find(({ task }) => task?.state === 'TASK_UNREACHABLE') : undefined;
  const context = lost && isReleased ? `, while ${title(lost.member)} was unreachable` : '';
  const agentId = isOwn && lost === undefined && member.fault === undefined ? member.agentId : undefined;
  return {
    kind: 'failure',
    rank: member.index,
    why,
    message: `${title(member)} failed${context}: ${why}`,
    agentId,
  };
}

function lossOf(world: World, { member, task, verdict }: RankObservation, isReleased: boolean): Loss | null {
  const taken = (why: string): Loss => ({ member, why, isOwn: false, atMs: task?.stateMs ?? 0 });
  if (verdict === null) return null;
  if (verdict.kind === 'never-launched') return taken('its task was not launched');
  if (verdict.kind === 'ended') {
    const { outcome, message, endedMs } = verdict.attempt;
    const isOwn = verdict.agentOk === false || member.fault !== undefined;
    return outcome === 'succeeded' ? null : { member, why: message, isOwn, atMs: endedMs };
  }
  // Count a requested kill as a loss. The gang kills its ranks only once it has a cause, so someone else asked for this kill.
  if (task!.killRequested) return taken(killCause(world, member, task!));
  return !isReleased && task!.state === 'TASK_UNREACHABLE' ? taken('its agent is unreachable') : null;
}

export function timeLimitCause(sights: readonly RankObservation[]): GangCause | null {
  const late = sights.find(({ verdict }) => verdict?.kind === 'live' && verdict.timedOut);
  return late === undefined
    ? null
    : {
        kind: 'failure',
        rank: late.member.index,
        why: TIMED_OUT,
        message: 'the gang exceeded its time limit',
      };
}

/** Returns the cause for ranks that were not ready within `gang.startTimeLimit`. `late` has those ranks. */
export function slowStartCause(
  world: World,
  late: readonly RankObservation[],
  limitSeconds: number,
): GangCause {
  const { member } = late[0]!;
  const why = `it was not ready within ${limitSeconds} s (gang.startTimeLimit): ${delayOf(world, late[0]!)}`;
  const others = late.length === 1 ? '' : `; ${late.length} ranks were not ready`;
  const message = `${title(member)} failed: ${why}${others}`;
  return { kind: 'failure', rank: member.index, why, message, agentId: member.agentId };
}

function delayOf(world: World, { member, task }: RankObservation): string {
  if (world.agent(member.agentId)?.status !== 'connected') return 'its agent is not connected';
  if (task!.prepared === undefined) return task!.message || 'its agent is still fetching its files or image';
  const fault = world.delivery(task!.id)?.fault;
  return `it was prepared, but ${fault ? `could not be started: ${fault}` : 'its agent has not started it'}`;
}

function title({ index, hostname }: GangMember): string {
  return `rank ${index} on ${hostname}`;
}
