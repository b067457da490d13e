import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { parseCredentials } from '../../../workloads/spec/ingress/index.js';
import {
  balancerSecrets,
  describeSecretUsers,
  takesPasswordsFrom,
  usesSecret,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { Desired, Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';
import type { ApiParts } from './parts.js';

/** Throws SECRET_IN_USE if a service or job would need the secret to start a task. */
export function checkSecretIsUnused(world: World, access: Access, secret: string): void {
  const users = world
    .owners()
    .sort()
    .flatMap((owner) => {
      const desired = world.record<Desired<Spec>>(owner)?.value;
      if (desired === undefined || desired.deleted === true) return [];
      const { spec } = desired;
      return [spec, ...stableSpec(world, spec)].some((one) => usesSecret(one, secret)) ? [spec] : [];
    });
  if (users.length === 0) return;
  const visible = users.filter(({ kind, role, name }) => access.allows(`${kind}.read`, { role, name }));
  throw new TepuiError('SECRET_IN_USE', describeSecretUsers(secret, visible, users.length - visible.length));
}

/** Throws INVALID_ARGUMENT if a route takes its passwords from the secret, and the new value is not a valid list. */
export function checkRoutePasswords(world: World, access: Access, secret: string, value: Uint8Array): void {
  for (const owner of world.owners()) {
    const desired = world.record<Desired<Spec>>(owner)?.value;
    if (desired === undefined || desired.deleted === true || !takesPasswordsFrom(desired.spec, secret))
      continue;
    const { fault } = parseCredentials(Buffer.from(value).toString());
    if (fault === undefined) return;
    const { kind, role, name } = desired.spec;
    const user = access.allows(`${kind}.read`, { role, name }) ? `${kind} ${name}` : `a ${kind}`;
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `secret ${secret} is unchanged, since ${user} names it in lb.basicAuth and ${fault}`,
    );
  }
}

/** Rejects with INVALID_ARGUMENT if a route newly takes its passwords from a secret that exists but is no valid list. */
export async function checkNewPasswordLists(
  { secrets }: ApiParts,
  world: World,
  writes: readonly Write[],
): Promise<void> {
  const added = new Map<string, string>();
  for (const { key, value } of writes) {
    const desired: Partial<Desired<Spec>> | null = key.includes('#') ? null : value;
    if (desired?.spec?.ports === undefined || desired.deleted === true) continue;
    const { spec } = desired;
    for (const { secret, path } of balancerSecrets(spec)) {
      const before = world.record<Desired<Spec>>(key)?.value.spec;
      if (path.at(-1) === 'basicAuth' && (before === undefined || !takesPasswordsFrom(before, secret)))
        added.set(secret, `${spec.kind} ${spec.name}: ${path.join('.')}`);
    }
  }
  for (const [secret, place] of added) {
    const value = await secrets?.valueOf(secret).catch(() => undefined);
    const fault = value && parseCredentials(value.toString()).fault;
    if (fault !== undefined)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `${place}: the secret ${secret} cannot be used, since ${fault}. Store it again with \`tepui secrets set ${secret}\``,
      );
  }
}

/** Returns the spec of the service's last deployed version, to which a deployment that is under way may return. */
function stableSpec(world: World, { kind, name }: Spec): Spec[] {
  if (kind === 'job') return [];
  const records = new ServiceRecords(world, name);
  const stable = records.version(records.status()?.stable?.version ?? 0);
  return stable === null ? [] : [stable.spec];
}
