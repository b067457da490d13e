import type { World } from '../engine/world.js';
import { ServiceRecords, isDeploymentOf } from './records.js';

interface Dependent {
  readonly dependsOnStart?: readonly string[] | undefined;
}

/** Whether `name` is in the dependent's `dependsOnStart`, and a process of that service's current version has run. */
export function hasStartedFor(
  world: Pick<World, 'record' | 'parts' | 'task'>,
  { dependsOnStart }: Dependent,
  name: string,
): boolean {
  if (dependsOnStart?.includes(name) !== true) return false;
  const records = new ServiceRecords(world, name);
  const [desired, status] = [records.desired(), records.status()];
  if (desired === null || desired.deleted === true || desired.stopped !== undefined) return false;
  // Do not count a start if the service needs a promotion, or if a rollback has replaced the version that was meant.
  if (desired.spec.update.strategy !== 'rolling' || desired.cause === 'rollback') return false;
  if (!isDeploymentOf(status?.deployment, desired)) return false;
  const failure = status?.lastFailure;
  if (failure?.version === desired.version && typeof failure.exitStatus === 'number') return true;
  return records
    .instances()
    .some((one) => one.hash === desired.hash && world.task(one.taskIds[0]!)?.state === 'TASK_RUNNING');
}
