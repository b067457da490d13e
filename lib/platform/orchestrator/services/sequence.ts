// The order among services that one call stops, deletes or starts: dependents stop first, and start last.
import { splitOwner, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { desiredOf } from '../jobs/records.js';
import { conditionOf } from './condition.js';
import type { Pass } from './pass.js';
import { ServiceRecords, isDeploymentOf, type DesiredService } from './records.js';
import { hasStartedFor } from './started.js';

const NAMES_SHOWN = 3;

/** Returns a note on the services that must stop or start before this one, or null once its turn has come. */
export function describeAwaitedTurn(pass: Pass, desired: DesiredService): string | null {
  const { after = [], deleted, stopped } = desired;
  if (deleted !== true && isDeploymentOf(pass.records.status()?.deployment, desired)) return null;
  const goesDown = deleted === true || stopped !== undefined;
  const pending = after.filter((owner) =>
    goesDown
      ? isStopping(pass.world, owner)
      : isStarting(pass.world, owner) && !hasStartedFor(pass.world, desired.spec, splitOwner(owner).name),
  );
  if (pending.length === 0) return null;
  pass.watches.push(...pending);
  const names = pending.slice(0, NAMES_SHOWN).map((owner) => splitOwner(owner).name);
  const more = pending.length > NAMES_SHOWN ? ` and ${pending.length - NAMES_SHOWN} more` : '';
  return `waiting for ${names.join(', ')}${more} to ${goesDown ? 'stop' : 'start'} first`;
}

/** Whether the service or job has yet to finish stopping. Instances on unreachable agents do not count. */
function isStopping(world: World, owner: Owner): boolean {
  const { kind, name } = splitOwner(owner);
  if (kind === 'job') return desiredOf(world, name)?.deleted === true;
  const records = new ServiceRecords(world, name);
  const desired = records.desired();
  if (desired?.deleted === true) return true;
  if (desired?.stopped === undefined) return false;
  return (
    !isDeploymentOf(records.status()?.deployment, desired) ||
    records.instances().some((one) => conditionOf(world, one).phase !== 'unreachable')
  );
}

/** Whether the service is still being deployed. The deployment's deadline bounds that wait. */
function isStarting(world: World, owner: Owner): boolean {
  const records = new ServiceRecords(world, splitOwner(owner).name);
  const desired = records.desired();
  if (desired === null || desired.deleted === true || desired.stopped !== undefined) return false;
  const deployment = records.status()?.deployment;
  return (
    !isDeploymentOf(deployment, desired) || deployment?.state === 'running' || deployment?.state === 'blocked'
  );
}
