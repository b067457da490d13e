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
}

export function hasBarrier({ labels }: Pick<mesos.TaskInfo, 'labels'>): boolean {
  return labels?.labels?.some(({ key }) => key === BARRIER_LABEL) === true;
}

export function preparedLabel({ sequence }: Prepared): mesos.Label {
  return { key: PREPARED_LABEL, value: String(sequence) };
}

export function findPrepared({ labels }: Pick<mesos.TaskStatus, 'labels'>): Prepared | undefined {
  const value = labels?.labels?.find(({ key }) => key === PREPARED_LABEL)?.value;
  return value === undefined ? undefined : { sequence: Number(value) };
}
