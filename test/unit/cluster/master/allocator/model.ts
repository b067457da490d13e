// What the rules of allocation mean, written from their definitions and without regard to speed.
import { quotas } from '../../../../../lib/cluster/master/index.js';
import {
  NO_RESOURCES,
  add,
  isUnreservedScalar,
  quantityOf,
  reservedRole,
  subtract,
  type Resources,
} from '../../../../../lib/base/resources/index.js';
import type { AgentView, StateMachine } from '../../../../../lib/consensus/state/index.js';
import { resourcesOf, type Team } from './teams.js';

/** Children follow their parents. The root is the empty name. */
export const ROLES = ['a', 'a/x', 'a/y', 'a/y/z', 'b', 'c'] as const;

export function isWithin(role: string, ancestor: string): boolean {
  return ancestor === '' || `${role}/`.startsWith(`${ancestor}/`);
}

export function unreserved(resources: Resources, name: string): number {
  return quantityOf(resources.filter(isUnreservedScalar), name);
}

export function offeredOn(teams: readonly Team[], { agentId }: AgentView): Resources {
  const offers = teams.flatMap((team) => team.offers()).filter(({ agent_id }) => agent_id.value === agentId);
  return offers.map(resourcesOf).reduce(add, NO_RESOURCES);
}

export function freeOn(stateMachine: StateMachine, teams: readonly Team[], agent: AgentView): Resources {
  return subtract(
    agent.resources,
    add(stateMachine.agents.allocated(agent.agentId), offeredOn(teams, agent)),
  );
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** The accounts of one resource, as they would be if `extra.role` held `extra.milli` more. */
export class Accounts {
  private readonly stateMachine: StateMachine;
  private readonly name: string;
  private readonly uses: (readonly [role: string, milli: number])[];
  private readonly available: number;

  constructor(
    stateMachine: StateMachine,
    teams: readonly Team[],
    name: string,
    extra: { role: string; milli: number } = { role: '', milli: 0 },
  ) {
    this.stateMachine = stateMachine;
    this.name = name;
    const agents = stateMachine.agents.list();
    this.available =
      sum(agents.map((agent) => unreserved(freeOn(stateMachine, teams, agent), name))) - extra.milli;
    this.uses = [[extra.role, extra.milli]];
    for (const resource of agents.flatMap(({ resources }) => resources)) {
      const role = reservedRole(resource);
      if (role !== null) this.uses.push([role, quantityOf([resource], name)]);
    }
    for (const team of teams) {
      for (const offer of team.offers()) this.uses.push([team.role, unreserved(resourcesOf(offer), name)]);
      // The tasks of these tests use unreserved resources only.
      for (const { allocated } of stateMachine.frameworks.allocated(team.id))
        this.uses.push([team.role, quantityOf(allocated, name)]);
    }
  }

  /** What the role may still consume; for the root, what is free. */
  left(role: string): number {
    return role === ''
      ? this.available
      : (this.quota(role)?.limits.get(this.name) ?? Infinity) - this.consumed(role);
  }

  unmet(role: string): number {
    const children = ROLES.filter((one) => one.slice(0, Math.max(0, one.lastIndexOf('/'))) === role);
    const own = (this.quota(role)?.guarantees.get(this.name) ?? 0) - this.consumed(role);
    return Math.max(own, sum(children.map((child) => this.unmet(child))));
  }

  /** By how much the guarantees at and below the role could not be met from what it has left. */
  deficit(role: string): number {
    return Math.max(0, this.unmet(role) - this.left(role));
  }

  private consumed(role: string): number {
    return sum(this.uses.filter(([user]) => isWithin(user, role)).map(([, milli]) => milli));
  }

  private quota(role: string): ReturnType<typeof quotas>[number] | undefined {
    return quotas(this.stateMachine).find((one) => one.role === role);
  }
}
