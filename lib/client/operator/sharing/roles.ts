import type { Quantities, api } from '../../../protocol/wire/index.js';

/** The status of a role. Its amounts include those of its descendant roles. */
export interface RoleStatus {
  readonly role: string;
  readonly weight: number;
  /** The dominant share of `allocated` in the cluster's resources, from 0 to 1. It is not divided by the weight. */
  readonly share: number;
  readonly guarantees: Quantities;
  readonly limits: Quantities;
  /** The resources that the role's tasks and executors hold. */
  readonly allocated: Quantities;
  readonly reserved: Quantities;
  /**
   * The resources that count against the quota: the role's reservations, and its allocated resources that are
   * unreserved and not revocable.
   */
  readonly consumed: Quantities;
  /** The ids of the frameworks in this role itself, not in its descendants. */
  readonly frameworks: readonly string[];
}

/** The leader's explanation of why it makes no more offers. mesos_operator.proto describes the other fields. */
export interface ExplainReply extends Omit<api.ExplainReply, 'obstacle'> {
  /**
   * The one cause that prevents all offers. Null if there is none, in which case `reasons` has the causes for the
   * individual agents.
   */
  readonly obstacle: string | null;
}

export function toRoleStatus(given: api.ListRolesReplyRole): RoleStatus {
  return {
    role: given.role,
    weight: given.weight,
    share: given.share,
    guarantees: byName(given.guarantees),
    limits: byName(given.limits),
    allocated: byName(given.allocated),
    reserved: byName(given.reserved),
    consumed: byName(given.consumed),
    frameworks: given.frameworks,
  };
}

function byName(amounts: readonly api.ListRolesReplyQuantity[]): Quantities {
  return Object.fromEntries(amounts.map(({ name, value }) => [name, value]));
}

export function toExplainReply({
  offers,
  agents,
  frameworks,
  obstacle,
  reasons,
}: api.ExplainReply): ExplainReply {
  return { offers, agents, frameworks, obstacle: obstacle || null, reasons };
}
