/** Maps `secrets`. Each secret of the file becomes a secret of the cluster, which `apply` sets. No spec holds its value. */
import { posix } from 'node:path';
import { MAX_SECRET_BYTES, MAX_SECRET_NAME_LENGTH } from '../../../../base/primitives/index.js';
import { parseCredentials } from '../../../spec/ingress/index.js';
import type { KeyPath } from '../../../../base/documents/index.js';
import type { ComposeFrame, SecretNeed } from './frame.js';
import { passwordSecretKeys } from './routes.js';

const NAME = /^[\w.-]+(?:\/[\w.-]+)*$/;

/**
 * The label with the times at which a service's secrets were set. A new value thus makes a new version of the service,
 * whose deployment `apply` follows.
 */
const VERSIONS_LABEL = 'compose.secrets';

export function mapSecrets(frame: ComposeFrame): void {
  const needs = new Map<string, SecretNeed | undefined>();
  const passwordKeys = new Set<string>();
  for (const { service, at, kind, draft, overrides } of frame.workloads.values()) {
    for (const key of passwordSecretKeys(frame, overrides)) {
      if (!needs.has(key)) needs.set(key, needOf(frame, key));
      passwordKeys.add(key);
    }
    const used = (service.secrets ?? []).flatMap(({ source, target = source }, i) => {
      if (!needs.has(source)) needs.set(source, needOf(frame, source));
      const need = needs.get(source);
      draft.put('secretFiles', posix.resolve('/run/secrets', target), need?.name, [...at, 'secrets', i]);
      return need ?? [];
    });
    if (kind === 'job') continue;
    const own = used.filter(({ value }) => value !== null).map(({ name }) => name);
    const versions = [...new Set(own)].sort().flatMap((name) => frame.answers.secretVersions?.[name] ?? []);
    if (versions.length > 0) draft.put('labels', VERSIONS_LABEL, versions.join(' '), [...at, 'secrets']);
    // Restart the service when a secret changes that this `apply` may not be setting: an external secret, or one with a
    // `name`, which another project may share.
    if (used.some(({ name, value }) => value === null || !name.startsWith(`${frame.group}/`)))
      draft.put('onChange', 'secrets', 'restart', [...at, 'secrets']);
  }
  for (const key of passwordKeys) checkPasswords(frame, needs.get(key));
  const byName = new Map<string, SecretNeed>();
  for (const need of needs.values()) {
    if (need === undefined) continue;
    const same = byName.get(need.name);
    byName.set(need.name, same ?? need);
    if (same === undefined) frame.needs.secrets.push(need);
    else if ((same.value ?? need.value) !== null)
      frame.error(need.at, `the secret ${String(same.at.at(-1))} has the name ${need.name} too. Rename one`);
  }
}

function checkPasswords(frame: ComposeFrame, need: SecretNeed | undefined): void {
  if (need === undefined || need.value === null) return;
  const { fault } = parseCredentials(need.value.toString());
  if (fault !== undefined) frame.error(need.at, `cannot be used for basicAuth: ${fault}`);
}

function refused(frame: ComposeFrame, at: KeyPath, text: string): undefined {
  frame.error(at, text);
}

/** Returns the cluster name of one of the file's secrets, or undefined if the file has no secret with this key. */
export function clusterSecretName({ project, group }: ComposeFrame, key: string): string | undefined {
  const name = Object.hasOwn(project.secrets, key) ? project.secrets[key]!.name : undefined;
  return name === `${project.name}_${key}` ? `${group}/${key}` : name;
}

/** Returns the name and value that `apply` must store for a secret, or undefined after reporting an error. */
function needOf(frame: ComposeFrame, key: string): SecretNeed | undefined {
  const at = ['secrets', key];
  const secret = frame.project.secrets[key]!;
  const name = clusterSecretName(frame, key)!;
  if (!NAME.test(name) || name.length > MAX_SECRET_NAME_LENGTH)
    return refused(
      frame,
      [...at, 'name'],
      `must have up to ${MAX_SECRET_NAME_LENGTH} letters, digits and ._- with / between parts`,
    );
  const value = secret.external === true ? null : valueOf(frame, key, at);
  return value === undefined ? undefined : { name, at, value };
}

function valueOf(frame: ComposeFrame, key: string, at: KeyPath): Buffer | undefined {
  const { loaded, project } = frame;
  const { file, environment } = project.secrets[key]!;
  const refuse = (field: string, text: string): undefined => refused(frame, [...at, field], text);
  const limited = (field: string, value: Buffer): Buffer | undefined =>
    value.length <= MAX_SECRET_BYTES
      ? value
      : refuse(field, 'is larger than 512 KiB, the limit for a secret');
  if (environment !== undefined) {
    const text = loaded.variableAt(at, environment);
    return text === undefined
      ? refuse('environment', `the variable ${environment} is not set. Set it, or add it to .env`)
      : limited('environment', Buffer.from(text));
  }
  if (file === undefined) return refused(frame, at, 'needs `file`, `environment` or `external: true`');
  return frame.attempt([...at, 'file'], () => {
    if (loaded.files.stat(file)?.kind === 'file')
      return limited('file', loaded.files.read(file, MAX_SECRET_BYTES));
    return refuse(
      'file',
      `there is no file ${loaded.writtenPath([...at, 'file']) ?? file}. Create it, or store the secret with \`tepui secrets set\` and write \`external: true\``,
    );
  });
}
