// Recognizes the temporary services of `tepui run --like`, which applies an idle copy of a service and then runs a command in it.
import { UNRESTRICTED, mayLaunch, type Access, type Target } from '../../../protocol/auth/index.js';
import type { World } from '../engine/world.js';
import { grantedRights } from '../launch/index.js';
import { ServiceRecords } from '../services/records.js';

/**
 * Returns the service as a target for access checks if the caller made it with `tepui run --like`, or else null. The caller could
 * have written any command into that spec, and so needs no `task.exec` to run one there.
 */
export function findOwnCopy(world: World, access: Access, name: string): Target | null {
  const desired = new ServiceRecords(world, name).desired();
  // Require the first version, since with a second one a task may be of another author's spec.
  if (desired?.manager !== 'run' || desired.version !== 1) return null;
  const { spec, grant } = desired;
  const target = { role: spec.role, name };
  const isAuthor =
    grant === UNRESTRICTED
      ? access.allows('task.launch', { role: spec.role, user: 'root', privileged: true })
      : grant.principal === access.principal.name;
  return isAuthor && access.allows('service.write', target) && mayLaunch(access, grantedRights(desired))
    ? target
    : null;
}
