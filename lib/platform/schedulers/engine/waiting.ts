import { countsTasks } from '../../../client/placement/index.js';
import type { StoredTask } from '../records.js';
import { placementRequestOf } from '../spec.js';
import { FitTree, outranks, type Needs, type Ranked } from './fit-tree.js';

/** How long a task without a time limit is assumed to run, in order to keep it off agents whose maintenance is due. */
const ASSUMED_DURATION_MS = 3_600_000;

export interface WaitingTask extends Ranked {
  readonly id: string;
  readonly kind: TaskKind;
}

/**
 * A group of waiting tasks that differ only in priority, age and `Needs`. If an agent refuses one of them for a reason
 * other than its `Needs`, it refuses them all.
 */
export interface TaskKind {
  readonly key: string;
  readonly tasks: FitTree<WaitingTask>;
  /** Whether these tasks have a constraint that depends on the running tasks, such as UNIQUE. */
  readonly counts: boolean;
  size: number;
  /**
   * This group's item in the tree of all groups: its first task's priority and sequence, and its tasks' minimum needs. Null
   * while the group is empty or parked.
   */
  entry: (Ranked & { readonly kind: TaskKind }) | null;
  /** When a task of this group was last placed, or else when the group got its first task. */
  movedMs: number;
  /** Why this group's tasks could not use the latest offers, or empty. */
  refusal: string;
}

/**
 * The tasks of one scheduler that wait for an offer. Finding the next task to place does not scan those that do not
 * fit.
 */
export class WaitingIndex {
  private readonly byId: Map<string, WaitingTask> = new Map();
  private readonly kinds: Map<string, TaskKind> = new Map();
  private readonly order: FitTree<NonNullable<TaskKind['entry']>> = new FitTree();
  /** The groups of similar tasks that placement leaves out for now, because they could not use the latest offers. */
  readonly parked: Set<TaskKind> = new Set();
  private countingKinds = 0;

  /** Whether any task waits in a group that placement has not set aside. */
  get hasCandidates(): boolean {
    return this.order.least !== null;
  }

  get hasCountingConstraints(): boolean {
    return this.countingKinds > 0;
  }

  add({ id, record }: StoredTask, nowMs: number): void {
    const { spec, sequence } = record;
    const { disk = 0, ...scalars } = spec.scalars;
    const counts = placementRequestOf(spec).constraints!.some(countsTasks);
    const key = JSON.stringify([
      [spec.role, spec.constraints, counts && spec.group, spec.volumes, spec.ports, scalars],
      [...new Set(record.failed_on)].sort(),
      // Group by the ratio of memory to cpus too. Otherwise a subtree's minimum cpus and memory could fit where no one task
      // does.
      Math.round(Math.log2(spec.mem_mb / spec.cpus)),
    ]);
    const kind = this.kinds.get(key) ?? this.addKind(key, counts, nowMs);
    const milli = (amount: number): number => Math.round(amount * 1000);
    const needs: Needs = [
      milli(spec.cpus),
      milli(spec.mem_mb),
      milli(disk),
      spec.timeout_ms || ASSUMED_DURATION_MS,
    ];
    const task = { id, kind, priority: spec.priority, sequence, needs };
    this.byId.set(id, task);
    kind.tasks.add(task);
    kind.size++;
    this.unpark(kind);
  }

  delete(id: string): void {
    const task = this.byId.get(id);
    if (task === undefined) return;
    const { kind } = task;
    this.byId.delete(id);
    kind.tasks.delete(task);
    if (--kind.size === 0) {
      this.kinds.delete(kind.key);
      this.parked.delete(kind);
      this.countingKinds -= Number(kind.counts);
    }
    this.rank(kind);
  }

  park(kind: TaskKind): void {
    if (kind.size > 0) this.parked.add(kind);
    this.rank(kind);
  }

  unpark(kind: TaskKind): void {
    this.parked.delete(kind);
    this.rank(kind);
  }

  mayFit(fits: (needs: Needs) => boolean): boolean {
    return this.order.find(fits) !== null;
  }

  /** Returns the first task that fits, by priority and age. `fitsKind` narrows `fits` for a group; null skips it. */
  next(
    fits: (needs: Needs) => boolean,
    fitsKind: (kind: TaskKind) => ((needs: Needs) => boolean) | null,
  ): WaitingTask | null {
    let best: WaitingTask | null = null;
    this.order.find(fits, (entry) => {
      if (best !== null && outranks(best, entry)) return true;
      const narrowed = fitsKind(entry.kind);
      const task = narrowed && entry.kind.tasks.find(narrowed);
      if (task !== null && (best === null || outranks(task, best))) best = task;
      return false;
    });
    return best;
  }

  /** Returns the first `limit` groups of tasks that await placement, followed by parked groups, up to twice `limit` in all. */
  someKinds(limit: number): TaskKind[] {
    const kinds: TaskKind[] = [];
    this.order.find(
      () => true,
      ({ kind }) => kinds.push(kind) === limit,
    );
    for (const kind of this.parked) if (kinds.push(kind) >= 2 * limit) break;
    return kinds;
  }

  private addKind(key: string, counts: boolean, nowMs: number): TaskKind {
    const kind = {
      key,
      tasks: new FitTree<WaitingTask>(),
      counts,
      size: 0,
      entry: null,
      movedMs: nowMs,
      refusal: '',
    };
    this.kinds.set(key, kind);
    this.countingKinds += Number(counts);
    return kind;
  }

  private rank(kind: TaskKind): void {
    if (kind.entry !== null) this.order.delete(kind.entry);
    const first = this.parked.has(kind) ? null : kind.tasks.first;
    kind.entry = first && {
      priority: first.priority,
      sequence: first.sequence,
      needs: kind.tasks.least!,
      kind,
    };
    if (kind.entry !== null) this.order.add(kind.entry);
  }
}
