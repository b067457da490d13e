// Finds what a completed task ran. The masters drop its TaskInfo, but may still have the spec that it was made from.
import { ORCHESTRATOR_ID, shellLine } from '../../../base/primitives/index.js';
import type { TaskView } from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { desiredOf } from '../jobs/records.js';
import { ServiceRecords, flatName } from '../services/records.js';
import { shownSpec } from './shown-spec.js';

/** What follows the job's name in the id of its task: the run, the index and a random part. */
const JOB_TASK_SUFFIX = /^\.\d+\.\d+\.[0-9a-f]+$/;

type Task = Pick<TaskView, 'frameworkId' | 'taskId' | 'name' | 'group' | 'launchedMs'>;

/**
 * Returns a task's command, image and version. Empty if the task is another framework's, its
 * spec is gone, or the caller may not read that spec.
 */
export function detailsFromSpec(world: World, access: Access, task: Task): Partial<api.TaskDetails> {
  if (task.frameworkId !== ORCHESTRATOR_ID) return {};
  // Derive the name of the service or job from the task's. A sidecar's task is named `SERVICE.CONTAINER`.
  const isSidecar = task.group !== null && task.group !== task.taskId;
  const name = isSidecar ? task.name.slice(0, task.name.lastIndexOf('.')) : task.name;
  const found = versionAtLaunch(world, name, task);
  if (found === null || !access.allows(`${found.spec.kind}.read`, { role: found.spec.role, name })) return {};
  const containers = containersOf(shownSpec(access, found.spec));
  const container = isSidecar ? containers.find((one) => `${name}.${one.name}` === task.name) : containers[0];
  const { command = '', image = '' } = container ?? {};
  return {
    [found.spec.kind]: name,
    spec_version: found.version,
    command: typeof command === 'string' ? command : shellLine(command),
    image,
  };
}

function versionAtLaunch(
  world: World,
  name: string,
  { taskId, launchedMs }: Task,
): { readonly spec: Spec; readonly version: number } | null {
  if (JOB_TASK_SUFFIX.test(taskId.slice(flatName(name).length))) {
    const job = desiredOf(world, name);
    return job !== null && job.updatedMs <= launchedMs ? job : null;
  }
  const versions = new ServiceRecords(world, name).versions();
  const index = versions.findIndex(({ versionMs }) => versionMs <= launchedMs);
  const [found, next] = [versions[index], versions[index - 1]];
  // Give no answer if the versions right after `found` have expired, since one of those may have been current at the launch.
  return found !== undefined && (next === undefined || next.version === found.version + 1) ? found : null;
}
