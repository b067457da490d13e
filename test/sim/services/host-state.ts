import type { AgentId } from '../../../lib/base/primitives/index.js';
import type { AgentPlan } from './scenario.js';

/** What an agent's host is, and what has been wrong with it. */
export class HostState {
  readonly plan: AgentPlan;
  readonly name: string;
  readonly ip: string;
  id: AgentId | null = null;
  /** Nobody can bring it back. */
  isGone = false;
  /** Every launch fails. */
  isBroken = false;
  /** When it last could not hear the masters, or not start tasks; unlimited while it cannot. */
  silentMs = Infinity;
  brokenMs = -Infinity;
  /** When it last lacked the network or the power, with the time to register again; unlimited while it does. */
  partitionMs = -Infinity;
  /** What `partitionMs` was before the present loss. */
  partitionBeforeMs = -Infinity;
  /** When the network or the power was lost; null while it has both. */
  lostMs: number | null = null;
  /** Since when other hosts do not reach it either; null while they do. */
  isolatedMs: number | null = null;
  /** When it was last drained; unlimited while it is. */
  drainedMs = -Infinity;
  /** When each of its drains began. */
  readonly drainStartsMs: number[] = [];
  /** When its drain may kill its tasks. */
  drainDeadlineMs = Infinity;
  /** When its shutdown began; null unless one is under way. */
  stoppingMs: number | null = null;

  constructor(plan: AgentPlan, ip: string) {
    this.plan = plan;
    this.name = plan.name;
    this.ip = ip;
  }

  get cpus(): number {
    return this.plan.cpus ?? 4;
  }

  get memMb(): number {
    return this.cpus * 2048;
  }

  get diskMb(): number {
    return this.plan.disk ?? 10_000;
  }

  get isDrained(): boolean {
    return this.drainedMs === Infinity;
  }

  /** When it was last unfit for new tasks, for whatever reason. */
  get troubledMs(): number {
    return Math.max(this.silentMs, this.brokenMs, this.drainedMs);
  }

  field(name: string): string | undefined {
    return name === 'rack' ? this.plan.rack : this.name;
  }
}
