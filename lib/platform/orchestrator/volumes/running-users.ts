// Finds the running instances that must be killed before the files of a volume can be replaced.
import { TepuiError } from '../../../base/primitives/index.js';
import { agentName } from '../../../consensus/state/index.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { borrowersOf, liveSpec, type Borrower } from './core/users.js';
import type { VolumeParts } from './agent-calls.js';
import { allServiceRecords, tenantsIn, type KnownVolume } from './inventory.js';

export interface RunningUser {
  readonly service: string;
  readonly instance: string;
}

/**
 * Returns the instances that must be killed to free the volume. Throws VOLUME_IN_USE for a
 * job's or a framework's task, which might never be restarted.
 */
export function runningUsers({ view, replica }: VolumeParts, volume: KnownVolume): RunningUser[] {
  const { reservation, agent, resource, name } = volume;
  const world = view.world();
  if (reservation === undefined) {
    if (!replica.stateMachine.agents.allocated(agent.agentId).some(({ key }) => key === resource.key))
      return [];
    throw new TepuiError(
      'VOLUME_IN_USE',
      `a framework's task uses volume ${name.id}; find it with \`tepui tasks list --agent ${agentName(agent)}\`, and stop it in its framework or with \`tepui tasks kill\``,
    );
  }
  const isRunning = (taskId: string): boolean => world.task(taskId)?.state === 'TASK_RUNNING';
  const job = jobUsers(world, volume, reservation).find(({ taskIds }) => taskIds.some(isRunning));
  if (job !== undefined)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `the job ${splitOwner(job.owner).name} uses volume ${name.id}; wait for it, or run \`tepui jobs stop ${splitOwner(job.owner).name}\``,
    );
  return allServiceRecords(world).flatMap((records) =>
    records
      .instances()
      .filter((one) => [one, ...(one.shares ?? [])].some((use) => use.reservation === reservation))
      .filter(({ taskIds, killAtMs }) => killAtMs === undefined && taskIds.some(isRunning))
      .map(({ id }) => ({ service: records.name, instance: id })),
  );
}

function jobUsers(
  world: World,
  { role }: KnownVolume,
  reservation: string,
): Pick<Borrower, 'owner' | 'taskIds'>[] {
  const tenant = tenantsIn(world).get(reservation);
  const readers = world.owners().flatMap((owner) => {
    const spec = liveSpec(world, owner);
    if (spec?.kind !== 'job' || spec.role !== role || spec.volumesFrom === undefined) return [];
    const { service, ordinal = 0 } = spec.volumesFrom;
    if (service !== tenant?.service || ordinal !== tenant.slot?.ordinal) return [];
    return world
      .parts<{ taskIds: readonly string[] }>(owner, 'task/')
      .map(({ value }) => ({ owner, taskIds: value.taskIds }));
  });
  const sharers = borrowersOf(world, reservation).filter(({ owner }) => splitOwner(owner).kind === 'job');
  return [...readers, ...sharers];
}
