import type { AgentId, FrameworkId } from '../../../base/primitives/index.js';
import {
  isIndivisible,
  isShared,
  isSubrole,
  isUnreservedScalar,
  reservedRole,
  subtract,
  take,
  type ParsedResource,
  type Resources,
} from '../../../base/resources/index.js';
import { FRAMEWORK_CAPABILITY } from '../../../consensus/state/index.js';
import type { OwnerFilter } from '../context.js';
import { isWorthOffering } from './minimum.js';
import type { Allowance, QuotaLedger } from './quota-ledger.js';
import type { AllocatorClient, MinAllocatable, NoOfferReason, OfferableAgent } from './types.js';

/**
 * The rules that decide whether a client may be offered an agent's resources, regardless of its position in the fair
 * order.
 */
export interface OfferRules {
  readonly ledger: QuotaLedger;
  readonly minimum: MinAllocatable;
  /** Returns whether the framework has an unexpired decline filter that covers `offered`. */
  readonly refused: (frameworkId: FrameworkId, role: string, agentId: AgentId, offered: Resources) => boolean;
  /**
   * Returns the resources on the agent that are set aside for queued gangs, and that this client must therefore not be
   * offered.
   */
  readonly setAside?: (client: AllocatorClient, agentId: AgentId) => Resources | undefined;
  readonly unreservedDiskMb?: ((role: string) => number) | undefined;
  readonly isOfferedTo?: OwnerFilter | undefined;
}

/** Returns all resources of the agent that the client may be offered now, or the reason why there are none. */
export function offerable(
  rules: OfferRules,
  client: AllocatorClient,
  agent: OfferableAgent,
): Resources | NoOfferReason {
  const { role, capabilities } = client;
  const lacks = agent.needs & ~capabilities;
  if ((lacks & FRAMEWORK_CAPABILITY.gpuResources) !== 0)
    return 'the agent has GPUs and the framework lacks GPU_RESOURCES';
  if (lacks !== 0) return 'the agent is in another region and the framework lacks REGION_AWARE';
  if (client.admits !== null && !client.admits(agent.placement())) return 'excluded by offer constraints';
  const minimum = client.minimum ?? rules.minimum;
  // Never offer shared volumes on their own. They stay free however often they are offered, so the offers would never
  // end.
  const enough = (resources: Resources): boolean =>
    !resources.every(isShared) && isWorthOffering(minimum, resources);
  let offered = agent.free;
  if (!enough(offered))
    return offered.every(isShared) ? 'nothing is free' : 'below the minimum allocatable resources';
  if (offered.some(({ traits }) => traits !== null)) {
    offered = offered.filter((resource) => isFor(role, resource));
    if (!enough(offered)) return 'reserved for other roles';
    offered = offered.filter((one) => rules.isOfferedTo?.(client.frameworkId, agent.agentId, one) ?? true);
    if (!enough(offered)) return 'reserved by other teams';
    offered = offered.filter((resource) => (neededFor(resource) & ~capabilities) === 0);
    if (!enough(offered)) return 'revocable, shared or refined, and the framework lacks the capability';
  }
  const aside = rules.setAside?.(client, agent.agentId);
  if (aside !== undefined) {
    offered = subtract(offered, take(offered.filter(isPlain), aside).taken);
    if (!enough(offered)) return 'kept for a gang in the queue';
  }
  if (rules.ledger.inForce) {
    const allowed = limitToQuota(rules, role, offered, 'most');
    if (!enough(allowed)) {
      return enough(limitToQuota(rules, role, offered, 'byLimits'))
        ? 'held back for the quota guarantees of other roles'
        : 'the quota limit is reached';
    }
    offered = allowed;
  }
  return rules.refused(client.frameworkId, role, agent.agentId, offered)
    ? 'declined, and the filter has not expired'
    : offered;
}

/** Returns the resources that the client's role and capabilities let it be offered. */
export function usableResources({ role, capabilities }: AllocatorClient, resources: Resources): Resources {
  return resources.filter((one) => isFor(role, one) && (neededFor(one) & ~capabilities) === 0);
}

function isPlain({ traits }: ParsedResource): boolean {
  return traits === null || (traits.disk === null && !traits.revocable);
}

function isFor(role: string, resource: ParsedResource): boolean {
  const reserved = reservedRole(resource);
  return reserved === null || reserved === role || isSubrole(role, reserved);
}

function neededFor({ traits }: ParsedResource): number {
  if (traits === null) return 0;
  return (
    (traits.revocable ? FRAMEWORK_CAPABILITY.revocableResources : 0) |
    (traits.shared ? FRAMEWORK_CAPABILITY.sharedResources : 0) |
    (traits.reservations.length > 1 ? FRAMEWORK_CAPABILITY.reservationRefinement : 0)
  );
}

/**
 * Reduces the unreserved scalars to what quota allows the role. Reserved resources pass unchanged, because they count
 * against quota whether or not they are offered.
 */
function limitToQuota(
  rules: OfferRules,
  role: string,
  resources: Resources,
  bound: keyof Allowance,
): Resources {
  const kept: ParsedResource[] = [];
  // `resources` is sorted by name, so one running allowance is enough.
  let name = '';
  let left = 0;
  for (const resource of resources) {
    const { amount } = resource;
    if (amount.type !== 'SCALAR' || !isUnreservedScalar(resource)) {
      kept.push(resource);
      continue;
    }
    if (resource.name !== name) {
      name = resource.name;
      left = rules.ledger.allowance(role, name, rules.unreservedDiskMb)[bound];
      // Round down to whole GPUs, because tasks cannot use a fraction of one.
      if (name === 'gpus') left = Math.floor(left / 1000) * 1000;
    }
    const milli = Math.min(amount.milli, left);
    if (milli === amount.milli) kept.push(resource);
    else if (milli > 0 && !isIndivisible(resource))
      kept.push({ ...resource, amount: { type: 'SCALAR', milli } });
    else continue;
    left -= milli;
  }
  return kept;
}
