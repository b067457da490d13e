// Resources are stranded if they are reserved on an unreachable agent, or held by tasks that use a volume there. The allocator stops
// counting them against quota. The engine goes on counting them, so that the quota is still free for a failover or a restore.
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

  /** Returns, by resource name, how much more the role's quota allows once stranded resources are subtracted. */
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
