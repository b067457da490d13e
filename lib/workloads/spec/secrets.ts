import { ACME_ACCOUNT_SECRET, acmeSecret } from './ingress/index.js';
import type { KeyPath } from '../../base/documents/index.js';
import type { Spec } from './parse.js';
import { acmeHostNames } from './ports.js';

export interface SecretReference {
  /** The secret's name, without a leading slash. */
  readonly secret: string;
  readonly path: KeyPath;
}

/** Returns every place where a spec names a secret. */
export function secretReferences(spec: Spec): SecretReference[] {
  return [...taskSecrets(spec), ...balancerSecrets(spec)];
}

/** Returns the spec's secrets that the load balancer gets: certificates, and the passwords of `basicAuth`. */
export function balancerSecrets({ ports }: Spec): SecretReference[] {
  return ports.flatMap(({ lb }, i) => {
    const named = (name: string | undefined, ...at: KeyPath): SecretReference[] =>
      name === undefined ? [] : [{ secret: name.replace(/^\//, ''), path: ['ports', i, 'lb', ...at] }];
    return [
      ...named(lb?.certificate, 'certificate'),
      ...named(lb?.basicAuth, 'basicAuth'),
      ...(lb?.routes ?? []).flatMap(({ basicAuth }, k) => named(basicAuth, 'routes', k, 'basicAuth')),
    ];
  });
}

/** Returns the names of the cluster's own secrets that the spec's routes with `lb.acme` need. */
export function acmeSecrets({ ports }: Spec): string[] {
  const hosts = acmeHostNames(ports);
  return hosts.length === 0 ? [] : [ACME_ACCOUNT_SECRET, ...hosts.map(acmeSecret)];
}

function taskSecrets(spec: Spec): SecretReference[] {
  return [spec, ...(spec.kind === 'service' ? spec.sidecars : [])].flatMap((one, i) => [
    ...one.networkShares.flatMap(({ passwordSecret }, share) =>
      passwordSecret === undefined
        ? []
        : {
            secret: passwordSecret.replace(/^\//, ''),
            path: [...(i === 0 ? [] : ['sidecars', i - 1]), 'networkShares', share, 'passwordSecret'],
          },
    ),
    ...(['secrets', 'secretFiles'] as const).flatMap((section) =>
      Object.entries(one[section] ?? {}).map(([key, name]) => ({
        secret: name.replace(/^\//, ''),
        path: [...(i === 0 ? [] : ['sidecars', i - 1]), section, key],
      })),
    ),
  ]);
}

export function usesSecret(spec: Spec, name: string): boolean {
  return secretReferences(spec).some(({ secret }) => secret === name);
}

export function takesPasswordsFrom(spec: Spec, name: string): boolean {
  return balancerSecrets(spec).some(({ secret, path }) => secret === name && path.at(-1) === 'basicAuth');
}

const USERS_NAMED = 20;

/** Returns the error text for deleting a secret that specs use. `hidden` counts the specs that the caller may not see. */
export function describeSecretUsers(name: string, users: readonly Spec[], hidden: number): string {
  const parts = users.slice(0, USERS_NAMED).map((spec) => `${spec.kind} ${spec.name}`);
  if (users.length > USERS_NAMED) parts.push(`${users.length - USERS_NAMED} more`);
  if (hidden > 0)
    parts.push(`${hidden} ${hidden === 1 ? 'service or job' : 'services or jobs'} that you may not see`);
  const isForTasks =
    users.length === 0 || users.some((spec) => taskSecrets(spec).some(({ secret }) => secret === name));
  const hasPasswords = users.some((spec) => takesPasswordsFrom(spec, name));
  const harm = isForTasks
    ? 'no task of theirs can start'
    : hasPasswords
      ? 'their routes with lb.basicAuth answer 503'
      : 'a new load balancer cannot serve them over HTTPS';
  return `secret ${name} is used by ${parts.join(', ')}; without it ${harm}`;
}
