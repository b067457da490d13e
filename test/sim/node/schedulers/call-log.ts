import { must } from '../../../../lib/base/primitives/index.js';
import type { TaskGraph, TaskPlan } from './graph.js';
import type { KnownScheduler, SchedulerHistory } from './history.js';

/** What the checkers know of one run of a program. Names that end in `At` are revisions, and Infinity before the event. */
export interface ProgramRun {
  readonly name: string;
  readonly graph: TaskGraph;
  readonly isReplica: boolean;
  readonly spawnedAt: number;
  readonly calls: ProgramCall[];
  /** As its `open` has it. */
  replicaId: string;
  /** Set when `start` or `connect` resolves. */
  scheduler: KnownScheduler | null;
  /** Whether another replica has taken over from it, perhaps before its `start` resolved. */
  wasDeposed: boolean;
  /** When another replica or a restore made what the program has read stale. */
  staleAt: number;
  exitedAt: number;
}

export interface ProgramCall {
  readonly run: ProgramRun;
  readonly kind: 'run' | 'submit' | 'result' | 'cancel' | 'forget' | 'finish' | 'remove' | 'write';
  /** The label of its task, or empty. */
  readonly label: string;
  readonly beganAt: number;
  /** Whether the program has made it in the turn in which it got a result. */
  isReaction: boolean;
  /** Whether only the active replica may cause its effect. */
  isFenced: boolean;
  settledAt: number;
  /** Like `settledAt`, unless the call has failed. */
  answeredAt: number;
}

/** Returns the rule that a stale program breaks if it goes on. */
export function ruleOfStale({ staleAt }: ProgramRun, { restoredAt }: SchedulerHistory): string {
  return staleAt === restoredAt ? 'scheduler-restore' : 'scheduler-fence';
}

/** The programs' calls of the SDK, so that each change in the log can be traced to one. */
export class CallLog {
  readonly runs: ProgramRun[] = [];
  private readonly history: SchedulerHistory;
  /** By the name of the scheduler and the label. */
  private readonly plans = new Map<string, TaskPlan>();

  constructor(history: SchedulerHistory) {
    this.history = history;
  }

  spawn(name: string, graph: TaskGraph, isReplica: boolean): ProgramRun {
    const unknown = { replicaId: '', scheduler: null, staleAt: Infinity, exitedAt: Infinity };
    const spawnedAt = this.history.revision;
    const run = { name, graph, isReplica, spawnedAt, calls: [], wasDeposed: false, ...unknown };
    this.runs.push(run);
    return run;
  }

  begin(run: ProgramRun, kind: ProgramCall['kind'], plan?: TaskPlan): ProgramCall {
    if (plan !== undefined) this.plans.set(`${run.graph.name} ${plan.label}`, plan);
    const times = { beganAt: this.history.revision, settledAt: Infinity, answeredAt: Infinity };
    const call = {
      run,
      kind,
      label: plan?.label ?? '',
      isReaction: false,
      isFenced: run.isReplica,
      ...times,
    };
    run.calls.push(call);
    return call;
  }

  find(scheduler: KnownScheduler, kinds: readonly ProgramCall['kind'][], label: string = ''): ProgramCall[] {
    return this.runs
      .filter((run) => run.scheduler === scheduler)
      .flatMap(({ calls }) => calls.filter((call) => kinds.includes(call.kind) && call.label === label));
  }

  /** Returns whether a task must be held back: only its result matters, and the active replica has not asked for it. */
  isUnwanted(scheduler: KnownScheduler, label: string): boolean {
    const { isDerived, withLaunch, withResult } = this.planOf(scheduler, label);
    const isAsked = this.find(scheduler, ['run'], label).some(
      ({ run }) => run.replicaId === scheduler.head.replica_id,
    );
    return isDerived && !withLaunch && !withResult && !isAsked;
  }

  planOf({ head }: KnownScheduler, label: string): TaskPlan {
    return must(this.plans.get(`${head.name} ${label}`), `no program of ${head.name} knows ${label}`);
  }

  graphOf({ head }: KnownScheduler): TaskGraph {
    return this.runs.find(({ graph }) => graph.name === head.name)!.graph;
  }
}
