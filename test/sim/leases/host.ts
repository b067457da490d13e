// A host with one copy set. The lease's rules are the product's; snapshots, plans and fences are a model of copies.proto.
import { between } from '../../../lib/base/primitives/random.js';
import {
  CopyGrants,
  ENFORCE_MS,
  NO_TERMS,
  RENEW_MS,
  asksToUnseal,
  grantEndMs,
  mayStartUser,
  mayWrite,
  newerNotice,
  stageAtAnnouncement,
  remainingShutdownStage,
  type CopyReport,
  type LeaseTerms,
  type ShutdownNotice,
  type ShutdownStage,
} from '../../../lib/workloads/leases/index.js';
import type { Cluster } from './cluster.js';
import { Process, TICK_MS } from './world.js';

const SNAPSHOT_MS = 3000;
const NOTICE_MS = 1000;
export const PROCESSES = ['agent', 'guard', 'supervisor'] as const;

export interface Plan {
  readonly epoch: number;
  readonly primary: string;
  readonly copies: readonly string[];
}

interface Snapshot {
  /** True time. */
  readonly takenMs: number;
  readonly wallMs: number;
  /** Undefined after a reboot. */
  monotonicMs: number | undefined;
}

export class Host {
  readonly name: string;
  isOn = true;
  isFrozen = false;
  isWriting = false;
  missesPlans = false;
  clockMs = 0;
  wallOffsetMs = 0;
  agent!: Process;
  guard!: Process;
  supervisor!: Process;

  // On disk.
  plan: Plan;
  epoch = 1;
  isPrimary: boolean;
  snapshot: Snapshot | undefined;
  stage: ShutdownStage | undefined;
  private notice: ShutdownNotice | undefined;
  private terms: LeaseTerms = NO_TERMS;

  // Until a reboot.
  private grants = { leaderUntilMs: 0, copiesUntilMs: {} as Record<string, number> };
  private copiedMs: Record<string, number> = {};

  // In the agent's process.
  /** A shutdown is. */
  isUnderWay = false;
  /** The copies that have the last snapshot. Undefined before the seal. */
  private flushed: Set<string> | undefined;
  private granted!: CopyGrants;
  private lastRequest = 0;

  private readonly cluster: Cluster;
  private readonly clockRate: number;

  constructor(cluster: Cluster, name: string, plan: Plan) {
    this.cluster = cluster;
    this.name = name;
    this.plan = plan;
    this.isPrimary = plan.primary === name;
    this.clockRate = between(cluster.world.random, 990, 1010) / 1000;
  }

  tick(): void {
    if (!this.isFrozen) this.clockMs += TICK_MS * this.clockRate;
    if (!this.isPrimary || this.cluster.world.nowMs % ENFORCE_MS !== 0) return;
    const { agent, guard, supervisor } = this;
    if (this.hasLease()) this.isWriting ||= agent.runs && supervisor.runs && mayStartUser(this.terms, this);
    else if (agent.runs || guard.runs || supervisor.runs) this.isWriting = false;
  }

  /** The users write for `graceMs` more. Only the seal keeps them from starting again. */
  shutDown(graceMs: number): void {
    if (!this.agent.runs || this.isUnderWay) return;
    this.isUnderWay = true;
    if (this.isPrimary) this.stage = stageAtAnnouncement(this.stage);
    this.agent.every(NOTICE_MS, () => this.tellCopies());
    this.agent.after(graceMs, () => {
      if (!this.isPrimary) return;
      this.isWriting = false;
      this.stage = 'sealed';
      this.flushed = new Set();
      this.sendSnapshots();
    });
  }

  powerOff(): void {
    this.isOn = this.isWriting = this.isFrozen = false;
    for (const kind of PROCESSES) this[kind].state = 'dead';
  }

  boot(): void {
    this.isOn = true;
    this.clockMs = 0;
    this.grants = { leaderUntilMs: 0, copiesUntilMs: {} };
    this.copiedMs = {};
    if (this.snapshot !== undefined) this.snapshot.monotonicMs = undefined;
    for (const kind of PROCESSES) this.start(kind);
  }

  start(kind: (typeof PROCESSES)[number]): void {
    const process = (this[kind] = new Process(this.cluster.world, this));
    if (kind === 'guard') process.every(RENEW_MS, () => this.askCopies());
    if (kind !== 'agent') return;
    this.isUnderWay = false;
    this.flushed = undefined;
    this.cluster.checks.returned(this);
    this.granted = new CopyGrants(this.clockMs);
    process.every(RENEW_MS, () => this.askLeader());
    process.every(SNAPSHOT_MS, () => this.sendSnapshots());
  }

  follow(plan: Plan): void {
    if (plan.epoch < this.epoch || this.missesPlans) return;
    if (this.isPrimary && plan.primary !== this.name) {
      if (plan.epoch === this.epoch) return;
      this.isPrimary = this.isWriting = false;
      this.terms = NO_TERMS;
      this.stage = this.flushed = undefined;
      this.copiedMs = {};
    }
    this.plan = plan;
    this.epoch = plan.epoch;
    if (this.isPrimary || plan.primary !== this.name || this.snapshot === undefined) return;
    this.cluster.checks.promoted(this, this.snapshot.takenMs);
    this.isPrimary = true;
    this.snapshot = undefined;
  }

  fence(epoch: number): void {
    if (!this.isPrimary) this.epoch = Math.max(this.epoch, epoch);
  }

  report(): CopyReport {
    const { snapshot, name: agentId, epoch, isPrimary } = this;
    const age = snapshot && {
      isEstimate: snapshot.monotonicMs === undefined,
      ageMs:
        snapshot.monotonicMs === undefined
          ? this.wallMs() - snapshot.wallMs
          : this.clockMs - snapshot.monotonicMs,
    };
    const notice = snapshot && this.notice;
    return { agentId, epoch, isPrimary, notice, ...this.granted.report(age, this.clockMs) };
  }

  private wallMs(): number {
    return this.cluster.world.nowMs + this.wallOffsetMs;
  }

  private hasLease(): boolean {
    return mayWrite(this.terms, this.grants, this.clockMs);
  }

  private lagsMs(): Record<string, number> {
    return Object.fromEntries(
      Object.entries(this.copiedMs).map(([name, atMs]) => [name, this.clockMs - atMs]),
    );
  }

  private askLeader(): void {
    if (!this.isPrimary) return;
    const { name: agentId, epoch, terms, clockMs: askedMs } = this;
    const request = { agentId, epoch, terms, lagsMs: asksToUnseal(this) ? {} : this.lagsMs() };
    const { isUnderWay, agent } = this;
    const leader = this.cluster.masters.reachedBy(agentId);
    const number = ++this.lastRequest;
    this.cluster.world.call<LeaseTerms>(
      this.agent,
      leader.process,
      (reply) => {
        // The masters hear nothing from an agent's stream once its next process has registered.
        if (agent === this.agent) leader.noteShutdown(this, isUnderWay, () => leader.renew(request, reply));
        else leader.renew(request, reply);
      },
      (given) => {
        if (number !== this.lastRequest || epoch !== this.epoch) return;
        this.terms = given;
        this.stage = remainingShutdownStage(given, this);
        this.grants.leaderUntilMs = grantEndMs(askedMs);
      },
    );
  }

  private askCopies(): void {
    const sentMs = this.clockMs;
    for (const name of this.terms.grantors) {
      const copy = this.cluster.host(name);
      const request = { epoch: this.epoch, lagMs: this.lagsMs()[name] };
      this.cluster.world.call<string>(
        this.guard,
        copy.agent,
        (reply) => {
          if (copy.plan.primary === this.name) reply(copy.granted.renew(copy, request, copy.clockMs));
        },
        (answer) => {
          if (answer === 'granted') this.grants.copiesUntilMs[name] = grantEndMs(sentMs);
        },
      );
    }
  }

  private tellCopies(): void {
    if (this.stage === undefined) return;
    const { world, checks } = this.cluster;
    const { epoch, agent } = this;
    for (const name of this.plan.copies) {
      const copy = this.cluster.host(name);
      const notice = { version: this.terms.version, isSealed: this.flushed?.has(name) === true };
      world.send(agent, copy.agent, () => {
        if (copy.isPrimary || copy.plan.primary !== this.name || copy.plan.epoch !== epoch) return;
        copy.notice = newerNotice(copy.notice, notice);
        if (agent === this.agent && copy.epoch === epoch) checks.announced(this, name);
      });
    }
  }

  private sendSnapshots(): void {
    if (!this.isPrimary) return;
    const { world } = this.cluster;
    const { epoch, clockMs, flushed } = this;
    const takenMs = world.nowMs;
    for (const name of this.plan.copies) {
      const copy = this.cluster.host(name);
      const snapshot = { takenMs, wallMs: copy.wallMs(), monotonicMs: copy.clockMs };
      world.call<boolean>(
        this.agent,
        copy.agent,
        (reply) => reply(copy.receive(this, epoch, snapshot)),
        (isKept) => {
          if (isKept && epoch === this.epoch) this.copiedMs[name] = clockMs;
          if (isKept) flushed?.add(name);
        },
      );
    }
  }

  private receive(from: Host, epoch: number, snapshot: Snapshot): boolean {
    if (epoch !== this.epoch || from.name !== this.plan.primary) return false;
    if (this.cluster.fullDisks.has(this) || snapshot.takenMs < (this.snapshot?.takenMs ?? 0)) return false;
    this.cluster.checks.received(this, epoch);
    this.snapshot = snapshot;
    return true;
  }
}
