// Checks who may restore a volume's own earlier files. Those give the volume's users nothing new, unless the caller could have
// written them.
import { mayLaunch, type Access } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { grantedRights, type GrantedSpec } from '../launch/index.js';
import { ServiceRecords } from '../services/records.js';
import { mountedHolders } from '../volumes/holders.js';
import { checkReach, reachFinder, type VolumeHolder } from './reach.js';

export interface OwnFiles extends VolumeHolder {
  /** When the files were backed up, or went to the trash. */
  readonly savedMs: number;
}

/**
 * Throws unless the caller could launch the volume's users, or cannot have written the files. The caller cannot have written them
 * if, when they were saved, the volume was mounted by a spec that the caller may not launch.
 */
export function checkMayRestoreOwnFiles(world: World, access: Access, files: readonly OwnFiles[]): void {
  const find = reachFinder(world);
  for (const { name, role, savedMs } of files) {
    const reached = find({ name, role });
    const wasProtected = reached.some(({ owner }) => {
      const then = versionAt(world, owner, savedMs);
      return (
        then?.spec.role === role &&
        mountedHolders(then.spec).includes(name) &&
        !mayLaunch(access, grantedRights(then))
      );
    });
    if (!wasProtected)
      checkReach(access, reached, `these files of ${name} are older than its users' present rights, and`);
  }
}

/** Returns the version that a service had at that time, or its oldest kept one. A job has only its current version. */
function versionAt(world: World, owner: Owner, atMs: number): GrantedSpec | undefined {
  const desired = world.record<Desired<Spec>>(owner)!.value;
  const { spec, createdMs } = desired;
  if (atMs < createdMs) return undefined;
  if (spec.kind === 'job') return desired;
  const versions = new ServiceRecords(world, spec.name).versions();
  return versions.find(({ versionMs }) => versionMs <= atMs) ?? versions.at(-1);
}
