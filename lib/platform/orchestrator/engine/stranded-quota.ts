// The allocator does not count what services hold on an unreachable agent. What is tied to a volume there cannot start elsewhere
// yet, so the engine keeps its quota from the role's other work until a failover or a restore needs it.
import {
  quantityOf,
  roleAndAncestors,
  type Resources,
  type RoleAllowance,
  type RoleShare,
} from '../../../base/resources/index.js';

export interface StrandedResources {
  readonly role: string;
  readonly resources: Resources;
}

/**
 * Subtracts stranded resources from quota for one round. It reads the records only if a role
 * has a limit and an agent is unreachable.
 */
export class StrandedQuota {
  private readonly find: () => StrandedResources[];
  private found: StrandedResources[] | undefined;

  constructor(find: () => StrandedResources[]) {
    this.find = find;
  }

  /** Returns the role's allowances, less what is stranded under the role's nearest limit of each resource. */
  allowances({ allowances, limits = [] }: RoleShare): Map<string, RoleAllowance> {
    const result = new Map(allowances);
    for (const [name, allowance] of allowances) {
      const limit = limits.find((one) => one.name === name);
      if (limit === undefined) continue;
      this.found ??= this.find();
      const below = this.found.filter(({ role }) => roleAndAncestors(role).includes(limit.role));
      const milli = below.reduce((sum, { resources }) => sum + quantityOf(resources, name), 0);
      const byLimits = Math.max(0, allowance.byLimits - milli);
      result.set(name, { ...allowance, byLimits, most: Math.min(allowance.most, byLimits) });
    }
    return result;
  }
}
