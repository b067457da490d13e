import type * as mesos from './index.js';

/** The label that names a task's service. */
export const SERVICE_LABEL = 'tepui.service';
/** The orchestrator puts it on a job's tasks, with the job's name. */
export const JOB_LABEL = 'tepui.job';

export function isServiceTask({ labels }: Pick<mesos.TaskInfo, 'labels'>): boolean {
  return labels?.labels?.some(({ key }) => key === SERVICE_LABEL) === true;
}
