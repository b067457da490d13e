import type { GangSpec } from '../../../../workloads/spec/index.js';
import type { GangGrant, GangWant } from '../../engine/core.js';
import { hostPortsOf } from '../../launch/index.js';
import { isLaunchFault, type JobLauncher } from '../launch.js';
import { taskKey } from '../records.js';
import { mpiSeat } from './mpi.js';
import { GangRoster } from './peers.js';
import type { GangRun, GangMember } from './state.js';

/** Returns the request for a gang's next attempt. Agents only prepare its tasks, which `releaseDeliveries` later starts. */
export function gangWant(launcher: JobLauncher, run: GangRun, gang: GangSpec): GangWant {
  const request = launcher.request(run);
  return {
    run: run.number,
    request: { ...request, ...(gang.mpi && { ports: [...(request.ports ?? []), 0] }) },
    count: run.count,
    within: gang.within,
    queuedMs: run.openedMs ?? run.dueMs,
    isRetry: (run.retries ?? 0) > 0,
    grant: (grant) => launchGang(launcher, run, gang, grant),
  };
}

function launchGang(
  launcher: JobLauncher,
  run: GangRun,
  { until, mpi }: GangSpec,
  { members: grants, masterPort }: GangGrant,
): ReturnType<GangWant['grant']> {
  const { spec, version } = launcher.job;
  const lookups = launcher.inputs();
  const hasOwnAddresses = spec.network !== 'host';
  const members = grants.map((grant, rank): GangMember => ({
    ...launcher.record(run, rank, run.gang.attempt - 1, grant, run.retries ?? 0),
    gang: String(run.number),
    seat: {
      ip: grant.agent.ip,
      ports: hostPortsOf(spec, grant.ports),
      masterPort,
      ...(mpi && { mpi: mpiSeat(spec, grant) }),
    },
    until,
    ...(hasOwnAddresses && { version }),
  }));
  const roster = new GangRoster(spec, members);
  const write = (value: GangMember) => ({ key: taskKey(spec.name, value), value });
  const operations = [];
  for (const [rank, member] of members.entries()) {
    // Give the run's arguments to all ranks, or only to rank 0 if it has a command of its own or the job is an MPI job.
    const takesArguments = rank === 0 || (spec.gang?.rankZeroCommand === undefined && !mpi);
    try {
      const operation = launcher.operation(
        takesArguments ? run : { ...run, arguments: '' },
        member,
        grants[rank]!,
        {
          ...roster.identity(rank),
          env: { ...roster.variables(rank), ...(!hasOwnAddresses && roster.addresses) },
          lookups,
          held: true,
          launcherPort: member.seat.mpi?.port,
        },
        roster.specOf(rank),
      );
      operations.push([operation]);
    } catch (error) {
      if (!isLaunchFault(error)) throw error;
      return { writes: [write({ ...member, fault: error.message })], operations: [] };
    }
  }
  return { writes: members.map(write), operations };
}
