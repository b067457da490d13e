import { checkLaunch, type Access } from '../../auth/index.js';
import { TepuiError } from '../../base/index.js';
import { secretName } from '../../wire/index.js';
import type { World } from '../engine/world.js';
import { ServiceRecords, type DesiredService } from '../services/records.js';
import { containersOf, type Spec } from '../../spec/index.js';

export function checkWrite(access: Access, { kind, role, name }: Spec): void {
  access.check(`${kind}.write`, { role, name });
}

export function mayWrite(access: Access, { kind, role, name }: Spec): boolean {
  return access.allows(`${kind}.write`, { role, name });
}

/** Whoever writes a spec runs its code. */
export function checkRun(access: Access, spec: Spec): void {
  checkWrite(access, spec);
  if (spec.preempt) access.check('task.preempt');
  for (const { user = '', privileged, capabilities, mounts, secrets, secretFiles = {} } of containersOf(
    spec,
  )) {
    checkLaunch(access, {
      role: spec.role,
      user,
      privileged:
        privileged || capabilities !== undefined || mounts.some(({ source }) => source.startsWith('/')),
      secrets: [...Object.values(secrets), ...Object.values(secretFiles)].map((name) => secretName(name)),
    });
  }
}

/** Throws UNKNOWN_SERVICE, or PERMISSION_DENIED. One that is being deleted can only be read. */
export function findService(
  world: World,
  access: Access,
  action: 'service.read' | 'service.write',
  name: string,
): { readonly records: ServiceRecords; readonly desired: DesiredService } {
  const records = new ServiceRecords(world, name.replace(/^\//, ''));
  const desired = name.includes('#') ? null : records.desired();
  if (desired === null) throw unknownService(name);
  access.check(action, { role: desired.spec.role, name: records.name });
  if (action === 'service.write' && desired.deleted === true)
    throw new TepuiError(
      'UNKNOWN_SERVICE',
      `service ${records.name} is being deleted; apply it again to keep it`,
    );
  return { records, desired };
}

export function unknownService(name: string): TepuiError {
  return new TepuiError('UNKNOWN_SERVICE', `there is no service ${JSON.stringify(name.slice(0, 200))}`);
}
