import {
  grantAllows,
  takesOwnerUid,
  teamBehind,
  type ApiIdentity,
  type LaunchGrant,
  type LaunchRights,
} from '../../../protocol/auth/index.js';
import { DEFAULT_CAPABILITIES, parseCapability } from '../../../base/primitives/index.js';
import {
  adminOnlyKey,
  containersOf,
  kindOf,
  type ContainerSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import { isHostFileUri, secretName } from '../../../protocol/wire/index.js';
import { sharePasswords } from './shares.js';

/** Returns the launch rights that each container of a spec needs, whatever its author may do. A shared volume has no container. */
export function usedRights(spec: Spec, uidOwner?: string): LaunchRights[] {
  if (kindOf(spec) === 'volume') return [];
  const uses = containersOf(spec).map((one) => containerRights(spec.role, one, uidOwner));
  const api = apiIdentityOf(spec);
  return api === undefined ? uses : uses.map((one) => ({ ...one, api }));
}

/** Returns the principal and policies of the API token that the spec's tasks get, or undefined if they get none. */
export function apiIdentityOf({ api }: Spec): ApiIdentity | undefined {
  return api?.principal === undefined
    ? undefined
    : { principal: api.principal, policies: api.policies ?? [] };
}

/**
 * Whether an author with the limits in `grant` could launch containers with these rights. A grant lists no allowed users or secrets,
 * so those are not checked.
 */
export function grantCovers(grant: LaunchGrant, uses: readonly LaunchRights[]): boolean {
  return uses.every((use) => {
    if (use.uidOwner !== undefined && !grant.root && teamBehind(use.uidOwner) !== grant.uidOwner)
      return false;
    return grant.imageUsers === undefined ? grantAllows(grant, use) : use.imageOnly;
  });
}

export function containerRights(role: string, container: ContainerSpec, uidOwner?: string): LaunchRights {
  const { user = '', image, uris, capabilities, capAdd, mounts, secrets, secretFiles = {} } = container;
  const privileged =
    container.privileged ||
    capabilities !== undefined ||
    adminOnlyKey(container) !== undefined ||
    capAdd.some((one) => !DEFAULT_CAPABILITIES.includes(parseCapability(one) as string)) ||
    mounts.some(({ source }) => source.startsWith('/'));
  return {
    role,
    user,
    ...(uidOwner !== undefined && takesOwnerUid(user, image !== undefined) && { uidOwner }),
    privileged,
    imageOnly: image !== undefined && !privileged && !uris.some(({ uri }) => isHostFileUri(uri)),
    secrets: [secrets, secretFiles, sharePasswords(container)]
      .flatMap((names) => Object.values(names))
      .map((one) => secretName(one)),
  };
}
