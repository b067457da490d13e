// Finds and validates the references to secrets in Mesos messages.
import { MAX_SECRET_NAME_LENGTH } from '../../../base/primitives/index.js';
import { throwInvalid, quoted } from '../containers/faults.js';
import type * as mesos from './index.js';

/** The fields that a command task and an executor have in common. */
type Process = Pick<mesos.TaskInfo, 'command' | 'container'>;

export interface SecretUse {
  /**
   * A reference to a stored secret, or an inline value. An inline value is part of the task's spec, so it is stored
   * unencrypted.
   */
  readonly source: mesos.SecretReference | mesos.SecretValue;
  /**
   * How the process receives the secret. `to` is the name of the environment variable, or the `container_path` of the
   * file.
   */
  readonly as: { readonly kind: 'variable' | 'file'; readonly to: string } | { readonly kind: 'pull-config' };
}

const NAME = /^[A-Za-z0-9_][\w.-]*(?:\/[A-Za-z0-9_][\w.-]*)*$/;

/**
 * Returns the name under which a secret is stored. Removes a leading slash, which DC/OS puts in its names. Throws
 * INVALID_ARGUMENT if the name is invalid.
 */
export function secretName(given: string, field = 'the name of the secret'): string {
  const name = given.replace(/^\//, '');
  if (name.length <= MAX_SECRET_NAME_LENGTH && NAME.test(name)) return name;
  return throwInvalid(
    `${field} is ${quoted(given)}; use up to ${MAX_SECRET_NAME_LENGTH} letters, digits and ._- with / between parts, such as team-a/db`,
  );
}

export function isSecretVolume({ source }: mesos.Volume): boolean {
  return source?.type === 'SECRET';
}

/**
 * Returns the secrets that a process uses in environment variables, volumes and its image pull config. Throws
 * INVALID_ARGUMENT with a message that names the invalid field, prefixed with `path`.
 */
export function secretUsesOf({ command, container }: Process, path = ''): SecretUse[] {
  const uses: SecretUse[] = [];
  for (const [i, { name, type, value, secret }] of (command?.environment?.variables ?? []).entries()) {
    if (type !== 'SECRET' && secret === undefined) continue;
    const field = `${path}command.environment.variables[${i}] (${name})`;
    if (type !== 'SECRET' || value !== undefined)
      throwInvalid(`${field} needs type SECRET, a secret, and no value`);
    uses.push({ source: sourceOf(secret, `${field}.secret`), as: { kind: 'variable', to: name } });
  }
  for (const [i, volume] of (container?.volumes ?? []).entries()) {
    if (!isSecretVolume(volume)) continue;
    const source = sourceOf(volume.source?.secret, `${path}container.volumes[${i}].source.secret`);
    uses.push({ source, as: { kind: 'file', to: volume.container_path } });
  }
  const config = container?.mesos?.image?.docker?.config;
  if (config !== undefined && config.value === undefined) {
    const source = sourceOf(config, `${path}container.mesos.image.docker.config`);
    uses.push({ source, as: { kind: 'pull-config' } });
  }
  return uses;
}

/**
 * Returns the names of the stored secrets that a task and its executor use, for which the launch needs `secret.use`.
 * Throws as `secretUsesOf` does.
 */
export function secretNamesOf(task: Process & { readonly executor?: Process | undefined }): string[] {
  const uses = [...secretUsesOf(task), ...secretUsesOf(task.executor ?? {}, 'executor.')];
  return [...new Set(uses.flatMap(({ source }) => ('name' in source ? source.name : [])))];
}

function sourceOf(secret: mesos.Secret | undefined, field: string): SecretUse['source'] {
  const { reference, value } = secret ?? {};
  if (value !== undefined && reference === undefined) return { data: value.data };
  if (value !== undefined || reference === undefined)
    throwInvalid(`${field} needs either reference or value, and not both`);
  return { name: secretName(reference.name, `${field}.reference.name`), key: reference.key ?? '' };
}
