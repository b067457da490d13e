import { isDeepStrictEqual } from 'node:util';
import { appendAt } from '../../../base/primitives/index.js';
import { hasEnded } from '../../../client/internal/index.js';
import type { api, mesos } from '../../../protocol/wire/index.js';
import { Agenda } from './agenda.js';
import type { WorkloadCore, EngineStep, Write } from './core.js';
import { Deliveries } from './deliveries.js';
import { acknowledge, carryOut, type EffectsOutcome, type EffectsPlan } from './effects.js';
import { Failures, failuresKey, type Suspects } from './failures.js';
import { Granter, type GrantResults } from './grants.js';
import { bundleAccepts, type ObtainedLaunch } from './launches.js';
import type { PlacementMatch } from './matches.js';
import { LaunchPauses } from './pauses.js';
import type { UnmetWant } from './placement.js';
import { Planner, type PlannedRound, type QueuedGang } from './planner.js';
import type { EnginePorts } from './ports.js';
import { notePreemption } from './preemption.js';
import { ownerOfKey, splitOwner, type OwnerKind, type Owner } from './records.js';
import { UsageSampler } from './usage.js';
import { waitingKey, waitingWrites, type WaitingFindings } from './waiting.js';
import { Mirror, type Changes } from './world.js';

/** The most services and jobs whose writes, launches and kills may be under way at once. */
const BUSY_OWNERS = 256;
/** The delay before a step that threw, or a failed kill of a task that no record lists, is tried again. */
const PENALTY_MS = 5_000;

interface Answered {
  readonly obtained: ObtainedLaunch[];
  /** For each service or job, the allocator's reason for each of its tasks that was refused. */
  readonly refusals: Map<Owner, string[]>;
  /** For each job whose gang got its resources, the number of the run that the gang belongs to. */
  readonly started: Map<Owner, number>;
}

const NOTHING_ASKED: Answered = { obtained: [], refusals: new Map(), started: new Map() };

/** Steps the services and jobs, places their tasks and carries out the effects, for one leader's term. */
export class Engine {
  private readonly ports: EnginePorts;
  private readonly cores: Readonly<Partial<Record<OwnerKind, WorkloadCore>>>;
  private readonly world: Mirror = new Mirror();
  private readonly agenda: Agenda;
  private readonly planner: Planner;
  private readonly failures: Failures = new Failures(this.world);
  private readonly granter: Granter;
  private readonly pauses: LaunchPauses;
  private readonly sampler: UsageSampler;
  private readonly deliveries: Deliveries;
  /** The unacknowledged terminal status updates of each service or job. The masters keep those tasks until a step records them. */
  private readonly updates: Map<Owner, mesos.TaskStatus[]> = new Map();
  private readonly orphans: Set<string> = new Set();
  /** The services and jobs that were part of a refused ACCEPT. Each gets an ACCEPT of its own, to find the one at fault. */
  private readonly suspects: Set<Owner> = new Set();
  private isConnected = false;
  /** Whether `connected` was ever called. The stopwatch must not start before that. */
  private hasConnected = false;
  private scheduled = false;
  private inRound = false;
  private readsCapacities = false;

  constructor(ports: EnginePorts, cores: Readonly<Partial<Record<OwnerKind, WorkloadCore>>>) {
    this.ports = ports;
    this.cores = cores;
    this.agenda = new Agenda(ports, () => this.schedule());
    this.planner = new Planner(
      ports,
      this.world,
      () => this.schedule(),
      (owner) => this.agenda.add(owner),
    );
    this.granter = new Granter(ports, this.world.stopwatch);
    this.pauses = new LaunchPauses(ports.timers, (owner) => this.agenda.add(owner));
    this.deliveries = new Deliveries(ports, this.world.deliveries, (owner) => this.agenda.add(owner));
    this.sampler = new UsageSampler(ports, this.world.stopwatch, (usages, owners) => {
      this.world.usages = usages;
      for (const owner of owners) this.agenda.add(owner);
    });
  }

  changed(changes: Changes): void {
    // Read the clock first, since the times in these changes may be from after a step of the wall clock.
    if (this.isConnected) this.world.stopwatch.read(this.ports.clock);
    // Report these changes to the planner, since the allocator does not track network membership, silence, `copyHost` or teams.
    for (const [id, agent] of changes.agents) {
      const before = this.world.agent(id);
      if (
        !isDeepStrictEqual(
          [agent?.network, agent?.silence, agent?.copyHost, agent?.teamReservations],
          [before?.network, before?.silence, before?.copyHost, before?.teamReservations],
        )
      )
        this.planner.agentChanged(id);
    }
    this.planner.networkStart.note(changes.agents);
    // Apply changes of `#waiting` and `#failures` separately, so that these writes of the engine's own cause no step.
    const isOwn = ([key]: Changes['records'][number]): boolean =>
      key === waitingKey(ownerOfKey(key)) || key === failuresKey(ownerOfKey(key));
    this.world.apply({ records: changes.records.filter(isOwn), tasks: [], agents: [] });
    const { owners, orphans } = this.world.apply({
      ...changes,
      records: changes.records.filter((record) => !isOwn(record)),
    });
    for (const [key] of changes.records) {
      const owner = ownerOfKey(key);
      if (key === failuresKey(owner)) this.failures.recordChanged(owner);
      if (key !== owner) continue;
      this.granter.forget(owner);
      this.pauses.forget(owner);
    }
    for (const owner of owners) {
      this.planner.changed(owner);
      this.agenda.changed(owner);
    }
    if (changes.agents.length > 0) this.agenda.changed('agents');
    for (const id of orphans) this.orphans.add(id);
    if (orphans.length > 0) this.schedule();
  }

  connected(): void {
    this.isConnected = this.hasConnected = true;
    this.world.stopwatch.read(this.ports.clock);
    this.planner.stirred();
    for (const owner of this.world.owners()) this.agenda.add(owner);
    this.schedule();
  }

  disconnected(): void {
    this.isConnected = false;
  }

  /** Notes that the allocator may now grant more than when it was last asked, so that waiting tasks are placed again. */
  stirred(): void {
    this.planner.stirred();
  }

  confirmed(routes: api.ConfirmRoutesRequest): void {
    const { world } = this;
    world.balancers.confirm(
      routes,
      this.hasConnected ? world.ledMs(world.stopwatch.read(this.ports.clock)) : 0,
    );
    const claim = world.claimOf(routes.id);
    if (claim !== null && claim.value.balancerTaskId === undefined) this.agenda.add(ownerOfKey(claim.key));
    this.agenda.changed('balancers');
  }

  updated(status: mesos.TaskStatus): void {
    const claim = hasEnded(status.state) ? this.world.claimOf(status.task_id.value) : null;
    if (claim === null) return acknowledge(this.ports, status);
    this.keepUpdates(ownerOfKey(claim.key), [status]);
    this.agenda.add(ownerOfKey(claim.key));
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    if (!this.inRound) this.ports.timers.soon(() => void this.run());
  }

  private async run(): Promise<void> {
    this.scheduled = false;
    if (!this.isConnected) return;
    this.inRound = true;
    await this.round();
    this.inRound = false;
    if (this.scheduled) this.ports.timers.soon(() => void this.run());
  }

  /** Steps the due services and jobs, and places their tasks. It awaits the launches, so that the next round counts them. */
  private async round(): Promise<void> {
    const { planner, agenda, world } = this;
    const roles = planner.roles();
    if (roles.length === 0 && this.readsCapacities) await planner.survey(roles);
    const isSurveyed = roles.length > 0 && (await planner.survey(roles));
    if (!this.isConnected) return;
    const plans = new Map<Owner, EffectsPlan>();
    for (const owner of agenda.take(BUSY_OWNERS)) {
      const plan = this.planStep(owner);
      if (plan !== null) plans.set(owner, plan);
    }
    if (roles.length === 0 && planner.roles().length > 0) this.schedule();
    this.killOrphans();
    const suspects = (): Suspects => this.failures.suspects(world.stopwatch.read(this.ports.clock));
    const planned = isSurveyed ? planner.plan((owner) => agenda.isSettled(owner), suspects) : null;
    await this.perform(plans, planned);
  }

  /** Steps a service or job, and returns the effects to carry out, or null if there are none. */
  private planStep(owner: Owner): EffectsPlan | null {
    // Forget a deleted service or job here and not at its deletion, since a launch may be refused after the deletion.
    if (this.world.record(owner) === null) {
      this.suspects.delete(owner);
      this.pauses.forget(owner);
    }
    const step = this.step(owner);
    if (step === null) {
      this.planner.stepped(owner, null);
      return null;
    }
    const { kills = [], wants = [], gangs = [], partial = false } = step;
    const failures = this.failures.after(owner, step, this.world.stopwatch.read(this.ports.clock));
    const isWanting = wants.length + gangs.length > 0 && !this.pauses.has(owner);
    this.planner.stepped(owner, isWanting ? { owner, step, failures: failures.counts } : null);
    const writes = [...(step.writes ?? []), ...failures.writes];
    if (wants.length + gangs.length === 0) writes.push(...this.waitingWrites(owner, { reasons: [] }));
    const updates = partial ? [] : (this.updates.get(owner) ?? []);
    if (!partial) this.updates.delete(owner);
    return writes.length + kills.length + updates.length > 0 ? { writes, kills, updates } : null;
  }

  private step(owner: Owner): EngineStep | null {
    const { kind, name } = splitOwner(owner);
    const nowMs = this.world.stopwatch.read(this.ports.clock);
    try {
      const step = this.cores[kind]?.(name, this.world, nowMs) ?? {};
      this.agenda.stepped(owner, step);
      this.readsCapacities ||= step.readsCapacities === true;
      this.sampler.measure(owner, step.measures ?? []);
      this.deliveries.want(owner, step.deliveries ?? []);
      return step;
    } catch (error) {
      // Catch the error, since a fault in one service or job must not stop the others.
      this.ports.logger.error({ owner, why: error instanceof Error ? error.stack : error }, 'a step failed');
      this.agenda.stepped(owner, { wakeAtMs: nowMs + PENALTY_MS });
      return null;
    }
  }

  private async perform(plans: Map<Owner, EffectsPlan>, planned: PlannedRound | null): Promise<void> {
    const { planner } = this;
    const { matches = [], unmet = null, queued = [], kept = [] } = planned ?? {};
    const { made, faults, waitsMs } = this.granter.grant(matches);
    const matched = new Set(matches.map(({ owner }) => owner));
    for (const owner of matched) extend(plans, owner);
    const findings = this.review(plans, unmet ?? [], queued);
    for (const [owner, found] of findings) {
      const writes = matched.has(owner) ? [] : this.waitingWrites(owner, found);
      if (writes.length > 0) extend(plans, owner).writes.push(...writes);
    }
    // Note the records' versions now, since they may change while the allocator is asked.
    const written = [...plans.values(), ...made.values()].flatMap(({ writes }) => writes);
    const versions = new Map(written.map(({ key }) => [key, this.versionOf(key)]));
    for (const owner of plans.keys()) this.agenda.begin(owner);
    const asked = matches.filter((match) => made.has(match));
    const { obtained, refusals, started } =
      planned === null ? NOTHING_ASKED : await this.obtain(plans, asked, made, kept);
    const launching = new Set(obtained.map(({ owner }) => owner));
    for (const owner of refusals.keys()) planner.wasRefused(owner, !launching.has(owner));
    for (const owner of unmet === null ? [] : matched) {
      const found = findings.get(owner);
      const reasons = [...(refusals.get(owner) ?? []), ...(found?.reasons ?? [])];
      const gangs = (found?.gangs ?? []).filter(({ run }) => run !== started.get(owner));
      if (reasons.length > 0 || (launching.has(owner) && !this.suspects.has(owner)))
        plans.get(owner)!.writes.push(...this.waitingWrites(owner, { ...found, reasons, gangs }));
    }

    const pending = new Set([...plans.keys()].filter((owner) => planner.demandOf(owner) !== undefined));
    await new Promise<void>((resolve) => {
      const versionOf = (key: string): number => versions.get(key) ?? this.versionOf(key);
      carryOut(this.ports, versionOf, plans, bundleAccepts(obtained, this.suspects), (owner, outcome) => {
        if (!outcome.committed) this.keepUpdates(owner, plans.get(owner)!.updates);
        const message = faults.get(owner);
        const refusal = message === undefined ? outcome.refusal : { message, shared: false };
        this.finished(owner, { ...outcome, refusal }, waitsMs.get(owner));
        if (pending.delete(owner) && pending.size === 0) resolve();
      });
      if (pending.size === 0) resolve();
    });
  }

  /**
   * Asks the allocator for the matches' resources, and adds the writes of the granted matches to
   * their plans. Each match is a request of its own, so that fair share is checked task by task.
   */
  private async obtain(
    plans: ReadonlyMap<Owner, EffectsPlan>,
    matches: readonly PlacementMatch[],
    made: GrantResults['made'],
    kept: NonNullable<PlannedRound['kept']>,
  ): Promise<Answered> {
    const requests = matches.map(({ role, parts }) => ({ role, parts }));
    const answers = await this.ports.obtain(this.planner.roles(), requests, kept);
    const answered: Answered = { obtained: [], refusals: new Map(), started: new Map() };
    for (const [i, match] of matches.entries()) {
      const { owner, role, parts, gang } = match;
      const answer = answers[i]!;
      if (answer.kind === 'refused') {
        for (let task = 0; task < (gang?.count ?? 1); task++)
          appendAt(answered.refusals, owner, answer.reason);
        continue;
      }
      const { writes, operations } = made.get(match)!;
      plans.get(owner)!.writes.push(...writes);
      for (const [part, { agentId }] of parts.entries()) {
        this.planner.holds.granted(owner, agentId);
        const offerIds = [answer.offerIds[part]!];
        answered.obtained.push({ owner, agentId, role, offerIds, operations: operations[part]! });
      }
      if (gang === undefined) continue;
      answered.started.set(owner, gang.run);
      this.planner.gangGranted(owner, gang);
    }
    return answered;
  }

  private finished(
    owner: Owner,
    { pauseMs, launched, refusal }: EffectsOutcome,
    waitMs: number | undefined,
  ): void {
    if (refusal !== null) this.suspects.add(owner);
    else if (launched) {
      this.suspects.delete(owner);
      this.pauses.forget(owner);
    }
    let reason: string;
    if (refusal?.shared === false) {
      this.ports.logger.warn({ owner, why: refusal.message }, 'a launch was refused');
      this.pauses.penalize(owner);
      reason = `the launch was refused: ${refusal.message}`;
    } else if (waitMs !== undefined) {
      this.pauses.pause(owner, waitMs);
      reason = 'its templates are slow to render, so its launches take turns';
    } else return this.agenda.end(owner, pauseMs);
    const obstacle = refusal?.shared === false ? 'refusal' : undefined;
    const writes = this.waitingWrites(owner, { reasons: [reason], obstacle });
    const plans = new Map([[owner, { writes, kills: [], updates: [] }]]);
    carryOut(
      this.ports,
      (key) => this.versionOf(key),
      plans,
      [],
      () => this.agenda.end(owner, pauseMs),
    );
  }

  /** Adds the kills of preempted tasks to `plans`. Returns, for each service or job, why its unplaced tasks and gangs wait. */
  private review(
    plans: Map<Owner, EffectsPlan>,
    unmet: readonly UnmetWant[],
    queued: readonly QueuedGang[],
  ): Map<Owner, WaitingFindings> {
    const [wants, gangs] = [new Map<Owner, UnmetWant[]>(), new Map<Owner, QueuedGang[]>()];
    for (const one of unmet) appendAt(wants, one.request.owner, one);
    for (const one of queued) appendAt(gangs, one.owner, one);
    const findings = new Map<Owner, WaitingFindings>();
    for (const owner of new Set([...wants.keys(), ...gangs.keys()])) {
      const [all = [], inQueue = []] = [wants.get(owner), gangs.get(owner)];
      const holds = all.flatMap(({ hold }) => hold ?? []);
      if (holds.length > 0) this.planner.holds.renew(owner, holds);
      const kills = [...all, ...inQueue].flatMap(({ victims }) => victims);
      if (kills.length > 0) {
        this.ports.logger.info({ owner, tasks: kills }, 'preempting tasks');
        notePreemption(this.world, owner, kills);
        const plan = extend(plans, owner);
        plans.set(owner, { ...plan, kills: [...plan.kills, ...kills] });
      }
      findings.set(owner, {
        reasons: [
          ...all.flatMap(({ reason, request }) => Array<string>(request.count).fill(reason)),
          ...inQueue.flatMap(({ entry, fits }) => Array<string>(fits ? 0 : entry.members).fill(entry.reason)),
        ],
        obstacle: all.every(({ willFit }) => willFit) ? undefined : 'room',
        explain: all[0]?.explain,
        gangs: inQueue.map(({ entry }) => entry),
        keptFor: [...new Set(all.flatMap(({ keptFor = [] }) => keptFor))],
      });
    }
    return findings;
  }

  private versionOf(key: string): number {
    return this.world.record(key)?.version ?? 0;
  }

  private waitingWrites(owner: Owner, findings: WaitingFindings): Write[] {
    return waitingWrites(this.world, owner, findings, this.ports.clock.wallMs());
  }

  private keepUpdates(owner: Owner, updates: readonly mesos.TaskStatus[]): void {
    this.updates.set(owner, [...(this.updates.get(owner) ?? []), ...updates]);
  }

  private killOrphans(): void {
    for (const id of this.orphans) {
      if (this.world.task(id)?.terminal !== false || this.world.claimOf(id) !== null) continue;
      this.ports.kill(id).catch(() => {
        this.orphans.add(id);
        this.ports.timers.after(PENALTY_MS, () => this.schedule());
      });
    }
    this.orphans.clear();
  }
}

function extend(plans: Map<Owner, EffectsPlan>, owner: Owner): EffectsPlan {
  const plan = plans.get(owner) ?? { writes: [], kills: [], updates: [] };
  plans.set(owner, plan);
  return plan;
}
