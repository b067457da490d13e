import type { FrameworkId } from '../../../base/primitives/index.js';
import { isUnreservedScalar, type Resources } from '../../../base/resources/index.js';
import type { FairOrder, RoleTreeNode } from './fair-order.js';
import type { Lap } from './lap.js';
import { isWorthOffering, reachesMinimum } from './minimum.js';
import { offerable, type OfferRules } from './offerable.js';
import type { AllocatorClient, AllocatorGrant, OfferableAgent } from './types.js';

/** All the state that an allocation decision depends on. */
export interface AllocationInput extends OfferRules {
  readonly order: FairOrder;
  /**
   * The frameworks that leave their offers unanswered. They get only resources that no other framework can be offered.
   */
  readonly silent: ReadonlySet<FrameworkId>;
  /**
   * Returns a quick test of whether a client could use anything of these free resources. It spares the search the full
   * rules for each of many schedulers whose tasks are too large.
   */
  readonly mayUse?: (free: Resources) => (client: AllocatorClient) => boolean;
}

/**
 * If `nextGrant` is limited to at most this many clients, it checks them directly, and searches the fair order only if
 * several of them qualify.
 */
const FEW_CLIENTS = 16;

/**
 * Chooses which client is offered the agent's free resources next. If `only` is not null, only those clients are
 * considered.
 *
 * Roles with an unmet quota guarantee come first, then all roles, each time in the fair order. Clients that have
 * already declined the agent in this `lap` come after the others, and silent frameworks come last. The function changes
 * nothing except the lap's search positions.
 */
export function nextGrant(
  input: AllocationInput,
  agent: OfferableAgent,
  lap: Lap | undefined,
  only: ReadonlySet<AllocatorClient> | null,
): AllocatorGrant | null {
  if (only !== null && only.size <= FEW_CLIENTS) {
    const grants = [...only].flatMap((client) => grantFor(input, client, agent) ?? []);
    if (grants.length <= 1) return grants[0] ?? null;
  }
  const { silent } = input;
  const mayUse = input.mayUse?.(agent.free) ?? (() => true);
  const among = (wanted: (client: AllocatorClient) => boolean, bookmarks?: Lap): AllocatorGrant | null =>
    new Search(
      input,
      agent,
      (client) => (only === null || only.has(client)) && mayUse(client) && wanted(client),
      bookmarks,
    ).run();
  const answers = ({ frameworkId }: AllocatorClient): boolean =>
    silent.size === 0 || !silent.has(frameworkId);
  return (
    among((client) => answers(client) && lap?.passed.has(client.key) !== true, lap) ??
    (lap === undefined ? null : among((client) => answers(client) && lap.passed.has(client.key))) ??
    (silent.size === 0 ? null : among((client) => !answers(client)))
  );
}

function grantFor(rules: OfferRules, client: AllocatorClient, agent: OfferableAgent): AllocatorGrant | null {
  const resources = offerable(rules, client, agent);
  if (typeof resources === 'string') return null;
  return { frameworkId: client.frameworkId, role: client.role, agentId: agent.agentId, resources };
}

/**
 * A depth-first search of the role tree, in the fair order, for the first client that passes `wanted` and can be
 * offered resources of one agent.
 */
class Search {
  private readonly input: AllocationInput;
  private readonly agent: OfferableAgent;
  private readonly wanted: (client: AllocatorClient) => boolean;
  private readonly lap: Lap | undefined;
  /** Whether quota is in force and applies to all of the agent's free scalars, because all of them are unreserved. */
  private readonly governed: boolean;
  private guaranteesOnly = false;

  constructor(
    input: AllocationInput,
    agent: OfferableAgent,
    wanted: (client: AllocatorClient) => boolean,
    lap: Lap | undefined,
  ) {
    this.input = input;
    this.agent = agent;
    this.wanted = wanted;
    this.lap = lap;
    this.governed =
      input.ledger.inForce &&
      agent.free.every((one) => one.amount.type !== 'SCALAR' || isUnreservedScalar(one));
  }

  run(): AllocatorGrant | null {
    const { order, ledger, minimum } = this.input;
    const tooLittle = !isWorthOffering(minimum, this.agent.free);
    if (ledger.root.unmet.size === 0) return this.visit(order.root, false, tooLittle);
    this.guaranteesOnly = true;
    const grant = this.visit(order.root, false, tooLittle);
    if (grant !== null) return grant;
    this.guaranteesOnly = false;
    const heldBack = this.governed && !reachesMinimum(minimum, (name) => ledger.surplus(name));
    return this.visit(order.root, false, tooLittle || heldBack);
  }

  /**
   * Searches the subtree of `node`. `owedAbove` means that an ancestor role has an unmet guarantee. `tooLittle` means
   * that the resources on offer here are below the configured minimum, so only a client with its own minimum can
   * qualify.
   */
  private visit(node: RoleTreeNode, owedAbove: boolean, tooLittle: boolean): AllocatorGrant | null {
    if (tooLittle && node.ownMinimums === 0) return null;
    if (node.client !== null) return this.wanted(node.client) ? this.ask(node.client) : null;
    const { ledger } = this.input;
    const account =
      node.parent === null ? ledger.root : ledger.inForce ? ledger.account(node.name) : undefined;
    if (this.guaranteesOnly && !owedAbove && (account === undefined || account.unmet.size === 0)) return null;
    const owed = owedAbove || account?.owed === true;
    const little = tooLittle || (this.governed && account?.full === true);
    const { chunks } = node.queue;
    const start = chunks.length === 1 ? 0 : (this.lap?.startIn(node) ?? 0);
    for (let step = 0; step < chunks.length; step++) {
      const at = (start + step) % chunks.length;
      for (const child of chunks[at]!) {
        const grant = this.visit(child, owed, little);
        if (grant === null) continue;
        this.lap?.foundAt(node, at);
        return grant;
      }
    }
    return null;
  }

  private ask(client: AllocatorClient): AllocatorGrant | null {
    const grant = grantFor(this.input, client, this.agent);
    return grant === null || (this.guaranteesOnly && !this.servesGuarantee(client.role, grant.resources))
      ? null
      : grant;
  }

  private servesGuarantee(role: string, resources: Resources): boolean {
    return resources.some(
      (one) => isUnreservedScalar(one) && this.input.ledger.allowance(role, one.name).guaranteed > 0,
    );
  }
}
