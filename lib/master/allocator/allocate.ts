import type { FrameworkId } from '../../base/index.js';
import { quantities, quantityOf } from '../../resources/index.js';
import { FairShares } from './fair-shares.js';
import type { AllocationInput, Grant, NoOfferReason, OfferableAgent, OfferableFramework } from './types.js';

/** Why `framework` gets no offer of `agent` in `role` now; null when it may get one. */
export function noOffer(
  input: Pick<AllocationInput, 'minimum' | 'refused'>,
  framework: OfferableFramework,
  role: string,
  agent: OfferableAgent,
): NoOfferReason | null {
  const { free, hasGpus, agentId } = agent;
  if (free.length === 0) return 'nothing free';
  const { cpuMilli, memoryMilli } = input.minimum;
  if (quantityOf(free, 'cpus') < cpuMilli && quantityOf(free, 'mem') < memoryMilli)
    return 'below the minimum';
  if (hasGpus && !framework.gpus) return 'GPUs need the capability';
  return input.refused(framework.frameworkId, role, agentId, free) ? 'refused before' : null;
}

/** One round of allocation: agents are given out one after the other, each to who is furthest below its share. */
export class Allocation {
  private readonly input: AllocationInput;
  private readonly shares: FairShares;

  constructor(input: AllocationInput) {
    this.input = input;
    this.shares = new FairShares(input);
  }

  /** Who gets this agent's free resources, of all or of `only` these frameworks; null when nobody may. */
  serve(agent: OfferableAgent, only: ReadonlySet<FrameworkId> | null = null): Grant | null {
    const grant = this.serveAmong(agent, only, false);
    return grant !== null || this.input.silent.size === 0 ? grant : this.serveAmong(agent, only, true);
  }

  private serveAmong(
    agent: OfferableAgent,
    only: ReadonlySet<FrameworkId> | null,
    silent: boolean,
  ): Grant | null {
    const { agentId, free } = agent;
    for (const [roleAt, { role, frameworks }] of this.shares.roles.entries()) {
      for (let at = 0; at < frameworks.length; at++) {
        const { framework } = frameworks[at]!;
        if (only !== null && !only.has(framework.frameworkId)) continue;
        if (this.input.silent.has(framework.frameworkId) !== silent) continue;
        if (noOffer(this.input, framework, role, agent) !== null) continue;
        this.shares.charge(roleAt, at, quantities(free));
        return { frameworkId: framework.frameworkId, role, agentId, resources: free };
      }
    }
    return null;
  }
}

/** The whole decision at once. */
export function allocate(input: AllocationInput): Grant[] {
  const allocation = new Allocation(input);
  return input.agents.map((agent) => allocation.serve(agent)).filter((grant) => grant !== null);
}
