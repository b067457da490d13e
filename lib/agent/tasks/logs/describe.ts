import type { Target } from '../../../protocol/auth/index.js';
import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import { readTaskLaunch } from '../../../protocol/wire/index.js';
import type { AgentModel } from '../checkpoint/model.js';
import { infoOf } from '../checkpoint/run-tasks.js';
import { keyWithoutRevision } from '../processes/names.js';
import type { ExecutorToRun, TaskRef, TaskToRun } from '../../common/types.js';

export interface SandboxDescription {
  /** The labels under which the output is stored and searched. `targets` is the JSON that access rules are matched against. */
  readonly fields: {
    readonly kind: 'service' | 'job' | 'task';
    readonly name: string;
    readonly targets: string;
    readonly frameworkId: string;
    readonly task: string;
    readonly taskName: string;
  };
  /** Set if the sandbox has the access log of an admin's load balancer. */
  readonly isBalancer?: true;
  /** Set for a restore drill. Its output is not shipped: its sandbox is removed as it ends, and its result has the last lines. */
  readonly isDrill?: true;
}

/** Task names are truncated to this length. A framework may choose any length, and each stored line carries the name. */
const LONGEST_NAME = 256;

/** Describes the sandbox of the task or executor whose process has this `name`. */
export function describeProcess(model: AgentModel, name: TaskRef): SandboxDescription | undefined {
  const run = model.executors.get(name.frameworkId + name.taskId);
  if (run !== undefined) return describeExecutor(run.executor);
  const record = model.tasks.get(keyWithoutRevision(name));
  return record && describeTask(record.task);
}

export function describeTask(task: TaskToRun): SandboxDescription {
  const { frameworkId, taskId } = task;
  const info = frameworkId === ORCHESTRATOR_ID ? infoOf(task) : undefined;
  const { service, job, drill } = readTaskLaunch(frameworkId, info);
  return {
    fields: {
      kind: service ? 'service' : job ? 'job' : 'task',
      name: service || job || '',
      targets: targetsOf(task),
      frameworkId,
      task: taskId,
      taskName: task.name.slice(0, LONGEST_NAME),
    },
    ...(frameworkId === ORCHESTRATOR_ID && task.isBalancer && { isBalancer: true }),
    ...(drill === true && { isDrill: true }),
  };
}

export function describeExecutor(executor: ExecutorToRun): SandboxDescription {
  const { frameworkId, executorId: task } = executor;
  return {
    fields: { kind: 'task', name: '', targets: targetsOf(executor), frameworkId, task, taskName: '' },
  };
}

/**
 * Returns the task's authorization targets as JSON. A field that an earlier release did not record is omitted, so a
 * rule that restricts it denies access.
 */
function targetsOf({ role, frameworkId, launchedBy, authorized }: TaskToRun | ExecutorToRun): string {
  const target: Target = {
    ...(role !== undefined && { role }),
    frameworkId,
    ...launchedBy,
    ...(authorized && { user: authorized.user }),
    ...(authorized?.uidOwner !== undefined && { uidOwner: authorized.uidOwner }),
    ...(authorized?.privileged && { privileged: true }),
    ...(authorized?.imageOnly && { imageOnly: true }),
  };
  return JSON.stringify([target]);
}
