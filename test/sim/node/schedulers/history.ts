import { must } from '../../../../lib/base/primitives/index.js';
import type { StateEvent, StateMachine } from '../../../../lib/consensus/state/index.js';
import {
  HEAD_NAMESPACE,
  OPEN_PHASES,
  PHASES,
  idsIn,
  keyOfId,
  parseNamespace,
  readHead,
  readTask,
  type SchedulerHead,
  type StoredTask,
  type TaskPhase,
  type TaskRecord,
} from '../../../../lib/platform/schedulers/records.js';
import { labelOf } from './graph.js';

/** One task, from its submission until its record is deleted. A task that runs again after `forget` is another one. */
export interface KnownTask {
  readonly id: string;
  readonly label: string;
  readonly createdAt: number;
  /** When the task got its result. */
  resultAt: number;
  deletedAt: number;
  phase: TaskPhase;
  record: TaskRecord;
  /** The record that has held the task's result, which stays here when the task expires. */
  result: TaskRecord | null;
}

/** One scheduler, from the creation of its head to its removal. A later scheduler of the same name is another one. */
export interface KnownScheduler {
  head: SchedulerHead;
  isGone: boolean;
  /** The tasks that have a record now, by their ids. */
  readonly tasks: Map<string, KnownTask>;
  /** Every task that has ever had a record, oldest first. */
  readonly everyTask: KnownTask[];
}

export interface HeadChange {
  readonly scheduler: KnownScheduler;
  readonly before: SchedulerHead | null;
}

/** `task` is as the command has left it. `before` is null for a new task. */
export interface TaskChange {
  readonly scheduler: KnownScheduler;
  readonly task: KnownTask;
  readonly before: Pick<KnownTask, 'phase' | 'record' | 'result'> | null;
}

/** What one command has done. */
export interface CommandEffects {
  readonly revision: number;
  readonly events: readonly StateEvent[];
  readonly heads: readonly HeadChange[];
  readonly tasks: readonly TaskChange[];
}

/** The schedulers as the committed log has them. Names that end in `At` are revisions. */
export class SchedulerHistory {
  readonly all: KnownScheduler[] = [];
  /** The revision of the restore, or 0 before it. */
  restoredAt = 0;
  private readonly state: StateMachine;
  private readonly byFramework = new Map<string, KnownScheduler>();

  constructor(state: StateMachine) {
    this.state = state;
  }

  /** The latest revision that any master has applied. */
  get revision(): number {
    return this.state.revision;
  }

  /** The time in the latest entry of the log. */
  get clockMs(): number {
    return this.state.clockMs;
  }

  /** Returns the latest scheduler with this name, unless the restore has taken it back. */
  named(name: string): KnownScheduler | undefined {
    const named = this.all.filter(({ head }) => head.name === name);
    return named.find(({ isGone }) => !isGone) ?? named.findLast(({ head }) => head.removing);
  }

  ofFramework(frameworkId: string): KnownScheduler {
    return must(this.byFramework.get(frameworkId), `no scheduler has the framework ${frameworkId}`);
  }

  /**
   * Follows one command of the entry that has just been applied. The state still has the values that the command wrote,
   * since each write of a head or a task is planned from the applied version before it.
   */
  follow(revision: number, events: readonly StateEvent[]): CommandEffects {
    const records = events.filter((event) => event.kind === 'record-changed');
    const heads = records.flatMap(({ namespace, key }) =>
      namespace === HEAD_NAMESPACE ? this.followHead(key) : [],
    );
    const tasks = new Map<string, TaskChange>();
    for (const { namespace, key } of records) {
      const { schedulerId, group = 'NOTES' } = parseNamespace(namespace) ?? {};
      if (group === 'NOTES' || tasks.has(key)) continue;
      const scheduler = this.all.find(({ head }) => head.id === schedulerId)!;
      tasks.set(key, this.followTask(scheduler, key, revision));
    }
    return { revision, events, heads, tasks: [...tasks.values()] };
  }

  /** Ends all tasks, and reads those of the snapshot as new ones. */
  restored(revision: number): void {
    const { state } = this;
    this.restoredAt = revision;
    for (const scheduler of this.all) {
      const head = readHead(state, keyOfId(scheduler.head.id));
      for (const task of scheduler.tasks.values()) task.deletedAt = revision;
      scheduler.tasks.clear();
      scheduler.isGone = head?.id !== scheduler.head.id;
      if (scheduler.isGone) continue;
      scheduler.head = head!;
      for (const id of PHASES.flatMap((phase) => [...idsIn(state, head!.id, phase)]))
        addTask(scheduler, readTask(state, head!.id, id)!, revision);
    }
  }

  private followHead(key: string): HeadChange {
    const head = readHead(this.state, key);
    const known = this.all.find((one) => !one.isGone && keyOfId(one.head.id) === key);
    const scheduler = known ?? { head: head!, isGone: false, tasks: new Map(), everyTask: [] };
    const before = known?.head ?? null;
    if (known === undefined) this.all.push(scheduler);
    if (head === null) scheduler.isGone = true;
    else scheduler.head = head;
    this.byFramework.set(scheduler.head.framework_id, scheduler);
    return { scheduler, before };
  }

  private followTask(scheduler: KnownScheduler, id: string, revision: number): TaskChange {
    const stored = readTask(this.state, scheduler.head.id, id);
    const task = scheduler.tasks.get(id);
    if (task === undefined) return { scheduler, task: addTask(scheduler, stored!, revision), before: null };
    const before = { ...task };
    if (stored === null) {
      task.deletedAt = revision;
      scheduler.tasks.delete(id);
    } else {
      task.phase = stored.phase;
      task.record = stored.record;
      task.result = resultIn(stored) ?? task.result;
      if (task.result !== null) task.resultAt = Math.min(task.resultAt, revision);
    }
    return { scheduler, task, before };
  }
}

function addTask({ tasks, everyTask }: KnownScheduler, stored: StoredTask, revision: number): KnownTask {
  const { id, phase, record } = stored;
  // A tombstone in a snapshot has no spec.
  const label = everyTask.find((one) => one.id === id)?.label ?? labelOf(record.spec.shell);
  const task = {
    id,
    label,
    phase,
    record,
    result: resultIn(stored),
    createdAt: revision,
    resultAt: OPEN_PHASES.includes(phase) ? Infinity : revision,
    deletedAt: Infinity,
  };
  tasks.set(id, task);
  everyTask.push(task);
  return task;
}

function resultIn({ phase, record }: StoredTask): TaskRecord | null {
  return phase === 'SUCCEEDED' || phase === 'FAILED' ? record : null;
}

export function tasksIn({ tasks }: KnownScheduler, ...phases: readonly TaskPhase[]): KnownTask[] {
  return [...tasks.values()].filter(({ phase }) => phases.includes(phase));
}
