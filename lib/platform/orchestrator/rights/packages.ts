// Decides which services, jobs and volumes belong to a package, so that access policies can treat them differently.
import type { Access, Action, Target } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired, Write } from '../engine/core.js';
import { ownerOf, splitOwner, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';

export function isPackageManager(manager: string): boolean {
  return manager.startsWith('package:');
}

/** Returns the name of the installation that the manager stands for, if it is a package's. */
export function installationOf(manager: string): string | undefined {
  return isPackageManager(manager) ? manager.slice('package:'.length) : undefined;
}

export function isOfPackage(world: World, owner: Owner): boolean {
  const desired = world.record<Desired<Spec>>(owner)?.value;
  if (desired !== undefined) return isPackageManager(desired.manager);
  const { kind, name } = splitOwner(owner);
  return kind === 'service' && Boolean(world.record(new ServiceRecords(world, name).packageKey));
}

/**
 * Returns the write that sets or clears the mark on a deleted service's name. The mark says that the name was a package's, and
 * protects the package's volumes until another spec has had the name.
 */
export function packageMarkWrites(world: World, records: ServiceRecords): Write[] {
  const key = records.packageKey;
  if (!isOfPackage(world, records.key)) return world.record(key) ? [{ key, value: null }] : [];
  const hadVolumes =
    records.slots().length > 0 || records.versions().some(({ spec }) => spec.volumes.length > 0);
  return hadVolumes ? [{ key, value: {} }] : [];
}

/** Returns the same caller's access, with `Target.ofPackage` added to each question about writing a package's service or job. */
export function withPackageTargets(world: World, access: Access): Access {
  const complete = (action: Action, target: Target | undefined): Target | undefined => {
    if (target?.name === undefined || (action !== 'service.write' && action !== 'job.write')) return target;
    const owner = ownerOf(action === 'job.write' ? 'job' : 'service', target.name);
    return isOfPackage(world, owner) ? { ...target, ofPackage: true } : target;
  };
  return {
    principal: access.principal,
    isUnchecked: access.isUnchecked,
    checkApi: (api, isNew) => access.checkApi(api, isNew),
    allows: (action, target) => access.allows(action, complete(action, target)),
    check: (action, target) => access.check(action, complete(action, target)),
    allowsAll: (action) => access.allowsAll(action),
    launchRules: () => access.launchRules(),
    uidOwnerIn: (role) => access.uidOwnerIn(role),
    limitedTeam: () => access.limitedTeam(),
    onEnd: (ended) => access.onEnd(ended),
  };
}
