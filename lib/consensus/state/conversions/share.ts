// Limits the dynamic reservations of each team. Apply checks it, because a framework reserves on many agents at once.
import { remembered, utf8Decode, TEAM_SHARES } from '../../../base/primitives/index.js';
import {
  countOf,
  reservedRole,
  type ParsedResource,
  type ResourceConversion,
  type Resources,
} from '../../../base/resources/index.js';
import type { AgentView } from '../agents/types.js';
import { countFault } from '../checks.js';
import type { Refusal } from '../command-context.js';
import type { RecordView, RecordsView } from '../records/types.js';
import { refusal } from '../refusals/refusal.js';
import type { State } from '../state.js';

/** The fraction that a team may reserve of each resource, counting only what no one else has reserved. */
const RESERVATION_SHARE = TEAM_SHARES.reservations.team;
/** The limit on a team's distinct reservations and volumes on one agent, which has room for four times as many. */
const ENTRIES_PER_TEAM = 500;

/** Holds the `ReservingTeams` of each principal as JSON. No record exists below the level `reservationShares`. */
export const RESERVERS_NAMESPACE = 'reservers';

/** The team for which a principal reserves and creates volumes in each role. It is empty where no share applies. */
export type ReservingTeams = readonly (readonly [role: string, team: string])[];

const decodeTeams = remembered(({ value }: RecordView) => JSON.parse(utf8Decode(value)) as ReservingTeams);

export function reservingTeams(store: RecordsView, principal: string): ReservingTeams {
  const record = store.get(RESERVERS_NAMESPACE, principal);
  return record === null ? [] : decodeTeams(record);
}

/** Checks the conversions of one command on one agent. */
export class ReservationShares {
  private readonly state: State;
  private readonly agent: AgentView;
  /** Caches the result of `amountOn` for all other agents, by team and resource name. */
  private readonly elsewhere: Map<string, number> = new Map();

  constructor(state: State, agent: AgentView) {
    this.state = state;
    this.agent = agent;
  }

  /** Returns the refusal if the conversion takes a team beyond its share. `total` is what the agent would then have. */
  fault({ consumed, converted }: ResourceConversion, total: Resources): Refusal | null {
    for (const resource of converted) {
      const [team, { name }] = [this.payerOf(resource), resource];
      if (!team || this.amountOn(converted, team, name) <= this.amountOn(consumed, team, name)) continue;
      const held = this.amountInCluster(total, team, name);
      const share = Math.floor((held + this.amountInCluster(total, null, name)) * RESERVATION_SHARE);
      if (held > share) return refusal('reservationShare', team, name, held, share);
    }
    for (const team of new Set(converted.map((one) => this.makerOf(one)))) {
      const entries = (list: Resources): number => list.filter((one) => this.makerOf(one) === team).length;
      if (team && entries(total) > Math.max(ENTRIES_PER_TEAM, entries(this.agent.resources)))
        return countFault('entries', entries(total), ENTRIES_PER_TEAM);
    }
    return null;
  }

  private amountInCluster(total: Resources, team: string | null, name: string): number {
    const key = JSON.stringify([team, name]);
    const counts = ({ agentId, status: { kind } }: AgentView): boolean =>
      agentId !== this.agent.agentId && kind !== 'removed' && (team !== null || kind !== 'unreachable');
    const others =
      this.elsewhere.get(key) ??
      this.state.agents
        .list()
        .reduce((sum, one) => sum + (counts(one) ? this.amountOn(one.resources, team, name) : 0), 0);
    this.elsewhere.set(key, others);
    return others + this.amountOn(total, team, name);
  }

  /** Returns the thousandths of a resource that the team has reserved or, for null, that nobody has. */
  private amountOn(resources: Resources, team: string | null, name: string): number {
    return resources
      .filter((one) => one.name === name && one.traits?.revocable !== true && this.payerOf(one) === team)
      .reduce(
        (sum, { amount }) => sum + (amount.type === 'SCALAR' ? amount.milli : 1000 * countOf(amount)),
        0,
      );
  }

  /** Returns the team that took the resource from the unreserved ones, '' if no team did, or null if it is unreserved. */
  private payerOf({ traits }: ParsedResource): string | null {
    const first = traits?.reservations[0];
    return first === undefined ? null : this.teamOf(first.principal, first.role);
  }

  private makerOf(resource: ParsedResource): string {
    const { disk, reservations } = resource.traits ?? {};
    const principal = disk?.persistence?.principal ?? reservations?.at(-1)?.principal ?? null;
    return this.teamOf(principal, reservedRole(resource));
  }

  /** A reservation in a role that the record lacks, as an earlier release made it, counts for the principal's first team. */
  private teamOf(principal: string | null, role: string | null): string {
    const teams = principal === null ? [] : reservingTeams(this.state.store, principal);
    return (teams.find(([one]) => one === role) ?? teams.find(([, team]) => team !== ''))?.[1] ?? '';
  }
}
