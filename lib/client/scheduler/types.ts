import type { ConnectionOptions } from '../connection/connection.js';
import type { FileReference } from '../files/index.js';
import type { FrameworkOptions } from '../framework/options.js';
import type { TaskState } from '../framework/mesos.js';
import type { Constraint, Fitness } from '../placement/types.js';
import type { ImageTaskSpec, TaskSpec } from '../framework/tasks.js';
import type { TransactionOperation } from '../tree/types.js';

/** The options of `Scheduler.start`. Each replica that becomes the active one stores its settings in the scheduler. */
export interface SchedulerOptions
  extends
    ConnectionOptions,
    Pick<FrameworkOptions, 'roles' | 'user' | 'gpus' | 'regionAware' | 'webuiUrl' | 'labels'> {
  /**
   * The scheduler's name, of at most 255 bytes. Programs of one team that use one name share one scheduler, with its
   * tasks and results.
   */
  readonly name: string;
  /**
   * The name of this run, of at most 255 bytes. If the scheduler's latest run has another name, a new run begins, even if
   * that one is unfinished. Default: under a job, the job's run. Otherwise a new run begins only after `finish`.
   */
  readonly run?: string;
  /** What operators see of this replica. Default: `HOSTNAME:PID`. */
  readonly replicaName?: string;
  /**
   * How long a replica that is frozen or cut off stays the active one, in ms. A replica whose process exits is replaced
   * at once. Default: 10,000.
   */
  readonly sessionTimeoutMs?: number;
  /**
   * How long an attempt may be unreachable before the scheduler gives it up as TASK_LOST, in ms. The time counts from
   * when the masters mark its agent as unreachable. Default: 30,000.
   */
  readonly lostAfterMs?: number;
  /** The most tasks that run at a time. Default: any number. */
  readonly maxRunning?: number;
  /**
   * How long a result is kept, in ms. `run` then rejects its id with RESULT_EXPIRED, until the id is forgotten. Default:
   * for ever.
   */
  readonly taskRetentionMs?: number;
  /**
   * Chooses among the agents that can take a task, as for `place`. Each `score` must come from `binPacking` or
   * `spreading`, because the masters place the tasks.
   */
  readonly fitness?: readonly { readonly score: Fitness; readonly weight: number }[];
  /** Receives what the program's operator should know. Default: each notice is printed to standard error. */
  readonly onNotice?: (notice: SchedulerNotice) => void;
  /** Receives the counts whenever they change. Default: one line shows them, if standard error is a terminal. */
  readonly onProgress?: (counts: SchedulerCounts) => void;
  /** Aborting this signal ends the wait of `start`, which rejects with the signal's reason. It has no later effect. */
  readonly signal?: AbortSignal;
}

/** The options of `Scheduler.connect`. Settings such as `maxRunning` count only if the call creates the scheduler. */
export interface SchedulerConnectOptions extends Omit<SchedulerOptions, 'replicaName' | 'run'> {
  /** The principal that created the scheduler. Default: the caller's own scheduler, or else that of its team. */
  readonly principal?: string;
}

/** Something that a `Scheduler` deals with by itself, but that explains a delay or a missing file. */
export interface SchedulerNotice {
  /**
   * - `standby`: another replica is active, and this one waits.
   * - `active`: this replica has taken over, or the masters answer again, after a `standby` or `trouble` notice.
   * - `waiting`: a task has found no agent for 2 s or waits for `withResult`, or `finish` waits for others' tasks.
   * - `idle`: the scheduler has had no task for 10 s, and the program has not called `finish`. It comes once.
   * - `reuse`: the program continues an unfinished run, has taken results of earlier runs, or runs such tasks again.
   * - `retry`: an attempt has failed, and the task will run again.
   * - `trouble`: the masters are unreachable, or a write was refused. The scheduler keeps trying.
   * - `skipped`: `upload` leaves out files that a stored directory cannot hold.
   * - `detached`: the program closes or is interrupted, and its tasks go on.
   */
  readonly kind:
    'standby' | 'active' | 'waiting' | 'idle' | 'reuse' | 'retry' | 'trouble' | 'skipped' | 'detached';
  /** One line of text. */
  readonly message: string;
  /** The id of the task that the notice is about. */
  readonly id?: string;
  /** For `trouble`: the `TepuiError`, or what `withResult` threw. */
  readonly error?: unknown;
}

/** What `Scheduler.run` takes besides the fields of `taskInfo`. */
export interface SchedulingSpec {
  /**
   * Any text of up to 1,024 bytes. By default, a replica derives the id from what the task does and from the number of
   * equal calls before it. A program that is no replica draws a random id.
   */
  readonly id?: string;
  /** The files and directories that the task finds in its working directory, by their relative paths. */
  readonly inputs?: Readonly<Record<string, FileReference>>;
  /** The relative paths of the files and directories to store when the task succeeds. A missing one fails the task. */
  readonly outputs?: readonly string[];
  /**
   * Give false for a task that reads the outside world, such as a download. Its result then holds only within the run,
   * and a later run starts the task again. Default: true.
   */
  readonly reuse?: boolean;
  /** The time between SIGTERM and SIGKILL when an attempt is cancelled or times out, in ms. Default: 3,000. */
  readonly killGraceMs?: number;
  /**
   * How many more attempts may follow a first one that fails, is killed or is lost, at most 1,000. A retry can overlap a
   * lost attempt, which may still run on an agent that is cut off. Default: 0, with which no task starts twice.
   */
  readonly retries?: number;
  /** The time limit of each attempt, in ms. The agent then kills the attempt, which counts as failed. Default: none. */
  readonly timeoutMs?: number;
  /** Of the waiting tasks that fit on an agent, those with a higher priority go first. Default: 0. */
  readonly priority?: number;
  /** Rules that the agent must meet, such as `{ field: 'hostname', operator: 'UNIQUE' }`. */
  readonly constraints?: readonly Constraint[];
  /** Constraints such as UNIQUE count the running tasks of the same group. Default: all tasks that name no group. */
  readonly group?: string;
  /** Uses only the resources of this one of the scheduler's `roles`. Default: any of them. */
  readonly role?: string;
}

/**
 * A task for `Scheduler.run`, of at most 256 KiB. In `ports`, 0 stands for any free port. The task's identity is what it
 * does: its command, image, user, role, variables, secrets, volumes, ports, inputs and outputs.
 */
export type RunSpec = (Omit<TaskSpec, 'id'> | Omit<ImageTaskSpec, 'id'>) & SchedulingSpec;

/**
 * The program's own writes, which commit together with a step of a task. Each list has at most 100 operations and 1 MiB,
 * and creates no ephemeral znode. Writes below `Scheduler.dataPath` need no further right.
 */
export interface RunOptions {
  /**
   * Commits when the masters accept the task. If an operation is refused, the task is not stored, and `run` rejects with
   * that error.
   */
  readonly withLaunch?: readonly TransactionOperation[];
  /**
   * Returns the operations that commit with the task's result, whether it is a success or a failure. They take effect
   * exactly once, but the function may be called several times. If it throws or an operation is refused, the scheduler
   * reports that and calls it again after a delay. After 8 failures, `run` rejects, and the result stays open until a
   * replica commits it or the task is forgotten. Only a replica may give this function.
   */
  readonly withResult?: (
    result: TaskResult,
  ) => readonly TransactionOperation[] | Promise<readonly TransactionOperation[]>;
}

/** The result of a task. `run` resolves with it after a success. After a failure, it is the `fields` of the error. */
export interface TaskResult {
  readonly id: string;
  /**
   * TASK_FINISHED for a success. Otherwise the last attempt's state, such as TASK_FAILED or TASK_KILLED. It is TASK_LOST
   * if nobody knows whether the attempt did its work.
   */
  readonly state: TaskState;
  /** The number of attempts that were launched. It is 0 for a task that was cancelled while it waited. */
  readonly attempts: number;
  /** The id under which the cluster knows the last attempt, as for `tepui logs`. Empty if there was none. */
  readonly taskId: string;
  /** The agent of the last attempt. Both are empty if there was none. */
  readonly agentId: string;
  readonly hostname: string;
  /** The command's exit status, or null if it did not exit by itself. */
  readonly exitCode: number | null;
  /** The name of a Mesos `TaskStatus.Reason`, such as REASON_MAX_COMPLETION_TIME_REACHED, or empty. */
  readonly reason: string;
  readonly message: string;
  /** Whether `Scheduler.cancel` was called before the task had a result. */
  readonly cancelled: boolean;
  /** What a successful task wrote to the file `$TEPUI_RESULT`, or null if it wrote no such file. */
  readonly value: TaskValue | null;
  /** The last 4 KiB of a failed task's standard error. */
  readonly stderr: string;
  /** The references of a successful task's `outputs`, for `download` or for another task's `inputs`. */
  readonly outputs: Readonly<Record<string, FileReference>>;
}

/** The value that a task has returned, of at most 64 KiB. */
export interface TaskValue {
  readonly data: Uint8Array;
  /** Decodes `data` as UTF-8. */
  text(): string;
  /** Parses `data` as JSON. Throws MALFORMED if it is not JSON. */
  json(): unknown;
}

/** The output of a task's latest attempt, from `Scheduler.logs`. */
export interface TaskLogs {
  /** The last MiB of each stream. */
  readonly stdout: string;
  readonly stderr: string;
  /** Whether the sandbox has more, which `tepui logs` reads. */
  readonly truncated: boolean;
}

/** An `uncommitted` task has ended, and waits for its `withResult`. An `expired` one has outlived `taskRetentionMs`. */
export type ListedTaskState = 'waiting' | 'running' | 'uncommitted' | 'succeeded' | 'failed' | 'expired';

/** A task as `Scheduler.tasks` lists it. The fields of {@link TaskResult} describe its latest attempt. */
export interface ListedTask extends Omit<TaskResult, 'state' | 'reason' | 'value' | 'stderr'> {
  readonly state: ListedTaskState;
  readonly name: string;
  /** The first 200 characters of the command. */
  readonly command: string;
  /** The principal that submitted the task. */
  readonly submitter: string;
  /** The times are in ms since 1970, or 0. `startedMs` is the launch of the latest attempt. */
  readonly submittedMs: number;
  readonly startedMs: number;
  readonly endedMs: number;
}

/** The options of `Scheduler.finish`. */
export interface FinishOptions {
  /**
   * The masters remove the scheduler with its results this long after it has finished, in ms. A program that is started
   * later runs everything again. Default: the results are kept until the scheduler is removed.
   */
  readonly retentionMs?: number;
}

/** How many of a scheduler's tasks are in each state, whoever has submitted them. */
export interface SchedulerCounts {
  readonly waiting: number;
  readonly running: number;
  /** The tasks that have ended, and whose results wait for a replica's `withResult`. */
  readonly uncommitted: number;
  readonly succeeded: number;
  readonly failed: number;
}
