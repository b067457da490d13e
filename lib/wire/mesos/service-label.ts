import type * as mesos from './index.js';

/** The label that names a task's service. */
export const SERVICE_LABEL = 'tepui.service';
/** The orchestrator puts it on a job's tasks, with the job's name. */
export const JOB_LABEL = 'tepui.job';

/** The service, or `job:NAME`, that the orchestrator's labels name. It writes its own after the spec's. Empty if there is none. */
export function ownerIn(labels: mesos.Labels | undefined): string {
  const own = labels?.labels?.findLast(({ key }) => key === SERVICE_LABEL || key === JOB_LABEL);
  return own === undefined ? '' : `${own.key === JOB_LABEL ? 'job:' : ''}${own.value}`;
}

export function isServiceTask({ labels }: Pick<mesos.TaskInfo, 'labels'>): boolean {
  return labels?.labels?.some(({ key }) => key === SERVICE_LABEL) === true;
}
