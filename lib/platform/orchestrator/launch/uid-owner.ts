// Decides under whose uid the tasks of a service or job run.
import {
  NOBODY,
  installationOwner,
  toLaunchGrant,
  type AuthorGrant,
  type LaunchRights,
} from '../../../protocol/auth/index.js';
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import { usedRights } from './used-rights.js';

/** A spec with what its author was allowed to launch, and the package installation that it belongs to, if any. */
export interface GrantedSpec {
  readonly spec: Spec;
  readonly grant: AuthorGrant;
  readonly installation?: string | undefined;
  readonly adminsUser?: true | undefined;
}

/**
 * Returns the team, principal or package installation that has its own uid for the spec's tasks, or undefined if there is none.
 * That uid replaces `nobody` and the default user in tasks without an image.
 */
export function uidOwnerOf({ grant, installation }: Omit<GrantedSpec, 'spec'>): string | undefined {
  const { root, uidOwner } = toLaunchGrant(grant);
  // Use the installation's uid for a package, unless its author has neither a uid of its own nor the right to run as root.
  return installation === undefined || (uidOwner === undefined && !root)
    ? uidOwner
    : installationOwner(installation, uidOwner);
}

/** Returns the launch rights that each container of the spec needs, including whose uid it runs under. */
export function grantedRights(granted: GrantedSpec): LaunchRights[] {
  return usedRights(granted.spec, uidOwnerOf(granted));
}

export function usesOwnerUid(granted: GrantedSpec): boolean {
  if (uidOwnerOf(granted) === undefined) return granted.adminsUser === true;
  return grantedRights(granted).some((one) => one.uidOwner !== undefined);
}

/** Returns whether a container of the spec has no image, and names `nobody`. */
export function namesNobody(spec: Spec): boolean {
  return containersOf(spec).some(({ user, image }) => user === NOBODY && image === undefined);
}
