// Switches the maintenance page of a service's routes, and checks who may read their access log.
import type { Access, Target } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { hasServicePorts } from '../../../workloads/spec/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { grantedRights } from '../launch/index.js';
import { launchedRights, plannedRights, serviceTaskTarget } from '../rights/task-targets.js';
import type { ServiceRecords } from '../services/records.js';
import { commitWrites } from './commit.js';
import type { ApiParts } from './parts.js';
import { findService } from './rights.js';

/**
 * Turns a service's maintenance page on or off. The flag is not in the spec, so it starts no deployment, and no apply or rollback
 * changes it.
 */
export async function setMaintenance(
  parts: ApiParts,
  caller: Caller,
  { service, on }: api.SetRouteMaintenanceRequest,
): Promise<api.SetRouteMaintenanceReply> {
  let changed = false;
  const index = await commitWrites(parts, caller, ({ world, access }) => {
    const { records, desired } = findService(world, access, 'service.write', service);
    changed = on !== (desired.maintenance === true);
    if (!changed) return [];
    if (on && !hasServicePorts(desired.spec) && !desired.spec.ports.some(({ lb }) => lb?.mode === 'http'))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `service ${records.name} has no HTTP route that could show a page; give a port \`lb.hosts\`, or stop the service`,
      );
    return [{ key: records.key, value: { ...desired, maintenance: on || undefined } }];
  });
  return { changed, index };
}

/** Throws unless the caller may read the output of the service's present and future tasks, as reading the access log requires. */
export function checkAccessLogRights(
  stateMachine: StateMachine,
  access: Access,
  records: ServiceRecords,
): void {
  for (const target of accessLogTargets(stateMachine, records))
    access.check('sandbox.read', { ...target, id: records.name });
}

/** Returns the targets of access checks for the service's tasks: the present ones, and those that it would start now. */
export function accessLogTargets(stateMachine: StateMachine, records: ServiceRecords): Target[] {
  const desired = records.desired()!;
  const targets = [
    ...grantedRights(desired).map((use) => plannedRights(use, desired.grant)),
    ...records
      .instances()
      .flatMap(({ taskIds }) => taskIds.flatMap((id) => launchedRights(stateMachine, id) ?? [])),
  ].map(serviceTaskTarget);
  return [...new Map(targets.map((one) => [JSON.stringify(one), one])).values()];
}
