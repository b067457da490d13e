// Keeps the containers of a limited caller out of the host's network.
import {
  UNRESTRICTED,
  isLimited,
  mayUseHostNetwork,
  toLaunchGrant,
  type Access,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { BRIDGE_NETWORK, CLUSTER_NETWORK } from '../../../protocol/wire/index.js';
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import { hashOf, jsonOf } from '../api/digest.js';
import { liveRecord } from '../api/references.js';
import type { Desired } from '../engine/core.js';
import type { EngineAgent, World } from '../engine/world.js';
import { isVolumeEdit } from './grants.js';

function hasContainerInHostNetwork(spec: Spec): boolean {
  return spec.network === 'host' && containersOf(spec).some(({ image }) => image !== undefined);
}

/**
 * Returns the spec in a network of its own, unless the caller may use the host's. A stored spec stays where it is until
 * a change replaces its tasks anyway. `host` is also the default, so it cannot be refused.
 */
export function inOwnNetwork(
  { access, agents }: { readonly access: Access; readonly agents: readonly EngineAgent[] },
  spec: Spec,
  stored: Spec | undefined,
): Spec {
  if (!hasContainerInHostNetwork(spec) || mayUseHostNetwork(access, spec.role)) return spec;
  if (stored !== undefined && hasSameTasks(stored, spec)) return spec;
  if (spec.kind !== 'job' || spec.gang === undefined) return { ...spec, network: BRIDGE_NETWORK };
  // The ranks of a gang connect to each other on any port, which a bridge does not allow.
  if (agents.some(({ network }) => network !== undefined)) return { ...spec, network: CLUSTER_NETWORK };
  throw new TepuiError(
    'PERMISSION_DENIED',
    `job ${spec.name}: a gang with an image needs the cluster network, which no agent is in, or a policy that allows network.host`,
  );
}

/**
 * Returns the spec in the network that it got from its limited author, if someone else applies that author's file. Otherwise an
 * admin's apply that changes no task would restart them, and lift their limits.
 */
export function inAuthorsNetwork(access: Access, spec: Spec, before: Desired<Spec> | null): Spec {
  if (before === null || before.grant === UNRESTRICTED || !hasContainerInHostNetwork(spec)) return spec;
  const moved = { ...spec, network: before.spec.network };
  const isOfOther = isLimited(before.grant) && before.grant.principal !== access.principal.name;
  return isOfOther && hasSameTasks(before.spec, moved) ? moved : spec;
}

function hasSameTasks(before: Spec, after: Spec): boolean {
  if (before.kind === 'job' || after.kind === 'job') return jsonOf(before) === jsonOf(after);
  return hashOf(before, 0) === hashOf(after, 0) || isVolumeEdit(before, after);
}

/** Finds the readable services and jobs that a limited caller has applied with a container in the host's network. */
export function findInHostNetwork(world: World, access: Access): Pick<Spec, 'kind' | 'name'>[] {
  return world.owners().flatMap((owner) => {
    const desired = liveRecord(world, owner);
    if (desired === null || 'drill' in desired || !isLimited(toLaunchGrant(desired.grant))) return [];
    const { kind, role, name } = desired.spec;
    const isListed = hasContainerInHostNetwork(desired.spec) && access.allows(`${kind}.read`, { role, name });
    return isListed ? { kind, name } : [];
  });
}
