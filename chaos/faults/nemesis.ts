import { setTimeout as pause } from 'node:timers/promises';
import type { Cluster } from '../cluster/cluster.js';
import type { History } from '../history/history.js';
import type { CaseName } from '../host-loss/evidence.js';
import type { Fault } from './fault.js';
import { overlapGroups, type FaultKind, type FaultPlan, type PlannedFault } from './plan.js';

/**
 * The period in which a fault affected the cluster: from its injection at `beginNs` until all masters served again at
 * `endNs`.
 */
export interface FaultWindow {
  readonly number: number;
  readonly kind: FaultKind | CaseName;
  readonly victims: readonly string[];
  readonly beginNs: number;
  readonly endNs: number;
}

/** A planned fault that has begun, with its chosen victims. */
interface ActiveFault {
  readonly planned: PlannedFault;
  readonly fault: Fault;
  readonly beginNs: number;
  /** The time of the heal, and the evidence that the fault took effect. Null until the fault is healed. */
  healed: { readonly atNs: number; readonly confirmed: string } | null;
}

/**
 * Creates a planned fault, and chooses its victims from the cluster's current state. It avoids the `taken` victims,
 * which an overlapping fault has.
 */
export type MakeFault = (planned: PlannedFault, taken: readonly string[]) => Promise<Fault>;

const SERVING_LIMIT_MS = 30_000;

/**
 * Injects the faults of a plan and records them in the history, like Jepsen's nemesis. It heals every fault, even after
 * an error or an interrupt.
 */
export class Nemesis {
  readonly windows: FaultWindow[] = [];
  /** A message for each fault that had no effect, or from which the cluster did not recover. */
  readonly failures: string[] = [];
  private readonly plan: FaultPlan;
  private readonly make: MakeFault;
  private readonly cluster: Pick<Cluster, 'awaitServing' | 'network'>;
  private readonly history: Pick<History, 'add' | 'now'>;
  private readonly progress: (line: string) => void;

  constructor(
    plan: FaultPlan,
    make: MakeFault,
    cluster: Pick<Cluster, 'awaitServing' | 'network'>,
    history: Pick<History, 'add' | 'now'>,
    progress: (line: string) => void,
  ) {
    this.plan = plan;
    this.make = make;
    this.cluster = cluster;
    this.history = history;
    this.progress = progress;
  }

  /**
   * Runs the plan until it is finished or `signal` is aborted. Errors are collected in `failures`. The plan stops after
   * a failed fault, because another fault on top of it could exceed what the cluster promises to tolerate.
   */
  async run(signal: AbortSignal): Promise<void> {
    this.history.add({ type: 'plan', data: this.plan });
    await sleepUnlessAborted(this.plan.warmUpMs, signal);
    for (const group of overlapGroups(this.plan)) {
      if (signal.aborted) return;
      await this.runGroup(group, signal);
      if (signal.aborted) return;
      if (this.failures.length > 0) return this.progress(`no more faults: ${this.failures.join('; ')}`);
      await sleepUnlessAborted(group.at(-1)!.quietMs, signal);
    }
  }

  /** Runs a group of overlapping faults. It waits for the cluster to recover only after all of them are healed. */
  private async runGroup(group: readonly PlannedFault[], signal: AbortSignal): Promise<void> {
    const begun: ActiveFault[] = [];
    const failedBefore = this.failures.length;
    try {
      await this.injectAndHealAll(group, begun, signal);
      if (this.failures.length > failedBefore || signal.aborted) return;
      const { planned } = begun.at(-1)!;
      await this.recordFailureOf(planned, this.cluster.awaitServing(SERVING_LIMIT_MS, signal));
      if (this.failures.length > failedBefore) return;
      const servingNs = this.history.now();
      for (const one of begun) await this.recordFailureOf(one.planned, this.recordRecovery(one, servingNs));
    } finally {
      for (const { fault } of begun) fault.close?.();
    }
  }

  /**
   * Injects and heals each fault of a group, starting each one `afterMs` after the previous one began. Resolves when
   * all are healed.
   */
  private async injectAndHealAll(
    [planned, ...others]: readonly PlannedFault[],
    begun: ActiveFault[],
    signal: AbortSignal,
  ): Promise<void> {
    const [next] = others;
    const later = async (): Promise<void> => {
      if (next === undefined) return;
      await sleepUnlessAborted(next.afterMs ?? 0, signal);
      if (!signal.aborted) await this.injectAndHealAll(others, begun, signal);
    };
    await this.recordFailureOf(planned!, this.begin(planned!, begun));
    const own = begun.find((one) => one.planned === planned);
    if (own === undefined) return;
    await Promise.all([this.recordFailureOf(planned!, this.injectAndHeal(own, signal)), later()]);
  }

  private async begin(planned: PlannedFault, begun: ActiveFault[]): Promise<void> {
    const { number, kind, durationMs } = planned;
    const taken = begun.flatMap(({ fault }) => fault.victims);
    const fault = await this.make(planned, taken);
    const { victims } = fault;
    const beginNs = this.history.add({ type: 'fault', data: { number, kind, victims, durationMs } });
    begun.push({ planned, fault, beginNs, healed: null });
  }

  private async injectAndHeal(one: ActiveFault, signal: AbortSignal): Promise<void> {
    const { fault, planned } = one;
    const { number, kind, durationMs } = planned;
    const heal = async (): Promise<void> => {
      const confirmed = await fault.heal();
      const atNs = this.history.add({ type: 'fault', data: { number, kind, healed: true, confirmed } });
      one.healed = { atNs, confirmed };
    };
    try {
      await fault.inject();
      await sleepUnlessAborted(durationMs, signal);
    } catch (error) {
      // Heal whatever was partly injected. The heal will probably fail too, so report only the original error.
      await heal().catch(() => this.cluster.network.healAll());
      throw error;
    }
    await heal().catch((error: unknown) => {
      this.cluster.network.healAll();
      throw error;
    });
  }

  /** Records that the fault is over and how the cluster recovered. All masters have served since `servingNs`. */
  private async recordRecovery(
    { planned, fault, beginNs, healed }: ActiveFault,
    servingNs: number,
  ): Promise<void> {
    const { number, kind, durationMs, afterMs } = planned;
    const { victims } = fault;
    const became = (await fault.over?.()) ?? null;
    const endNs = this.history.add({ type: 'fault', data: { number, kind, over: true, became } });
    this.windows.push({ number, kind, victims, beginNs, endNs });
    const where = afterMs === null ? '' : ` on top of ${number - 1}, ${afterMs} ms after it began`;
    this.progress(
      `${number}/${this.plan.faults.length} ${kind} of ${victims.join(', ')} for ${durationMs} ms${where}: ` +
        `${healed!.confirmed}; all masters serve ${Math.round((servingNs - healed!.atNs) / 1e6)} ms after the heal` +
        (became === null ? '' : `; ${became}`),
    );
  }

  /**
   * Awaits a step of a fault, and adds its error to `failures` instead of throwing. Callers check `failures` before
   * they continue.
   */
  private async recordFailureOf({ number, kind }: PlannedFault, step: Promise<void>): Promise<void> {
    await step.catch((error: unknown) => {
      const reason = error instanceof Error ? error.message : String(error);
      this.failures.push(`fault ${number} (${kind}): ${reason}`);
    });
  }
}

async function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  await pause(ms, undefined, { signal }).catch(() => undefined);
}
