// Adds the launcher's port, command and peers to a gang with `mpi: true`. The launcher itself is in lib/agent/gangs.
import type { JobSpec } from '../../../../workloads/spec/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { PlacementGrant } from '../../engine/core.js';
import type { GangMember, RankSeat } from './state.js';

const SERVE = '"$TEPUI_MPI_LAUNCHER" --serve';

/** Returns an MPI rank's launcher port (its last granted port), and its slots: one for each GPU, or else each whole CPU. */
export function mpiSeat({ gpus, cpus }: JobSpec, { ports }: PlacementGrant): NonNullable<RankSeat['mpi']> {
  return { port: ports.at(-1)!, slots: gpus > 0 ? gpus : Math.max(1, Math.floor(cpus)) };
}

/**
 * Returns the command of an MPI rank other than 0. It starts the launcher, which executes what rank 0 sends it. If the spec has
 * both `command` and `rankZeroCommand`, it also runs `command`.
 */
export function servingCommand({ command, gang }: JobSpec): NonNullable<JobSpec['command']> {
  if (command === undefined || gang?.rankZeroCommand === undefined) return `exec ${SERVE}`;
  if (typeof command === 'string') return `(${SERVE} &)\n${command}`;
  return ['/bin/sh', '-c', `(${SERVE} &); exec "$@"`, 'sh', ...command];
}

/** Returns the peers that a rank's MPI launcher needs, or undefined if the job is not an MPI job. `members` is in order of rank. */
export function mpiRelease(members: readonly GangMember[], member: GangMember): api.MpiRelease | undefined {
  if (member.seat.mpi === undefined) return undefined;
  const peers = (member.index === 0 ? members : [members[0]!, member]).map(
    ({ index, seat, address, launcherKey }) => ({
      rank: index,
      address: address ?? seat.ip,
      port: seat.mpi!.port,
      public_key: launcherKey!,
    }),
  );
  return { rank: member.index, count: members.length, slots: member.seat.mpi.slots, peers };
}
