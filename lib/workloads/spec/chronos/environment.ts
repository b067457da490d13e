import type { JobSpec } from '../index.js';

/** The annotations for Chronos's `owner` and `ownerName`. Every job that came from Chronos's JSON has `OWNER`. */
export const OWNER = 'chronos/owner';
export const OWNER_NAME = 'chronos/owner-name';

/** Returns the variables that Chronos sets for a task, or none if the job did not come from Chronos's JSON. */
export function chronosVariables(
  spec: JobSpec,
  task: { readonly id: string; readonly dueMs: number; readonly failures: number },
): Record<string, string> {
  const owner = spec.annotations[OWNER];
  if (owner === undefined) return {};
  return {
    mesos_task_id: task.id,
    MESOS_TASK_ID: task.id,
    CHRONOS_JOB_NAME: spec.name,
    CHRONOS_JOB_OWNER: owner,
    CHRONOS_JOB_RUN_TIME: String(task.dueMs),
    CHRONOS_JOB_RUN_ATTEMPT: String(task.failures),
    CHRONOS_RESOURCE_CPU: String(spec.cpus),
    CHRONOS_RESOURCE_MEM: String(spec.mem),
    CHRONOS_RESOURCE_DISK: String(spec.disk),
  };
}
