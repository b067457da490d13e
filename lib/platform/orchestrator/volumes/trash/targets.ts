// Finds and checks the volume that an entry of the trash is restored into.
import type { Access } from '../../../../protocol/auth/index.js';
import { TepuiError } from '../../../../base/primitives/index.js';
import { quantityOf } from '../../../../base/resources/index.js';
import { checkMayRestoreOwnFiles } from '../../rights/own-files.js';
import { checkMayReplaceFiles } from '../../rights/reach.js';
import type { VolumeParts } from '../agent-calls.js';
import {
  holdersOf,
  importTarget,
  limitMbOf,
  tenantsIn,
  volumeAt,
  volumesOn,
  type KnownVolume,
} from '../inventory.js';
import { checkNotMoving } from '../move-handlers.js';
import { homeOf, volumeNameOf, type TrashedFiles } from './entries.js';

/**
 * Returns the volume of the entry's role that is named `into`. Without `into`, returns the
 * volume with the entry's name, or undefined if there is none.
 */
export function findTarget(parts: VolumeParts, entry: TrashedFiles, into: string): KnownVolume | undefined {
  const tenants = tenantsIn(parts.view.world());
  const present = parts.replica.stateMachine.agents
    .list()
    .filter(({ status }) => status.kind !== 'removed')
    .flatMap(volumesOn)
    .filter(({ role }) => entry.resource === undefined || role === entry.role)
    .filter(({ reservation }) => reservation === undefined || Boolean(tenants.get(reservation)?.slot));
  if (into === '') {
    if (entry.resource === undefined)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `the owner of ${entry.name} is not recorded; name the volume that gets its files with \`tepui volumes restore --into\``,
      );
    return present.find((one) => isSuccessor(one, entry));
  }
  const [found, ...others] = present.filter(({ resource }) => {
    const home = homeOf(resource);
    return (
      volumeNameOf(resource) === into || (home !== undefined && `${home.service}:${home.ordinal}` === into)
    );
  });
  const quoted = JSON.stringify(into.slice(0, 255));
  if (found === undefined)
    throw new TepuiError('UNKNOWN_VOLUME', `the role of ${entry.name} has no volume ${quoted}`);
  if (others.length > 0)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${others.length + 1} volumes have the name ${quoted}; add the path of an instance's volume, or choose another volume`,
    );
  return found;
}

/**
 * Whether the volume has taken the entry's place. A framework's volume must be on the same
 * agent, since one id may mean different data on another.
 */
export function isSuccessor({ resource, reservation, agent }: KnownVolume, entry: TrashedFiles): boolean {
  if (volumeNameOf(resource) !== entry.name) return false;
  if (entry.home !== undefined) return reservation !== undefined;
  return reservation === undefined && agent.agentId === entry.agent.agentId;
}

/** Throws unless the caller may put the entry's files into the volume now. */
export function checkTarget(
  parts: VolumeParts,
  access: Access,
  entry: TrashedFiles,
  target: KnownVolume,
): void {
  const world = parts.view.world();
  access.check('volume.import', importTarget(parts, access, target));
  const holders = holdersOf(world, target);
  if (isSuccessor(target, entry))
    checkMayRestoreOwnFiles(
      world,
      access,
      holders.map((one) => ({ ...one, savedMs: entry.trashedMs })),
    );
  else checkMayReplaceFiles(world, access, holders);
  checkNotMoving(world, target);
  const formerMb = entry.resource ? quantityOf([entry.resource], 'disk') / 1000 : Infinity;
  const neededMb = Math.min(formerMb, Math.ceil((entry.bytes ?? 0) / 2 ** 20));
  if (neededMb > targetLimitMb(parts, target))
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the files need ${neededMb} MB, but ${volumeNameOf(target.resource)} has ${target.sizeMb} MB; raise its size first`,
    );
}

export function targetLimitMb({ view }: VolumeParts, target: KnownVolume): number {
  const world = view.world();
  return limitMbOf(volumeAt(world, tenantsIn(world).get(target.reservation), target), target);
}
