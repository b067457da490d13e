// Decides under whose uid the tasks of a service or job run.
import { PROTOCOL_OF } from '../../../base/primitives/index.js';
import {
  installationOwner,
  toLaunchGrant,
  type AuthorGrant,
  type LaunchRights,
} from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Want } from '../engine/core.js';
import { usedRights } from './used-rights.js';

/** A stored version of a service or job. */
export interface GrantedSpec {
  readonly spec: Spec;
  readonly grant: AuthorGrant;
  readonly installation?: string | undefined;
}

/** Returns the owner whose uid replaces `nobody` and the default user in containers without an image. */
export function uidOwnerOf({ grant, installation }: Omit<GrantedSpec, 'spec'>): string | undefined {
  const { root, uidOwner } = toLaunchGrant(grant);
  // Only an author who may be root gets the uid of an admin's installation.
  return installation === undefined || (uidOwner === undefined && !root)
    ? uidOwner
    : installationOwner(installation, uidOwner);
}

/** Returns what each container uses, with the uid that it runs under. */
export function grantedRights(granted: GrantedSpec): LaunchRights[] {
  return usedRights(granted.spec, uidOwnerOf(granted));
}

export function usesOwnerUid(granted: GrantedSpec): boolean {
  return (
    uidOwnerOf(granted) !== undefined && grantedRights(granted).some((one) => one.uidOwner !== undefined)
  );
}

/** Returns the agent protocol that an owner's uid needs. An older agent would run the tasks as the shared `nobody`, or as root. */
export function uidNeeds(granted: GrantedSpec): Pick<Want['request'], 'needs'> {
  return usesOwnerUid(granted)
    ? { needs: { protocol: PROTOCOL_OF.uidOwners, key: 'a Unix user of its own' } }
    : {};
}
