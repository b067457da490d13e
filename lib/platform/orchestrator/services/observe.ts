// Brings the instances' records in line with their tasks, and finds the failures.
import { endedWithHost, isGone, type TaskFacts } from '../engine/world.js';
import type { ServiceMember, Pass } from './pass.js';
import type { LastInstanceFailure, Instance } from './records.js';
import { hasFinished } from './finished.js';
import { isOutOfRestarts } from './restart-limits.js';

/** An instance that was ready for this long had started well, so its next failure is not part of a crash loop. */
export const SETTLED_MS = 60_000;
/** The task states that are not counted as failures, because the task was lost with its agent or declared gone by an operator. */
const BLAMELESS: ReadonlySet<string> = new Set(['TASK_GONE', 'TASK_GONE_BY_OPERATOR']);

export interface FailedInstance {
  /** The instance, with this failure included in its `streak`. */
  readonly instance: Instance;
  readonly failure: LastInstanceFailure;
  /** The number of failures. It exceeds 1 if the agent restarted the instance several times between two reports. */
  readonly times: number;
  /** The running instance, if its agent restarts it in place. Null if the instance has ended. */
  readonly member: ServiceMember | null;
  /** Whether the instance ended because its host lost power or crashed. */
  readonly lostWithHost?: boolean;
}

/** Updates the instances' records from their tasks, and returns the failures since the last step. */
export function observeInstances(pass: Pass): FailedInstance[] {
  const failed: FailedInstance[] = [];
  for (const member of pass.members) {
    if (pass.isFull) break;
    const one = member.phase === 'ended' ? ended(pass, member) : restarted(pass, member);
    if (one !== null) failed.push(one);
    if (member.phase !== 'ended') note(pass, member);
  }
  for (const { instance } of failed) pass.outcomes.push({ agentId: instance.agentId, ok: false });
  return failed;
}

function note(pass: Pass, member: ServiceMember): void {
  const { readyMs, recoveredMs, killAtMs } = member.instance;
  const { nowMs } = pass;
  if (killAtMs !== undefined) return;
  if (member.passing && readyMs === undefined) pass.update(member, { readyMs: nowMs });
  else if (readyMs !== undefined && member.passing === (recoveredMs === null))
    pass.update(member, { recoveredMs: member.passing ? nowMs : null, steadyMs: undefined });
  noteLoss(pass, member);
  const balancerTaskId = member.instance.taskIds.find((id) => pass.world.balancers.has(id));
  if (balancerTaskId !== undefined && member.instance.balancerTaskId === undefined)
    pass.update(member, { balancerTaskId });
  const upSinceMs = upSince(member.instance);
  if (failuresInARow(member.instance) > 0 && upSinceMs !== null && pass.hasAged(upSinceMs, SETTLED_MS))
    pass.update(member, { streak: undefined, inheritedStreak: undefined, lastUpMs: undefined });
}

/** Returns the instance's failures in a row, including those of the instances that it replaced, whether they crashed or were moved. */
export function failuresInARow({ streak, inheritedStreak }: Instance): number {
  return streak ?? inheritedStreak ?? 0;
}

function noteLoss(pass: Pass, member: ServiceMember): void {
  const { lostMs, goneMs, replacedMs, agentId } = member.instance;
  const isLost = member.tasks.some(({ state }) => state === 'TASK_UNREACHABLE');
  if (isLost !== (lostMs !== undefined)) pass.update(member, { lostMs: isLost ? pass.nowMs : undefined });
  const isHostGone = isGone(pass.world.agent(agentId));
  if (isHostGone !== (goneMs !== undefined))
    pass.update(member, { goneMs: isHostGone ? pass.nowMs : undefined });
  if (replacedMs !== undefined && member.phase !== 'unreachable')
    pass.update(member, { replacedMs: undefined });
}

/** Returns since when the instance has passed its checks without a break, or null if it does not pass them. */
export function upSince({ readyMs, recoveredMs }: Instance): number | null {
  return recoveredMs === undefined ? (readyMs ?? null) : recoveredMs;
}

function ended(pass: Pass, member: ServiceMember): FailedInstance | null {
  const { instance, culprit } = member;
  pass.forget(member);
  if (hasFinished(pass, member)) return null;
  if (culprit === null || instance.killAtMs !== undefined || BLAMELESS.has(culprit.state)) return null;
  if (endedWithHost(culprit)) return null;
  // Do not count a requested kill, as by an operator, a drain or a preemption, as a failure, unless the task was unhealthy.
  if (culprit.killRequested && culprit.state === 'TASK_KILLED' && culprit.healthy !== false) return null;
  const { id: taskId, agentId, state, message, stateMs } = culprit;
  const timeMs = Math.min(stateMs, pass.nowMs);
  const isFinal =
    culprit.exit !== null && isOutOfRestarts(pass, instance, (culprit.restarts?.count ?? 0) + 1);
  return {
    instance: { ...instance, ...streakAfter(pass, instance, 1) },
    failure: {
      taskId,
      agentId,
      version: instance.version,
      state,
      message,
      exitStatus: ownExitStatus(culprit),
      ...(isFinal && { final: true }),
      timeMs,
    },
    times: 1,
    member: null,
    lostWithHost: culprit.reason === 'REASON_AGENT_RESTARTED',
  };
}

function ownExitStatus({ state, reason, exit }: TaskFacts): number | null {
  const isOwn = state === 'TASK_FINISHED' || reason === 'REASON_COMMAND_EXECUTOR_FAILED';
  return isOwn && exit !== null && 'code' in exit ? exit.code : null;
}

function restarted(pass: Pass, member: ServiceMember): FailedInstance | null {
  const { instance, restarts, tasks } = member;
  const times = restarts - (instance.restarts ?? 0);
  if (times <= 0 || instance.killAtMs !== undefined) return null;
  const task = tasks.filter((one) => one.restarts).reduce((a, b) => (b.stateMs > a.stateMs ? b : a));
  pass.update(member, {
    restarts,
    ...streakAfter(pass, instance, times),
    ...(instance.readyMs !== undefined && { recoveredMs: null, steadyMs: undefined }),
  });
  const failure: LastInstanceFailure = {
    taskId: task.id,
    agentId: task.agentId,
    version: instance.version,
    state: 'TASK_FAILED',
    message: task.restarts!.message,
    exitStatus: task.restarts!.exitStatus ?? null,
    // Mark the failure as final here too: the agent does not know a `maxRestarts` that was set after the task's launch.
    ...(isOutOfRestarts(pass, instance, tasks[0]?.restarts?.count ?? 0) && { final: true }),
    timeMs: Math.min(task.stateMs, pass.nowMs),
  };
  return { instance: member.instance, failure, times, member };
}

function streakAfter(pass: Pass, instance: Instance, times: number): Pick<Instance, 'streak' | 'lastUpMs'> {
  const upSinceMs = upSince(instance);
  const upMs = upSinceMs === null ? 0 : pass.world.ageMs(upSinceMs, pass.nowMs);
  return { streak: failuresInARow(instance) + times, lastUpMs: Math.min(upMs, SETTLED_MS) };
}
