import type { EngineStep, WatchSubject, Want, Write } from '../engine/core.js';
import { isHeard, type World } from '../engine/world.js';
import { conditionOf, type Condition } from './condition.js';
import { ServiceRecords, type Instance } from './records.js';

/** After this many writes, a step leaves further changes of instances to the next step, so that its commit stays small. */
const WRITES_PER_STEP = 500;

/** An instance's record together with the state derived from its tasks, during one step. */
export interface ServiceMember extends Condition {
  instance: Instance;
}

/** Collects the writes, kills and requests for resources (wants) of one step of one service. */
export class Pass {
  readonly world: World;
  readonly nowMs: number;
  readonly records: ServiceRecords;
  readonly wants: Want[] = [];
  readonly kills: string[] = [];
  readonly notes: string[] = [];
  readonly watches: WatchSubject[] = [];
  readonly uncounted: Set<string> = new Set();
  /** The ids of stopped instances that must not be killed yet, because a load balancer has not confirmed the stop. */
  readonly held: Set<string> = new Set();
  readonly outcomes: NonNullable<EngineStep['outcomes']>[number][] = [];
  /** The service's instances, oldest first. */
  members: ServiceMember[];
  /** The instances at the start of the step, including those whose records the step deletes. */
  readonly found: readonly ServiceMember[];
  private readonly writes: Map<string, object | null> = new Map();
  private wakeAtMs = Infinity;

  constructor(name: string, world: World, nowMs: number) {
    this.world = world;
    this.nowMs = nowMs;
    this.records = new ServiceRecords(world, name);
    this.members = this.records
      .instances()
      .map((instance) => ({ instance, ...conditionOf(world, instance) }));
    this.found = this.members;
  }

  get isFull(): boolean {
    return this.writes.size >= WRITES_PER_STEP;
  }

  write(...writes: readonly Write[]): void {
    for (const { key, value } of writes) this.writes.set(key, value);
  }

  isWritten(key: string): boolean {
    return this.writes.has(key);
  }

  /** Whether `durationMs` have passed since `stampMs`. If not, it schedules a step of the service for that time. */
  hasAged(stampMs: number, durationMs: number): boolean {
    const leftMs = durationMs - this.world.ageMs(stampMs, this.nowMs);
    return this.isOver(leftMs);
  }

  /** Like `hasAged`, tests whether `durationMs` have passed since `stampMs`, but counts only the time under this leader. */
  hasLasted(stampMs: number, durationMs: number): boolean {
    return this.hasAged(stampMs, durationMs) && this.isOver(durationMs - this.world.ledMs(this.nowMs));
  }

  stepAgainIn(delayMs: number): void {
    this.wakeAtMs = Math.min(this.wakeAtMs, this.nowMs + Math.ceil(delayMs));
  }

  /** Whether the masters hear from the instance's agent, so that its tasks' states are current. */
  isHeardFrom({ instance }: ServiceMember): boolean {
    return isHeard(this.world.agent(instance.agentId));
  }

  /** Whether the masters have lost the instance while other hosts still reach its host, and may send it traffic. */
  servesUnheard({ instance, phase }: ServiceMember): boolean {
    const isReached = this.world.agent(instance.agentId)?.silence?.peers === 'reached';
    return isReached && phase === 'unreachable' && instance.readyMs !== undefined;
  }

  update(member: ServiceMember, changes: Partial<Instance>): void {
    if (this.isFull) return;
    member.instance = { ...member.instance, ...changes };
    this.write({ key: this.records.keyOf('instance', member.instance.id), value: member.instance });
  }

  /** Takes the instance out of discovery. It is killed after the drain delay, or at once if it was never ready or is not running. */
  stop(member: ServiceMember, drainDelaySeconds: number): void {
    if (member.instance.killAtMs !== undefined) return;
    const hadTraffic =
      member.phase === 'running' && (member.passing || member.instance.readyMs !== undefined);
    const delayMs = hadTraffic ? Math.round(drainDelaySeconds * 1000) : 0;
    this.update(member, { killAtMs: this.nowMs + delayMs, stoppedMs: this.nowMs });
  }

  /** Deletes the instance's record. The engine kills those of its tasks that are alive. */
  forget(member: ServiceMember): void {
    this.write({ key: this.records.keyOf('instance', member.instance.id), value: null });
    this.members = this.members.filter((one) => one !== member);
  }

  finish(more: Pick<EngineStep, 'deliveries' | 'measures' | 'readsCapacities'> = {}): EngineStep {
    for (const member of this.members) {
      const { phase, tasks } = member;
      if (phase !== 'ending' && !this.hasDrained(member)) continue;
      this.kills.push(...tasks.filter((task) => !task.terminal && !task.killRequested).map(({ id }) => id));
    }
    const { wants, kills, watches, uncounted, outcomes } = this;
    const writes = [...this.writes].map(([key, value]) => ({ key, value }));
    const wakeAtMs = this.wakeAtMs === Infinity ? null : this.wakeAtMs;
    return { writes, kills, wants, watches, uncounted, outcomes, wakeAtMs, ...more };
  }

  /** Whether a stopped instance's drain delay is over, so that it may be killed. A new leader starts the delay again. */
  private hasDrained({
    instance: { id, killAtMs, stoppedMs, unroutedMs },
    phase,
    passing,
  }: ServiceMember): boolean {
    if (killAtMs === undefined || this.held.has(id)) return false;
    const drainMs = (this.records.desired()?.spec.drainDelay ?? 0) * 1000;
    const sinceMs = stoppedMs ?? killAtMs - drainMs;
    // Do not kill until the stop is committed, since the instance may still become ready and get traffic before then.
    const stored = this.world.record<Instance>(this.records.keyOf('instance', id))?.value;
    if (drainMs > 0 && stored?.killAtMs === undefined) return false;
    const delayMs = killAtMs - sinceMs || (passing ? drainMs : 0);
    return phase === 'running'
      ? this.hasLasted(unroutedMs ?? sinceMs, delayMs)
      : this.hasAged(sinceMs, delayMs);
  }

  private isOver(leftMs: number): boolean {
    if (leftMs > 0) this.stepAgainIn(leftMs);
    return leftMs <= 0;
  }
}

/** Whether the instance has not been told to stop, and is not ending by itself. */
export function isActive({ instance, phase }: ServiceMember): boolean {
  return instance.killAtMs === undefined && phase !== 'ending' && phase !== 'ended';
}

/**
 * Whether the instance waits on its draining agent for that agent's volumes to leave first. It tests `evictedMs` too, since
 * records of release 0.4.0 keep `deferredMs`.
 */
export function isDeferred({ deferredMs, evictedMs }: Instance): boolean {
  return deferredMs !== undefined && evictedMs === undefined;
}
