// A gang as the API shows it.
import type { api } from '../../../../protocol/wire/index.js';
import type { World } from '../../engine/world.js';
import { endedTask, liveTask } from '../task-views.js';
import type { GangRun, GangMember } from './state.js';

type Tasks = Pick<World, 'task'>;

export function gangStatus(
  world: Tasks,
  run: GangRun,
  members: readonly GangMember[],
  withRanks: boolean,
): api.JobGang {
  const { gang } = run;
  // Show a queued gang that has task records as placed, since its stored phase changes only in the job's next step.
  const isIdle = 'ranks' in gang && members.length === 0;
  const isPlaced = 'ranks' in gang && !isIdle;
  const ranks = isIdle ? gang.ranks.map(endedTask) : members.flatMap((one) => rankTask(world, run, one));
  return {
    phase: run.outcome !== null ? '' : isPlaced ? 'preparing' : gang.phase,
    attempt: gang.attempt,
    since_ms: isPlaced ? members[0]!.atMs : gang.sinceMs,
    message: isIdle ? gang.message : gang.phase === 'stopping' ? gang.cause.message : '',
    ranks: withRanks ? ranks : [],
    prepared: isIdle ? 0 : ranks.filter(({ state }) => state !== 'starting').length,
  };
}

/** Returns a rank's task as the API shows it, or an empty list if the task was never launched. */
export function rankTask(world: Tasks, { gang }: GangRun, member: GangMember): api.JobTask[] {
  if (member.taskIds.length === 0) return member.ended === undefined ? [] : [endedTask(member.ended)];
  const shown = liveTask(world, member);
  if (gang.phase === 'stopping' && shown.state !== 'unreachable') return [{ ...shown, state: 'stopping' }];
  return [world.task(shown.task_id)?.prepared === undefined ? shown : { ...shown, state: 'prepared' }];
}

/** Returns sentences on what a gang's run waits for, apart from resources. */
export function explainGang(
  world: Tasks,
  run: GangRun,
  members: readonly GangMember[],
  isInQueue: boolean,
): string[] {
  const { gang, number } = run;
  if (gang.phase === 'stopping') return [`Run ${number} stops all its ranks: ${gang.cause.message}.`];
  if ('ranks' in gang && members.length === 0) {
    // Return no explanation while no earlier attempt has ended.
    if (gang.ranks.length === 0) return [];
    if (isInQueue) return [`Run ${number} is queued again, after: ${gang.message}.`];
    const from = new Date(gang.sinceMs + gang.delaySeconds * 1000).toISOString().replace(/\.\d+/, '');
    return [`Run ${number} starts its ranks again from ${from} on, after: ${gang.message}.`];
  }
  const late = members
    .flatMap((one) => rankTask(world, run, one))
    .filter(({ state }) => state === 'starting');
  if (gang.phase === 'running' || late.length === 0) return [];
  const others = late.length === 1 ? '' : ` and ${late.length - 1} more`;
  return [
    `Run ${number} starts once all ranks have their files and image. It waits for rank ${late[0]!.index} on ${late[0]!.host}${others}.`,
  ];
}
