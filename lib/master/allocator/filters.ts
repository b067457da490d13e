import type { AgentId, FrameworkId } from '../../base/index.js';
import { contains, type Resources } from '../../resources/index.js';
import { Deadlines } from '../time/deadlines.js';

interface Silence {
  /** When the first offer was made that it left unanswered. */
  readonly sinceMs: number;
  /** Until then it is served after the others. */
  readonly untilMs: number;
}

interface Filter {
  readonly resources: Resources;
  readonly untilMs: number;
}

const DEFAULT_REFUSE_MS = 5_000;
const LONGEST_REFUSE_MS = 365 * 24 * 3_600_000;
const LONGEST_SILENCE_MS = 600_000;
/** Of one framework, role and agent. An agent is offered in pieces while its tasks end one by one. */
const MOST_PIECES = 32;

/** How long declined resources stay away, from `Filters.refuse_seconds`. 0: no longer than it takes to ask others. */
export function refuseMsOf(refuseSeconds: number | undefined): number {
  if (refuseSeconds === undefined || Number.isNaN(refuseSeconds) || refuseSeconds < 0)
    return DEFAULT_REFUSE_MS;
  return Math.min(Math.round(refuseSeconds * 1000), LONGEST_REFUSE_MS);
}

/** What frameworks declined, by agent and then framework and role. Soft: a new leader offers anew. */
export class Filters {
  private readonly byAgent: Map<AgentId, Map<string, readonly Filter[]>> = new Map();
  /** In which roles frameworks declined: to look through all filters for them would take a second in a large cluster. */
  private readonly rolesOf: Map<FrameworkId, Set<string>> = new Map();
  private readonly silences: Map<FrameworkId, Silence> = new Map();
  private readonly ends: Deadlines<AgentId>;

  constructor(slotMs: number) {
    this.ends = new Deadlines(slotMs);
  }

  clear(): void {
    this.byAgent.clear();
    this.rolesOf.clear();
    this.silences.clear();
    this.ends.clear();
  }

  /**
   * The framework held an offer for `heldMs` and used nothing of it. Two that do so by turns would keep all there is from
   * those that hold more: so for as long as this has gone on, it gets only what nobody else wants.
   */
  unanswered(frameworkId: FrameworkId, heldMs: number, nowMs: number): void {
    const sinceMs = this.silences.get(frameworkId)?.sinceMs ?? nowMs - heldMs;
    const untilMs = nowMs + Math.min(nowMs - sinceMs, LONGEST_SILENCE_MS);
    this.silences.set(frameworkId, { sinceMs, untilMs });
  }

  /** The framework uses its offers, or says at once that it does not. */
  answered(frameworkId: FrameworkId): void {
    this.silences.delete(frameworkId);
  }

  /** Frameworks that get only what nobody else wants. */
  silent(nowMs: number): ReadonlySet<FrameworkId> {
    return new Set([...this.silences].filter(([, { untilMs }]) => untilMs > nowMs).map(([id]) => id));
  }

  refuse(
    frameworkId: FrameworkId,
    role: string,
    agentId: AgentId,
    resources: Resources,
    untilMs: number,
  ): void {
    let filters = this.byAgent.get(agentId);
    if (filters === undefined) this.byAgent.set(agentId, (filters = new Map()));
    const name = key(frameworkId, role);
    const others = (filters.get(name) ?? []).filter(
      (one) => one.untilMs > untilMs || !contains(resources, one.resources),
    );
    filters.set(name, [...others, { resources, untilMs }].slice(-MOST_PIECES));
    const roles = this.rolesOf.get(frameworkId);
    if (roles === undefined) this.rolesOf.set(frameworkId, new Set([role]));
    else roles.add(role);
    this.armEnd(agentId, filters);
  }

  /** Whether `offered` is no more than what the framework refused. */
  refused(frameworkId: FrameworkId, role: string, agentId: AgentId, offered: Resources): boolean {
    const filters = this.byAgent.get(agentId)?.get(key(frameworkId, role));
    return filters !== undefined && filters.some(({ resources }) => contains(resources, offered));
  }

  /** The agent changed: what was refused is no longer what is there. */
  agentChanged(agentId: AgentId): void {
    this.byAgent.delete(agentId);
    this.ends.delete(agentId);
  }

  /** The framework wants to see everything again in these roles (null: in all). */
  revived(frameworkId: FrameworkId, roles: readonly string[] | null): void {
    this.silences.delete(frameworkId);
    const declined = this.rolesOf.get(frameworkId);
    if (declined === undefined) return;
    // Frameworks revive for every job that they get, mostly with nothing to forget.
    const names = [...(roles ?? declined)]
      .filter((role) => declined.delete(role))
      .map((role) => key(frameworkId, role));
    if (declined.size === 0) this.rolesOf.delete(frameworkId);
    if (names.length === 0) return;
    for (const filters of this.byAgent.values()) for (const name of names) filters.delete(name);
  }

  /** Agents of which a filter has ended. */
  expired(nowMs: number): AgentId[] {
    const agents = this.ends.expired(nowMs);
    for (const agentId of agents) {
      const filters = this.byAgent.get(agentId);
      if (filters === undefined) continue;
      for (const [name, pieces] of filters) {
        const left = pieces.filter(({ untilMs }) => untilMs > nowMs);
        if (left.length === 0) filters.delete(name);
        else filters.set(name, left);
      }
      if (filters.size === 0) this.byAgent.delete(agentId);
      else this.armEnd(agentId, filters);
    }
    return agents;
  }

  private armEnd(agentId: AgentId, filters: ReadonlyMap<string, readonly Filter[]>): void {
    let first = Number.POSITIVE_INFINITY;
    for (const pieces of filters.values()) for (const { untilMs } of pieces) first = Math.min(first, untilMs);
    this.ends.set(agentId, first);
  }
}

function key(frameworkId: FrameworkId, role: string): string {
  return `${frameworkId}\0${role}`;
}
