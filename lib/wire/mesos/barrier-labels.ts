// The start barrier: a task asks to be held by a label of its TaskInfo, and is reported as prepared by one of its status.
import type * as mesos from './index.js';

/** On the TaskInfo of a job's task. Agents ignore it on the tasks of other frameworks. */
export const BARRIER_LABEL = 'tepui.barrier';
const PREPARED_LABEL = 'tepui.prepared';
/** See `Register.protocol` in agent.proto. */
export const PROTOCOL_OF_BARRIERS = 2;

/** What an agent reports of a task that it holds. */
export interface Prepared {
  /** Higher each time that the task is prepared, which happens again after a restart of its agent. */
  readonly sequence: number;
  /** Of a rank of an MPI job: its public key, which stays the same. */
  readonly launcherKey?: string | undefined;
}

export function hasBarrier({ labels }: Pick<mesos.TaskInfo, 'labels'>): boolean {
  return labels?.labels?.some(({ key }) => key === BARRIER_LABEL) === true;
}

export function barrierLabel(isMpi: boolean): mesos.Label {
  return { key: BARRIER_LABEL, value: isMpi ? 'mpi' : 'true' };
}

export function needsLauncher({ labels }: Pick<mesos.TaskInfo, 'labels'>): boolean {
  return labels?.labels?.some(({ key, value }) => key === BARRIER_LABEL && value === 'mpi') === true;
}

export function preparedLabel({ sequence, launcherKey }: Prepared): mesos.Label {
  return {
    key: PREPARED_LABEL,
    value: launcherKey === undefined ? String(sequence) : `${sequence} ${launcherKey}`,
  };
}

export function findPrepared({ labels }: Pick<mesos.TaskStatus, 'labels'>): Prepared | undefined {
  const value = labels?.labels?.find(({ key }) => key === PREPARED_LABEL)?.value;
  if (value === undefined) return undefined;
  const [sequence, launcherKey] = value.split(' ');
  return { sequence: Number(sequence), ...(launcherKey !== undefined && { launcherKey }) };
}
