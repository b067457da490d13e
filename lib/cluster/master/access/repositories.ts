// Each repository of the cluster's own registries belongs to one role. Agents pull with one password and share their
// caches among roles, so the masters check an image when a task or spec names it.
import { mayLaunch, type Access, type LaunchRights } from '../../../protocol/auth/index.js';
import { TepuiError, imageReferenceOf, utf8Decode, utf8Encode } from '../../../base/primitives/index.js';
import type { RecordWrite, StateMachine } from '../../../consensus/state/index.js';
import { isOwnRegistry } from '../secrets/registries.js';

/** Maps a repository's name to its role. The key has no address, since a registry can move. */
const NAMESPACE = 'repository-roles';

/** Returns the image's repository, or undefined if the image is not in one of the cluster's own registries. */
export function ownRepositoryOf(stateMachine: StateMachine, image: string): string | undefined {
  const { registry, path } = imageReferenceOf(image) ?? {};
  return registry !== undefined && isOwnRegistry(stateMachine, registry) ? path : undefined;
}

/** Undefined if nobody has claimed the repository. */
export function recordedRole({ store }: StateMachine, repository: string): string | undefined {
  const record = store.get(NAMESPACE, repository);
  return record === null ? undefined : utf8Decode(record.value);
}

export function repositoryRoleWrite({ store }: StateMachine, repository: string, role: string): RecordWrite {
  const expectedVersion = store.get(NAMESPACE, repository)?.version ?? 0;
  return { namespace: NAMESPACE, key: repository, expectedVersion, value: utf8Encode(role) };
}

/** Returns whether the caller could make the launch in the repository's roles. Without any, it needs every role. */
export function mayRunFrom(access: Access, roles: readonly string[], rights: LaunchRights): boolean {
  return mayLaunch(access, [{ ...rights, role: roles, secrets: [] }]);
}

/** The error does not say whether the repository exists, or whose it is. */
export function imageRefusal(access: Access, image: string): TepuiError {
  return new TepuiError(
    'PERMISSION_DENIED',
    `the image ${image} belongs to no role in which ${access.principal.name} may launch it; build it with \`tepui apply --build\`, or ask an admin for \`tepui registries assign\``,
  );
}
