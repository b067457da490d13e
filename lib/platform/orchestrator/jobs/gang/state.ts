// The records of a gang's run and ranks.
import type { GangSpec } from '../../../../workloads/spec/index.js';
import type { TaskAttempt, GangState, RunRecord, JobTaskRecord } from '../records.js';

export type GangRun = RunRecord & { readonly gang: GangState };

/** The address and ports that a rank got at its placement. `masterPort` is `MASTER_PORT`, where the ranks meet on rank 0's host. */
export interface RankSeat {
  /** The IP address of the rank's agent. */
  readonly ip: string;
  readonly ports: Readonly<Record<string, number>>;
  readonly masterPort: number;
  /** Only in an MPI job: the launcher's port, and the rank's slots in the host file. */
  readonly mpi?: { readonly port: number; readonly slots: number };
}

/** The record of a rank. It stays until the attempt is over, but lists its task in `taskIds` only until the task has ended. */
export interface GangMember extends JobTaskRecord {
  /** The run's number as a string. The engine preempts all records with the same value together. */
  readonly gang: string;
  readonly seat: RankSeat;
  readonly until: GangSpec['until'];
  /** Only in a container network: the job's version at the launch. Templates are rendered again from it once addresses are known. */
  readonly version?: number;
  /** The task's address in a container network. It is set by the commit that enters the phase `running`. */
  readonly address?: string;
  /** In an MPI job, the public key of the rank's launcher. It is set by the commit that enters the phase `running`. */
  readonly launcherKey?: string;
  readonly ended?: TaskAttempt;
}

export function isGangRun(run: RunRecord): run is GangRun {
  return run.gang !== undefined;
}

export function newGang(nowMs: number): GangState {
  return { phase: 'queued', attempt: 1, sinceMs: nowMs, delaySeconds: 0, message: '', ranks: [] };
}
