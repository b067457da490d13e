import type { MasterContext } from '../../../cluster/master/index.js';
import { BACKUPS_NAMESPACE, NAMESPACE } from '../../orchestrator/index.js';
import type { LeadershipView } from '../../../consensus/replica/index.js';
import type { StateMachine, StateEvent, TaskView } from '../../../consensus/state/index.js';
import { ClusterEvents, leaderEvent } from './cluster-events.js';
import type { TimelineEntry } from './event.js';
import { drillEvents } from './drill-events.js';
import { TimelineHistory } from './history.js';
import { MasterEvents } from './master-events.js';
import { killEvent, launchEvent, updateEvent } from './task-events.js';
import { WorkloadEvents } from './workload-events.js';

/** Called after each launch and status update, with the task's new state. A listener must not keep the task's bytes. */
export type TaskListener = (change: 'task-launched' | 'task-updated', task: TaskView) => void;

/** Records the timeline from the log entries that this master applies, and from its own view of elections and other masters. */
export class Recorder {
  history: TimelineHistory;
  leaderChanges = 0;
  onEvent: ((event: TimelineEntry) => void) | undefined;
  readonly taskListeners: TaskListener[] = [];
  readonly agentTimeoutMs: number;
  readonly masters: MasterEvents;
  private readonly context: MasterContext;
  private cluster: ClusterEvents;
  private workloads = new WorkloadEvents();
  private term = 0;

  constructor(context: MasterContext, agentTimeoutMs: number) {
    this.agentTimeoutMs = agentTimeoutMs;
    this.cluster = new ClusterEvents(agentTimeoutMs);
    this.context = context;
    this.masters = new MasterEvents(context, (event) => this.add(event));
    this.history = new TimelineHistory(context.clock.wallMs());
  }

  /** Starts to record, and returns a function that stops it. */
  start(): () => void {
    const { replica, clock } = this.context;
    return replica.listen({
      loaded: (stateMachine) => this.prime(stateMachine),
      changed: (event) => this.changed(event),
      leadership: (view) => this.leadership(view),
      // Start a new history after a snapshot, since it skips entries. The other masters can supply the earlier events.
      reset: (stateMachine) => {
        this.history = new TimelineHistory(clock.wallMs());
        [this.cluster, this.workloads] = [new ClusterEvents(this.agentTimeoutMs), new WorkloadEvents()];
        this.prime(stateMachine);
      },
    });
  }

  private prime(stateMachine: StateMachine): void {
    try {
      this.workloads.prime(stateMachine);
    } catch (err) {
      this.context.logger.warn({ err }, 'events may be missing from the timeline');
    }
  }

  private changed(event: StateEvent): void {
    if (event.kind === 'tree-changed') return;
    try {
      this.record(event);
    } catch (err) {
      // Only log the error. A newer release's record can throw here, and would otherwise crash every master at the same
      // entry.
      this.context.logger.warn({ err, kind: event.kind }, 'an event is missing from the timeline');
    }
  }

  private record(event: StateEvent): void {
    const { stateMachine } = this.context.replica;
    if (event.kind === 'task-launched' || event.kind === 'task-updated' || event.kind === 'kill-requested') {
      const task = stateMachine.tasks.peek(event.frameworkId, event.taskId);
      if (task === null) return;
      if (event.kind === 'kill-requested') return this.add(killEvent(stateMachine, task));
      this.add(event.kind === 'task-launched' ? launchEvent(task) : updateEvent(task));
      for (const listener of this.taskListeners) listener(event.kind, task);
    } else if (event.kind === 'record-changed' && event.namespace === NAMESPACE) {
      for (const one of this.workloads.changed(stateMachine, event.key)) this.add(one);
    } else if (event.kind === 'record-changed' && event.namespace === BACKUPS_NAMESPACE) {
      for (const one of drillEvents(stateMachine, event.key)) this.add(one);
    } else if (
      event.kind !== 'update-acknowledged' &&
      event.kind !== 'resources-freed' &&
      event.kind !== 'task-completed'
    ) {
      const one = this.cluster.changed(stateMachine, event);
      if (one !== null) this.add(one);
    }
  }

  private add(event: TimelineEntry): void {
    this.history.add(event);
    this.onEvent?.(event);
  }

  private leadership(view: LeadershipView): void {
    if (view.kind === 'none' || view.term <= this.term) return;
    const { replica, clock } = this.context;
    // The first leader that a follower hears of may have been elected long ago.
    const isFound = this.term === 0 && view.kind === 'following';
    const detail = isFound
      ? `led in term ${view.term} when master ${replica.memberId} started`
      : `elected in term ${view.term}`;
    if (this.term > 0) this.leaderChanges++;
    this.term = view.term;
    const leader = view.kind === 'following' ? view.leader : replica.memberId;
    this.add(leaderEvent(leader, detail, clock.wallMs(), 0));
  }
}
