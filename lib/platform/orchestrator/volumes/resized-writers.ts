// Tracks the services that restart when a shared volume that they write to is resized. The volume's deployment lasts until they are
// ready again.
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { conditionOf } from '../services/condition.js';
import { ServiceRecords, type AwaitedWriter } from '../services/records.js';
import { borrowersIn } from './core/users.js';

/** Returns the services whose instances write to the volume, and were launched with a size limit other than `limitMb`. */
function outdatedWriters(world: World, volume: string, limitMb: number | undefined): Set<string> {
  return new Set(
    borrowersIn(world)
      .filter((one) => one.from === volume && one.writes && one.limitMb !== limitMb)
      .map(({ owner }) => splitOwner(owner))
      .flatMap(({ kind, name }) => (kind === 'service' ? name : [])),
  );
}

function readyCount(world: World, name: string): number {
  return new ServiceRecords(world, name).instances().filter((one) => conditionOf(world, one).passing).length;
}

/** Returns the writers that have yet to restart, or to have as many ready instances as before. `earlier` is the previous result. */
export function awaitedWriters(
  world: World,
  volume: string,
  limitMb: number | undefined,
  earlier: readonly AwaitedWriter[] | undefined,
): AwaitedWriter[] {
  const outdated = outdatedWriters(world, volume, limitMb);
  const writers =
    earlier ?? [...outdated].map((name) => ({ name, ready: Math.max(1, readyCount(world, name)) }));
  return writers.filter(({ name, ready }) => {
    const records = new ServiceRecords(world, name);
    const desired = records.desired();
    if (desired === null || desired.deleted === true || desired.stopped !== undefined) return false;
    return outdated.has(name) || readyCount(world, name) < Math.min(ready, records.status()?.count ?? 0);
  });
}
