import type { AgentId, ExecutorId, FrameworkId, TaskId } from '../../../base/primitives/index.js';
import type { Resources } from '../../../base/resources/index.js';
import type { ScalarAmounts } from '../compat/scalar-amounts.js';

/** The `graceMs` of a kill that uses the task's own grace period. */
export const OWN_GRACE = -1;

/** Mesos v1 TaskState numbers. */
export const TASK_STATE: {
  readonly STARTING: 0;
  readonly RUNNING: 1;
  readonly FINISHED: 2;
  readonly FAILED: 3;
  readonly KILLED: 4;
  readonly LOST: 5;
  readonly STAGING: 6;
  readonly ERROR: 7;
  readonly KILLING: 8;
  readonly DROPPED: 9;
  readonly UNREACHABLE: 10;
  readonly GONE: 11;
  readonly GONE_BY_OPERATOR: 12;
  readonly UNKNOWN: 13;
} = {
  STARTING: 0,
  RUNNING: 1,
  FINISHED: 2,
  FAILED: 3,
  KILLED: 4,
  LOST: 5,
  STAGING: 6,
  ERROR: 7,
  KILLING: 8,
  DROPPED: 9,
  UNREACHABLE: 10,
  GONE: 11,
  GONE_BY_OPERATOR: 12,
  UNKNOWN: 13,
};

export type TaskStateCode = (typeof TASK_STATE)[keyof typeof TASK_STATE];

/** Mesos v1 TaskStatus.Source numbers. */
export const TASK_SOURCE: { readonly MASTER: 0; readonly AGENT: 1; readonly EXECUTOR: 2 } = {
  MASTER: 0,
  AGENT: 1,
  EXECUTOR: 2,
};

export type TaskSource = (typeof TASK_SOURCE)[keyof typeof TASK_SOURCE];

/** The Mesos v1 TaskStatus.RefusalReason numbers for the status updates that the masters generate. */
export const TASK_REASON: {
  readonly EXECUTOR_TERMINATED: 1;
  readonly FRAMEWORK_REMOVED: 3;
  readonly RECONCILIATION: 9;
  readonly AGENT_DISCONNECTED: 10;
  readonly AGENT_REMOVED: 11;
  readonly AGENT_REMOVED_BY_OPERATOR: 31;
  readonly AGENT_REREGISTERED: 32;
} = {
  EXECUTOR_TERMINATED: 1,
  FRAMEWORK_REMOVED: 3,
  RECONCILIATION: 9,
  AGENT_DISCONNECTED: 10,
  AGENT_REMOVED: 11,
  AGENT_REMOVED_BY_OPERATOR: 31,
  AGENT_REREGISTERED: 32,
};

/** The `reason` of a status update that has none. */
export const NO_REASON = -1;

/** How a process ended. */
export type TaskExit = { readonly code: number } | { readonly signal: number };

export interface LaunchTask {
  readonly taskId: TaskId;
  readonly name: string;
  readonly resources: ScalarAmounts;
  /** The encoded TaskInfo. The masters pass it to the agent, and apply never decodes it. */
  readonly spec: Uint8Array;
  /** The time between SIGTERM and SIGKILL, unless the kill request gives its own grace period. */
  readonly killGraceMs: number;
}

/** Launches all of the tasks, or none. This older command is proposed only while some master does not know `accept`. */
export interface TaskLaunch {
  readonly kind: 'task-launch';
  readonly frameworkId: FrameworkId;
  readonly agentId: AgentId;
  /** The role to which the offers were made. */
  readonly role: string;
  /**
   * The term of the leader that made the offers. In any other term, the launch is refused with INVALID_OFFER. A later
   * leader that has not applied the launch can therefore answer at once that it did not happen.
   */
  readonly term: number;
  readonly tasks: readonly LaunchTask[];
}

/**
 * Asks to kill a task. The request is stored until the task is terminal, so that it survives failovers and lost
 * connections.
 */
export interface TaskKill {
  readonly kind: 'task-kill';
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  /** The time between SIGTERM and SIGKILL, or -1 to use the task's own `killGraceMs`. */
  readonly graceMs: number;
}

interface UpdateFacts {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  /** The update's uuid (16 bytes), with which the framework acknowledges it. */
  readonly uuid: Uint8Array;
  readonly state: TaskStateCode;
  /** A Mesos v1 TaskStatus.RefusalReason number, or `NO_REASON`. */
  readonly reason: number;
  readonly message: string;
  /** The encoded status for the framework, which may be empty. Apply never decodes it. */
  readonly status: Uint8Array;
}

/**
 * A status update from an agent. The agent numbers each task's updates from 1. A duplicate succeeds without effect, and
 * a gap is refused with SEQUENCE_GAP. An update for a terminal task, or to an earlier state, does not change the task's
 * state.
 */
export type TaskUpdate = AgentUpdate &
  (
    | { readonly commandVersion?: never }
    /** Version 2 names the launch. It is refused with UNKNOWN_TASK if the task id has been reused by a later launch. */
    | { readonly commandVersion: 2; readonly launchRevision: number }
  );

interface AgentUpdate extends UpdateFacts {
  readonly kind: 'task-update';
  readonly agentId: AgentId;
  /**
   * The number of the agent's connection. The command is refused with STALE_CONNECTION unless that connection is the
   * current one.
   */
  readonly attachment: number;
  readonly sequence: number;
  readonly source: TaskSource;
  readonly exit: TaskExit | null;
  /** When the task's status changed, by the agent's clock. */
  readonly timeMs: number;
}

/** A terminal status update that the masters generate, for example because the agent does not know the task. */
export interface TaskMasterUpdate extends UpdateFacts {
  readonly kind: 'task-master-update';
}

/**
 * Acknowledges the oldest update in the task's queue, and removes it. Refused with UNKNOWN_UPDATE if that update has
 * another uuid.
 */
export interface TaskAcknowledge {
  readonly kind: 'task-acknowledge';
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly uuid: Uint8Array;
}

export type SweepKind = 'agent-unreachable' | 'agent-returned' | 'agent-removed' | 'framework-teardown';

/**
 * Applies a change that affects many tasks to the next batch of them. The leader repeats the command until the result's
 * `remaining` is 0.
 */
export interface TaskSweep {
  readonly kind: 'sweep';
  readonly sweep: SweepKind;
  readonly id: AgentId | FrameworkId;
  /** The maximum number of tasks in this batch. The limit `tasksPerSweep` applies too. */
  readonly limit: number;
  /** 16 random bytes. The uuids of the generated status updates are derived from them and from the tasks' ids. */
  readonly seed: Uint8Array;
}

export type TaskCommand = TaskLaunch | TaskKill | TaskUpdate | TaskMasterUpdate | TaskAcknowledge | TaskSweep;

/** A status update that the task's framework has not yet acknowledged. */
export interface PendingUpdate {
  readonly uuid: Uint8Array;
  /**
   * The state to send to the framework. A framework that is not partition-aware gets LOST instead of states such as
   * UNREACHABLE.
   */
  readonly state: TaskStateCode;
  readonly source: TaskSource;
  readonly reason: number;
  readonly message: string;
  readonly status: Uint8Array;
  readonly exit: TaskExit | null;
  readonly timeMs: number;
  /** The revision of the command that produced the update. */
  readonly revision: number;
  /** The agent's sequence number of the update, or 0 if the masters generated the update. */
  readonly sequence: number;
}

export interface TaskView {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly agentId: AgentId;
  readonly role: string;
  readonly name: string;
  readonly resources: Resources;
  /** The id of the task's custom executor, or null for a command task. */
  readonly executorId: ExecutorId | null;
  /** The id of the first task of this task's group, or null if the task was not launched in a group. */
  readonly group: TaskId | null;
  readonly spec: Uint8Array;
  readonly killGraceMs: number;
  readonly state: TaskStateCode;
  readonly launchedRevision: number;
  readonly launchedMs: number;
  /** The revision of the task's last status change. `stateMs` is the time of that change. */
  readonly stateRevision: number;
  readonly stateMs: number;
  /** The sequence number of the last update from the agent. 0 means that the agent has not yet confirmed the launch. */
  readonly sequence: number;
  readonly kill: { readonly graceMs: number; readonly revision: number } | null;
  /** The exit code or signal from the last update that had one, or null. */
  readonly exit: TaskExit | null;
  readonly reason: number;
  readonly message: string;
  /** The last encoded status from the agent. Empty if the task is completed, or if the status was too large to keep. */
  readonly status: Uint8Array;
  readonly pendingUpdates: number;
  /**
   * Whether the task is terminal and all its updates are acknowledged. Completed tasks form the framework's bounded
   * task history.
   */
  readonly completed: boolean;
}

export type TaskFilter = (state: TaskStateCode, pendingUpdates: number) => boolean;

/** The ids of a task and of its agent. */
export type TaskName = Pick<TaskView, 'taskId' | 'agentId'>;

/** The fields of a task that reconciliation needs. Reading them is several times faster than building a `TaskView`. */
export type TaskBrief = Pick<
  TaskView,
  | 'frameworkId'
  | 'taskId'
  | 'agentId'
  | 'executorId'
  | 'state'
  | 'stateMs'
  | 'sequence'
  | 'launchedRevision'
  | 'kill'
>;

export interface SweepView {
  readonly sweep: SweepKind;
  readonly id: AgentId | FrameworkId;
}

/** The status update of a task that its framework must acknowledge next. */
export interface OldestUpdate extends Pick<TaskView, 'taskId' | 'agentId' | 'executorId'> {
  readonly update: PendingUpdate;
}

export interface TasksView {
  /** The number of tasks that are not completed. */
  readonly size: number;
  get(frameworkId: FrameworkId, taskId: TaskId): TaskView | null;
  /** Like `get`, but without copying. `spec` and `status` are valid only until the next command is applied. */
  peek(frameworkId: FrameworkId, taskId: TaskId): TaskView | null;
  brief(frameworkId: FrameworkId, taskId: TaskId): TaskBrief | null;
  /** Returns a `TaskBrief` for each of the agent's tasks that is not completed, in launch order. */
  briefsOfAgent(agentId: AgentId): TaskBrief[];
  /** Returns the framework's tasks that are not completed, in launch order. */
  ofFramework(frameworkId: FrameworkId): TaskView[];
  /**
   * Like `ofFramework`, but returns only the ids of the tasks that `wanted` accepts. Building full views of very many
   * tasks would take seconds.
   */
  namesOf(frameworkId: FrameworkId, wanted: TaskFilter): TaskName[];
  /** Returns the framework's completed tasks, oldest first. */
  completedOf(frameworkId: FrameworkId): TaskView[];
  /** Returns the agent's tasks that are not completed, in launch order. `wanted` filters them, if given. */
  ofAgent(agentId: AgentId, wanted?: TaskFilter): TaskView[];
  /** Returns the number of the agent's tasks that are not completed. */
  countOfAgent(agentId: AgentId): number;
  /** Returns the number of the framework's tasks that are not completed. */
  countOfFramework(frameworkId: FrameworkId): number;
  /** Returns the number of the framework's tasks that are not completed, by role. */
  countsByRole(frameworkId: FrameworkId): ReadonlyMap<string, number>;
  /**
   * Iterates lazily over the framework's current or completed tasks, for lists that are too long for one turn of the
   * event loop. The call fixes the set of tasks, and takes only milliseconds. Each task is read when it is yielded, and
   * is null if it has been deleted by then.
   */
  listing(frameworkId: FrameworkId, completed: boolean): Generator<TaskView | null, void>;
  /** Returns the task's unacknowledged status updates, oldest first. */
  updates(frameworkId: FrameworkId, taskId: TaskId): PendingUpdate[];
  oldestUpdate(frameworkId: FrameworkId, taskId: TaskId): OldestUpdate | null;
}
