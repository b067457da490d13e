import type { Delivery } from '../../engine/core.js';
import type { World } from '../../engine/world.js';
import { reachablePorts, releaseTask, renderFor, type TaskRelease } from '../../launch/index.js';
import { lookupsOf } from '../launch.js';
import type { DesiredJob } from '../records.js';
import { mpiRelease } from './mpi.js';
import { GangRoster } from './peers.js';
import type { GangMember } from './state.js';

/** Returns the agent calls that start a gang's prepared tasks. Call it only once the phase `running` is committed. */
export function releaseDeliveries(world: World, job: DesiredJob, members: readonly GangMember[]): Delivery[] {
  let roster: GangRoster | undefined;
  return members.flatMap((member) => {
    const task = member.taskIds.length === 0 ? null : world.task(member.taskIds[0]!);
    if (task === null) return [];
    return releaseTask(task, () => ({
      ...(member.version === undefined
        ? { address: null, env: {}, files: [] }
        : addressedRelease(world, job, (roster ??= new GangRoster(job.spec, members)), member)),
      mpi: mpiRelease(members, member),
    }));
  });
}

/** Returns the variables and files that depend on the ranks' addresses, which in a container network were unknown at the launch. */
function addressedRelease(
  world: World,
  job: DesiredJob,
  roster: GangRoster,
  member: GangMember,
): TaskRelease {
  const { spec } = job;
  const agent = world.agent(member.agentId)!;
  const identity = {
    ...roster.identity(member.index),
    id: member.taskIds[0]!,
    lookups: lookupsOf(world, job),
  };
  const { env, files } = renderFor(spec, agent, reachablePorts(spec, agent, member.seat.ports), identity);
  const addresses = Object.entries(roster.addresses).filter(
    ([name]) => !Object.hasOwn(env, name) && !Object.hasOwn(spec.secrets, name),
  );
  const templates = Object.keys(spec.envTemplates ?? {}).map((name) => [name, env[name]!] as const);
  return {
    address: member.address ?? null,
    env: Object.fromEntries([...addresses, ...templates]),
    files: files.filter((_, i) => spec.files[i]!.template),
  };
}
