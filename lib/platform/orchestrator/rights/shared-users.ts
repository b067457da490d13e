// Finds the services and jobs that run under a Unix user that they share with other teams, such as `nobody`.
import { NOBODY, UNRESTRICTED, takesOwnerUid, type Access } from '../../../protocol/auth/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { containersOf, kindOf, type Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { uidOwnerOf, usesOwnerUid } from '../launch/index.js';
import { ServiceRecords } from '../services/records.js';
import { installationOf } from './packages.js';
import { launchedRights } from './task-targets.js';

export interface SharedUser {
  readonly kind: Spec['kind'];
  readonly name: string;
  /** The Unix user, or an empty string for the agent's user. */
  readonly user: string;
  /**
   * Why the user is shared. `package` or `team`: an earlier release stored the spec, for the package installation or the principal
   * in `author`. `admin`: an earlier release stored an admin's spec that names `nobody`. `restart`: the spec has a uid of its own now, but a task from before that
   * still runs.
   */
  readonly cause: 'package' | 'team' | 'admin' | 'restart';
  readonly author: string;
}

/** Finds the services and jobs under a shared Unix user that the caller may read. `isEnforced` says whether policies are on. */
export async function findSharedUsers(
  world: World,
  stateMachine: StateMachine,
  access: Access,
  isEnforced: boolean,
): Promise<SharedUser[]> {
  const each = await mapInSlices(world.owners().sort(), (owner): SharedUser[] => {
    const desired = world.record<Desired<Spec>>(owner)?.value;
    if (desired === undefined || desired.deleted === true || 'drill' in desired) return [];
    const { kind, role, name } = desired.spec;
    if (kindOf(desired.spec) === 'volume' || !access.allows(`${kind}.read`, { role, name })) return [];
    const found = ofSpec(desired, isEnforced) ?? ofTasks(world, stateMachine, desired);
    return found === undefined ? [] : [{ kind, name, ...found }];
  });
  return each.flat();
}

type Cause = Omit<SharedUser, 'kind' | 'name'>;

function ofSpec(desired: Desired<Spec>, isEnforced: boolean): Cause | undefined {
  const { spec, grant, manager } = desired;
  const users = containersOf(spec).flatMap(({ user = '', image }) => (image === undefined ? user : []));
  const shared = usesOwnerUid(desired) ? undefined : users.find((user) => takesOwnerUid(user, false));
  const installation = installationOf(manager);
  if (shared !== undefined && installation !== undefined)
    return { user: shared, cause: 'package', author: installation };
  if (grant !== UNRESTRICTED && !grant.root && grant.uidOwner === undefined && users.length > 0)
    return { user: shared ?? users[0]!, cause: 'team', author: grant.principal };
  const isNobody = isEnforced && shared !== undefined && users.includes(NOBODY);
  return isNobody ? { user: NOBODY, cause: 'admin', author: '' } : undefined;
}

function ofTasks(world: World, stateMachine: StateMachine, desired: Desired<Spec>): Cause | undefined {
  if (desired.spec.kind === 'job' || !usesOwnerUid(desired)) return undefined;
  const old = new ServiceRecords(world, desired.spec.name)
    .instances()
    .flatMap(({ taskIds }) => taskIds.flatMap((id) => launchedRights(stateMachine, id) ?? []))
    .filter(({ user }) => uidOwnerOf(desired) !== undefined || user === NOBODY)
    .find(({ user, uid, inImage }) => uid === undefined && takesOwnerUid(user, inImage === true));
  return old && { user: old.user, cause: 'restart', author: '' };
}
