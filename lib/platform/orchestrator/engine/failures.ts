// Tracks the agents on which each service or job has failed, so that placement can avoid those agents.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired, EngineStep, Write } from './core.js';
import { partKey, type Owner } from './records.js';
import type { World } from './world.js';

const FADE_MS = 600_000;
const AGENTS_KEPT = 32;
/**
 * The weights of failures on an agent. Each service or job that failed there adds `confirmed` if it has since run well elsewhere,
 * and otherwise `unconfirmed`. Once the sum reaches `enough`, placement avoids the agent for other services and jobs too.
 */
const EVIDENCE = { confirmed: 3, unconfirmed: 2, enough: 5 } as const;
/** The failures that placement adds to an agent for other services and jobs, once several of them have failed there. */
const SUSPECT_FAILURES = 2;

/** The record `#failures`, which lists the agents on which the tasks of a service or job have failed lately. */
export interface FailuresRecord {
  /** The spec's version when the record was written. A later version drops the unconfirmed failures. */
  readonly version: number;
  /** One entry for each agent, oldest first. */
  readonly agents: readonly Entry[];
}

interface Entry {
  readonly id: string;
  /** The failures in a row. 0 means that a task ran well on the agent after other services or jobs had failed there. */
  readonly failures: number;
  readonly atMs: number;
  /** Whether the service or job has since run well on another agent, which shows that its program is not the cause. */
  readonly confirmed?: true;
}

/** Whose a service or job is. Admins' specs, and some that run as root, name no team. */
interface Party {
  readonly team: string | undefined;
  readonly topRole: string | undefined;
}

interface Evidence {
  /** The sum of the `EVIDENCE` weights. */
  weight: number;
  readonly failed: Owner[];
}

/** Returns, by agent id, the failures that placement adds for a service or job because others have failed there. */
export type Suspects = (owner: Owner) => ReadonlyMap<string, number>;

export function failuresKey(owner: Owner): string {
  return partKey(owner, 'failures');
}

export class Failures {
  private readonly world: World;
  /** The services and jobs whose `#failures` may have an entry younger than `FADE_MS`. Only those are searched. */
  private readonly owners: Set<Owner> = new Set();

  constructor(world: World) {
    this.world = world;
  }

  recordChanged(owner: Owner): void {
    this.owners.add(owner);
  }

  /** Returns the writes that record the step's outcomes, and the service's or job's failures by agent id after those writes. */
  after(
    owner: Owner,
    { outcomes = [], writes = [] }: EngineStep,
    nowMs: number,
  ): { readonly writes: Write[]; readonly counts: Map<string, number> } {
    const key = failuresKey(owner);
    const before = this.world.record<FailuresRecord>(key)?.value;
    const isDeleted = writes.some((write) => write.key === owner && write.value === null);
    const version = isDeleted ? undefined : this.versionOf(owner);
    const entries = version === undefined ? [] : this.withOutcomes(owner, outcomes, nowMs);
    const counts = new Map(entries.flatMap(({ id, failures }) => (failures > 0 ? [[id, failures]] : [])));
    if (JSON.stringify(entries) === JSON.stringify(before?.agents ?? [])) return { writes: [], counts };
    return { writes: [{ key, value: entries.length === 0 ? null : { version, agents: entries } }], counts };
  }

  /** Finds the agents on which several services or jobs have failed. One party's failures steer only that party's work. */
  suspects(nowMs: number): Suspects {
    const suspects = [...this.evidence(nowMs)].flatMap(([id, { weight, failed }]) => {
      if (weight < EVIDENCE.enough) return [];
      const parties = failed.map((owner) => this.partyOf(owner));
      return { id, parties, isForAll: parties.some((one) => !isSameParty(one, parties[0]!)) };
    });
    return (owner) => {
      const own = this.partyOf(owner);
      const avoided = suspects.filter(
        ({ isForAll, parties }) => isForAll || parties.some((one) => isSameParty(one, own)),
      );
      return new Map(avoided.map(({ id }) => [id, SUSPECT_FAILURES]));
    };
  }

  private partyOf(owner: Owner): Party {
    const { spec, grant } = this.world.record<Desired<Spec>>(owner)?.value ?? {};
    return { team: grant === UNRESTRICTED ? undefined : grant?.uidOwner, topRole: spec?.role.split('/')[0] };
  }

  private withOutcomes(owner: Owner, outcomes: NonNullable<EngineStep['outcomes']>, nowMs: number): Entry[] {
    const entries = new Map(this.entriesOf(owner, nowMs).map((entry) => [entry.id, entry]));
    const accused = outcomes.some(({ ok }) => ok) ? this.evidence(nowMs, owner) : null;
    for (const { agentId: id, ok } of outcomes) {
      const last = entries.get(id);
      entries.delete(id);
      if (!ok) {
        entries.set(id, { ...last, id, failures: (last?.failures ?? 0) + 1, atMs: nowMs });
        continue;
      }
      for (const entry of entries.values())
        if (entry.failures > 0) entries.set(entry.id, { ...entry, confirmed: true });
      if (accused!.has(id)) entries.set(id, { id, failures: 0, atMs: nowMs });
      else if (last?.failures === 0) entries.set(id, last);
      if (entries.size > AGENTS_KEPT) entries.delete(entries.keys().next().value!);
    }
    return [...entries.values()].slice(-AGENTS_KEPT);
  }

  /** Returns, by agent id, the evidence of the services and jobs that have failed there lately. */
  private evidence(nowMs: number, except?: Owner): Map<string, Evidence> {
    const ageOf = ({ atMs }: Entry): number => this.world.ageMs(atMs, nowMs);
    const clearedAgoMs = new Map<string, number>();
    const evidence: (Entry & { readonly owner: Owner })[] = [];
    for (const owner of this.owners) {
      const entries = this.entriesOf(owner, nowMs);
      if (entries.length === 0) this.owners.delete(owner);
      const failed = entries.filter(({ failures }) => failures > 0);
      // Count only confirmed failures, or a program's only one. A program that fails on several agents and runs well on none says
      // nothing about them.
      if (owner !== except)
        evidence.push(
          ...failed
            .filter(({ confirmed }) => confirmed ?? failed.length === 1)
            .map((one) => ({ ...one, owner })),
        );
      for (const entry of entries.filter(({ failures }) => failures === 0))
        clearedAgoMs.set(entry.id, Math.min(ageOf(entry), clearedAgoMs.get(entry.id) ?? Infinity));
    }
    const sums = new Map<string, Evidence>();
    for (const entry of evidence) {
      if (ageOf(entry) >= (clearedAgoMs.get(entry.id) ?? Infinity)) continue;
      const weight = entry.confirmed ? EVIDENCE.confirmed : EVIDENCE.unconfirmed;
      const sum = sums.get(entry.id) ?? { weight: 0, failed: [] };
      sum.weight += weight;
      sum.failed.push(entry.owner);
      sums.set(entry.id, sum);
    }
    return sums;
  }

  /** Returns the recent entries of a service or job. Unconfirmed failures of an earlier spec are dropped, as it may be fixed. */
  private entriesOf(owner: Owner, nowMs: number): Entry[] {
    const record = this.world.record<FailuresRecord>(failuresKey(owner))?.value;
    if (record === undefined) return [];
    const isCurrent = record.version === this.versionOf(owner);
    return record.agents.filter(
      ({ failures, atMs, confirmed = false }) =>
        (isCurrent || confirmed || failures === 0) && this.world.ageMs(atMs, nowMs) < FADE_MS,
    );
  }

  private versionOf(owner: Owner): number | undefined {
    return this.world.record<{ readonly version: number }>(owner)?.value.version;
  }
}

function isSameParty(a: Party, b: Party): boolean {
  return a.team === undefined || b.team === undefined ? a.topRole === b.topRole : a.team === b.team;
}
