import type { Cgroup } from '../../common/platform/cgroup-files.js';
import type { Rlimit } from '../../common/platform/rlimits.js';
import type { Exit, Reason, TaskRef } from '../../common/types.js';

export interface ProcessCommand {
  readonly file: string;
  /** The whole argv, program name included. */
  readonly argv: readonly string[];
  /** The whole environment. */
  readonly env: Readonly<Record<string, string>>;
}

/** A clean-up command. It runs as the supervisor's user, for at most a minute, and may run more than once. */
export interface CleanupHook extends ProcessCommand {
  /** The text to pass on the command's stdin. */
  readonly input?: string;
}

export interface ProcessUser {
  readonly uid: number;
  readonly gid: number;
}

/**
 * A bind mount. Both paths are absolute and must exist. No task may be able to replace the source. A link in
 * the sandbox's part of the target fails the start. A read-only one is also nodev and nosuid.
 */
export interface BindMount {
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
}

export interface Rotation {
  /** The size at which a file is rotated. At least 1. */
  readonly maxBytes: number;
  /** The number of files kept for each of stdout and stderr, including the current one. At least 1. */
  readonly maxFiles: number;
}

/** How to stop a container whose supervised process is a wrapper that relays signals. */
export interface Stop {
  readonly signal: number;
  /** True if all of the container's processes get the signal; false if only its first process does. */
  readonly all: boolean;
  /**
   * If set, `all` is ignored, and all processes get the signal only if the first one is a shell. With `script`, that
   * shell must also have no trap for the signal.
   */
  readonly shell?: 'line' | 'script';
}

/** The limit, or the failed health check, for which a process was killed. */
export interface Limitation {
  readonly reason: Reason;
  readonly message: string;
}

/** Everything that the task supervisor needs to start a task. The agent has validated it, and built the environment. */
export interface SpawnOrder extends TaskRef, ProcessCommand {
  /** The sandbox's absolute path. It is created if missing, is the working directory, and holds stdout and stderr. */
  readonly sandbox: string;
  /** The working directory, if it is not the sandbox. A relative one is created in the sandbox, as the task's user. */
  readonly workingDir?: string;
  /** The host name of a new UTS namespace for the process. Only with `namespaces`. */
  readonly hostname?: string;
  readonly uid?: number;
  readonly gid?: number;
  /** All groups of the user. */
  readonly groups?: readonly number[];
  /** True if the launcher may run neither root nor privileged tasks. Isolators read this; the supervisor does not. */
  readonly limited?: boolean;
  /** True if only the policy `rootInImages` allows the user, so nothing may run as that user on the host. For the agent only. */
  readonly imageOnly?: boolean;
  /** Sets Linux's no_new_privs, so that setuid bits and file capabilities have no effect. */
  readonly noNewPrivs?: boolean;
  /** The owner of the sandbox and the output files, if that is not `uid` and `gid`: a wrapper may have to run as root. */
  readonly owner?: ProcessUser;
  /** A number that the process's descendants inherit as an rlimit, and that identifies them where there are no cgroups. */
  readonly mark?: number;
  /** The cgroups, at most seven. The supervisor creates them, and after the exit kills their members and removes them. */
  readonly cgroups?: readonly Cgroup[];
  readonly rlimits?: readonly Rlimit[];
  /** The `oom_score_adj` with which the process starts. A supervisor of release 0.6.0 ignores it. */
  readonly oomScore?: number;
  /**
   * A directory with the files `mnt` and `ipc`: the namespaces of a team's view of the host. The process enters them before
   * its `mounts` are made, and gets the directory `TASK_TMP` in its sandbox.
   */
  readonly view?: string;
  /** Files of network, IPC or UTS namespaces to enter. */
  readonly namespaces?: readonly string[];
  /** The bind mounts, which are made in a new mount namespace. */
  readonly mounts?: readonly BindMount[];
  /** True if the process is a wrapper, such as an OCI runtime. The stop signal goes to its descendants, if it has any. */
  readonly relaysSignals?: boolean;
  /** How to stop the container. Default: SIGTERM to all processes. */
  readonly stop?: Stop;
  /** The process is killed this long after its start. */
  readonly maxRunMs?: number;
  /** The rotation of stdout and stderr. If absent, they are plain files that keep growing. */
  readonly rotation?: Rotation;
  /** The clean-up commands that run, in order, before the end is reported: after any exit, failed start or supervisor's death. */
  readonly afterExit?: readonly CleanupHook[];
  /**
   * Further clean-up commands, which run only after a kill without a limitation, since no restart follows that. If the
   * process has cgroups, the supervisor leaves this work to an agent that is connected.
   */
  readonly afterStop?: readonly CleanupHook[];
  /** True if the output is appended to the files of the sandbox's previous process. */
  readonly appendsOutput?: boolean;
}

/** Why a task's exit status is unknown. */
export type LossReason =
  /** The supervisor that was the task's parent died, and the host could not tell the next one how the task ended. */
  | 'holder-died'
  /** The host restarted. */
  | 'rebooted'
  /** A crash came between the intent to start and the record of the start: it may or may not have run. */
  | 'start-unknown';

export type ProcessOutcome =
  /** The process ran and has exited. `killed` is true if a kill was requested before the exit was seen. */
  | {
      readonly kind: 'exited';
      readonly exit: Exit;
      readonly killed: boolean;
      readonly limitation?: Limitation;
      /** Why the process could not set its container up. The agent adds this; the supervisor does not know it. */
      readonly startFailure?: string;
    }
  /** The program was never executed. `code` is the system's, such as ENOENT. */
  | { readonly kind: 'not-started'; readonly code: string; readonly message: string }
  /** A kill came before the start. */
  | { readonly kind: 'cancelled' }
  | {
      readonly kind: 'lost';
      readonly reason: LossReason;
      readonly killed?: boolean;
      readonly limitation?: Limitation;
    };

export type HeldState =
  | { readonly kind: 'starting' }
  | { readonly kind: 'running'; readonly pid: number }
  | { readonly kind: 'ended'; readonly outcome: ProcessOutcome };

export interface HeldTask extends TaskRef {
  readonly state: HeldState;
}

export interface SupervisorEvents {
  /**
   * A supervisor has connected or reconnected, and these are all the tasks it has a record of. An order that was sent
   * on an earlier connection and does not show here never arrived.
   */
  onTasks(tasks: readonly HeldTask[]): void;
  onStarted(ref: TaskRef, pid: number): void;
  /** The task has ended, and no process of it is left. */
  onEnded(ref: TaskRef, outcome: ProcessOutcome): void;
  /** The connection is lost. `onTasks` follows when a supervisor is found or started. */
  onDown(reason: string): void;
  /**
   * Reports why a supervisor that was connected before cannot be started or does not answer, and null once it answers
   * again. Without this callback, such a fault is fatal.
   */
  onFault?(fault: string | null): void;
  /** Reports the pid of a supervisor that an earlier release started, or null for a present one. */
  onOldSupervisor?(pid: number | null): void;
  /** Called if no supervisor can be reached or started, so the agent must exit. */
  onFatal(error: Error): void;
}

/**
 * The agent's interface to the process that owns its tasks. Orders are dropped while the connection is down, because
 * the agent answers `onTasks` with whatever is still missing. The real one is in `client.ts`; tests use
 * `test/support/agent/memory-supervisor.ts`.
 */
export interface Supervisor {
  start(events: SupervisorEvents): void;
  /** Starts the task unless the supervisor has any record of it, so a repeated order never runs a command twice. */
  run(order: SpawnOrder): void;
  /** Sends SIGTERM to the task's process group, and SIGKILL after the grace period. A repeat can only shorten that period. */
  kill(ref: TaskRef, graceMs: number, limitation?: Limitation): void;
  /** Drops the record of a task whose end the agent has handled. */
  forget(ref: TaskRef): void;
  /**
   * Ends the supervisor, and kills the remaining tasks with SIGKILL. Resolves when it has exited or after `deadlineMs`.
   */
  shutDown(deadlineMs: number): Promise<void>;
  /** Disconnects, and leaves the supervisor and its tasks running. */
  close(): void;
}
