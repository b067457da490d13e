import {
  SELF,
  UNRESTRICTED,
  checkIfVisible,
  checkLaunch,
  combinedGrant,
  intersectGrants,
  mayLaunch,
  userFault,
  type Access,
  type LaunchGrant,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { secretName } from '../../../protocol/wire/index.js';
import type { Desired, SpecGrant } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { containerRights } from '../launch/index.js';
import { checkApiRights } from '../rights/api-access.js';
import { ServiceRecords, type DesiredService } from '../services/records.js';
import {
  adminOnlyKey,
  balancerSecrets,
  containersOf,
  kindOf,
  type ContainerSpec,
  type Spec,
} from '../../../workloads/spec/index.js';

export function checkWrite(access: Access, { kind, role, name }: Spec): void {
  access.check(`${kind}.write`, { role, name });
}

export function mayWrite(access: Access, { kind, role, name }: Spec): boolean {
  return access.allows(`${kind}.write`, { role, name });
}

/** Throws unless the caller may write the spec and launch its containers. Returns the grant: the limits that its tasks get. */
export function checkRun(access: Access, spec: Spec): SpecGrant {
  checkWrite(access, spec);
  const key = adminOnlyKey(spec);
  if (key !== undefined && !access.allows('task.launch', { role: spec.role, user: 'root', privileged: true }))
    throw new TepuiError(
      'PERMISSION_DENIED',
      `${spec.kind} ${spec.name}: ${key}: need an admin, who may launch privileged containers as root. Ask one to apply this spec`,
    );
  checkApiRights(access, spec, true);
  if (spec.preempt) access.check('task.preempt');
  for (const { secret } of balancerSecrets(spec)) access.check('secret.use', { secret: secretName(secret) });
  const grants = containersOf(spec).map((container) => checkContainer(access, spec, container));
  const grant = combinedGrant(grants);
  const isFull =
    grant.root && grant.privileged && grant.imageUsers === undefined && grant.uidOwner === undefined;
  return isFull ? UNRESTRICTED : { ...grant, principal: access.principal.name };
}

function checkContainer(access: Access, spec: Spec, container: ContainerSpec): LaunchGrant {
  const { kind, name, role } = spec;
  const rights = containerRights(role, container, SELF);
  const { user } = rights;
  const fault = userFault(user);
  if (fault !== null) throw new TepuiError('INVALID_ARGUMENT', `${kind} ${name}: user: ${fault}`);
  if (kindOf(spec) === 'volume') return checkVolume(access, role, rights.secrets);
  const hostPath = container.mounts.find(({ source }) => source.startsWith('/'))?.source;
  try {
    return checkLaunch(access, rights);
  } catch (cause) {
    const isDenied = cause instanceof TepuiError && cause.code === 'PERMISSION_DENIED';
    if (!isDenied || hostPath === undefined || mayLaunch(access, [{ ...rights, secrets: [] }])) throw cause;
    const remedy = /^\/etc\/(?:localtime|timezone)$/.test(hostPath) ? 'set the variable TZ' : 'use a volume';
    throw new TepuiError(
      cause.code,
      `${cause.message}. The ${kind} ${name} mounts the host's ${hostPath}, which counts as privileged; ${remedy} instead`,
      { cause, fields: cause.fields },
    );
  }
}

/**
 * Returns a shared volume's grant, which only records whether its author may launch as root or privileged. A volume starts no
 * process, so it needs no right to launch.
 */
function checkVolume(access: Access, role: string, secrets: readonly string[]): LaunchGrant {
  // Check the right to use secrets, since a volume is stored as a service's spec, which may name some.
  for (const secret of secrets) access.check('secret.use', { secret });
  const allows = (privileged: boolean): boolean =>
    access.allows('task.launch', { role, user: 'root', privileged });
  return { root: allows(false), privileged: allows(true) };
}

/**
 * Returns the launch limits after an apply that only scales or changes nothing. The caller's own limits replace the stored ones,
 * unless those are another restricted principal's.
 */
export function renewedGrant(access: Access, before: SpecGrant, own: SpecGrant): SpecGrant {
  return before === UNRESTRICTED || before.principal === access.principal.name ? own : before;
}

/** Returns the launch limits for a version that an undo brings back: both its author's and the caller's, with the author's uid. */
export function undoneGrant(before: SpecGrant, own: SpecGrant): SpecGrant {
  const grant = narrowedGrant(before, own);
  if (grant === UNRESTRICTED || before === UNRESTRICTED || before.uidOwner === undefined) return grant;
  return { ...grant, uidOwner: before.uidOwner };
}

/** Returns the launch limits that allow only what both the author of a spec and the caller may launch. */
export function narrowedGrant(before: SpecGrant, own: SpecGrant): SpecGrant {
  if (before === UNRESTRICTED) return own;
  if (own === UNRESTRICTED) return before;
  const barred = [...new Set([...(before.noRollbackTo ?? []), ...(own.noRollbackTo ?? [])])];
  return { ...before, ...intersectGrants(before, own), ...(barred.length > 0 && { noRollbackTo: barred }) };
}

/**
 * Returns the grant for `ApplyRequest.restricted_like`: the limits of that service's author. The grant names the caller as the
 * author, unless the caller may impersonate, since a principal trusts what it is said to have written.
 */
export function inheritedGrant(world: World, access: Access, service: string): SpecGrant {
  const { grant, manager } = findService(world, access, 'service.write', service).desired;
  if (grant === UNRESTRICTED)
    throw new TepuiError(
      'BAD_VERSION',
      `service ${service} has no restricted author; read it again, and repeat the change`,
    );
  // Combine the grants of all the author's specs under this manager, since each grant lists only the image users of its own spec.
  const ofAuthor = world.owners().flatMap((owner) => {
    const other = world.record<Desired<Spec>>(owner)?.value;
    return other?.manager === manager &&
      other.grant !== UNRESTRICTED &&
      other.grant.principal === grant.principal
      ? other.grant
      : [];
  });
  const principal = access.allows('principal.impersonate') ? grant.principal : access.principal.name;
  return { ...combinedGrant(ofAuthor), principal };
}

/**
 * Returns a service after checking access, or throws UNKNOWN_SERVICE or PERMISSION_DENIED. A
 * service that is being deleted can only be read.
 */
export function findService(
  world: World,
  access: Access,
  action: 'service.read' | 'service.write',
  name: string,
): { readonly records: ServiceRecords; readonly desired: DesiredService } {
  const records = new ServiceRecords(world, name.replace(/^\//, ''));
  const desired = name.includes('#') ? null : records.desired();
  if (desired === null || !checkIfVisible(access, action, { role: desired.spec.role, name: records.name }))
    throw unknownService(name);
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
