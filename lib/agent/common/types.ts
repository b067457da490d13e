import {
  type AgentId,
  type ClusterId,
  type ExecutorId,
  type FrameworkId,
  type HostAccess,
  type TaskId,
} from '../../base/primitives/index.js';
import type { MesosAttribute, Resources } from '../../base/resources/index.js';
import type {
  AuthorizedLaunch,
  RestartPolicy,
  RestartReport,
  VolumeUse,
  mesos,
} from '../../protocol/wire/index.js';

/** Identifies a task. A task id is unique only within its framework. */
export interface TaskRef {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
}

/** Returns a task's key for maps. Ids never contain a NUL (`tasks/processes/order.ts` refuses them). */
export function taskKey(ref: TaskRef): string {
  return `${ref.frameworkId}\0${ref.taskId}`;
}

export function refOf(ref: TaskRef): TaskRef {
  return { frameworkId: ref.frameworkId, taskId: ref.taskId };
}

export interface ExecutorRef {
  readonly frameworkId: FrameworkId;
  readonly executorId: ExecutorId;
}

/** One run of an executor. The executor's id may be used again after it. */
export interface RunRef extends ExecutorRef {
  /** The revision of the launch that started the run. */
  readonly revision: number;
}

export function runKey({ frameworkId, executorId, revision }: RunRef): string {
  return `${frameworkId}\0${executorId}\0${revision}`;
}

export function runOf({ frameworkId, executorId, revision }: RunRef): RunRef {
  return { frameworkId, executorId, revision };
}

/** A command as Mesos's `CommandInfo` describes it. */
export interface CommandToRun {
  /** True: `value` is a line for `/bin/sh -c`. False: `value` is a program and `arguments` its whole argv. */
  readonly shell: boolean;
  readonly value: string;
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** The Unix user. Default: the task's `frameworkUser`, or else the agent's user. */
  readonly user?: string;
  /** Set if the command runs in a container image, whose entrypoint may replace `value`. */
  readonly inImage?: true;
  /** The URIs to fetch into the sandbox before the start. Absent if there are none. */
  readonly uris?: NonNullable<mesos.CommandInfo['uris']>;
}

/** A spec that this release cannot run, with a reason to show to the user. */
export interface Unrunnable {
  readonly problem: string;
}

export interface ResourceAmounts {
  readonly cpus: number;
  readonly memMb: number;
  readonly diskMb: number;
}

/** A directory that tasks of a pod share. `path` is in their executor's sandbox, and a task sees it at `containerPath`. */
export interface SharedVolume {
  readonly path: string;
  readonly containerPath: string;
  readonly readOnly: boolean;
  readonly inImage: boolean;
}

export interface AttachedVolume extends VolumeUse {
  /** Set if several tasks may use the volume at the same time. */
  readonly shared?: true;
  /** The name of a lock. Tasks with the same lock use the shared volume one at a time. */
  readonly lock?: string;
  /** Set if the volume's users have equal rights, so a launch does not make its task's user the owner. */
  readonly keepsOwner?: true;
  /** The size limit to enforce. Absent for a read-only volume or a MOUNT disk, and if an earlier release launched the task. */
  readonly limitMb?: number;
}

export interface AgentPod {
  /** The run of the pod's default executor. */
  readonly run: RunRef;
  /** The id of the group's first task. */
  readonly group: string;
  readonly volumes: readonly SharedVolume[];
}

export interface TaskToRun extends TaskRef {
  readonly name: string;
  readonly command: CommandToRun | Unrunnable;
  readonly resources: ResourceAmounts;
  /** The time from SIGTERM to SIGKILL when the task is killed. */
  readonly killGraceMs: number;
  /** The task's persistent volumes. Absent if there are none. */
  readonly volumes?: readonly AttachedVolume[];
  /** `FrameworkInfo.user`. It applies only if the agent can switch users. */
  readonly frameworkUser?: string;
  /** The rights that the masters granted to this launch, such as its user. Absent if the master did not send them. */
  readonly authorized?: AuthorizedLaunch;
  /** The role that the task's resources are allocated to. Absent if the masters did not send it. */
  readonly role?: string;
  /** The name and the principal of its framework at the launch. Absent in records of release 0.3.0. */
  readonly launchedBy?: { readonly framework: string; readonly owner: string };
  /** Whether the task's framework has set `FrameworkInfo.checkpoint`. */
  readonly checkpoint?: boolean;
  /** The revision of the launch, which tells apart tasks with one id. Absent in 0.1.0's records, and if a kill came first. */
  readonly launchRevision?: number;
  /** The revision of the kill order, if that arrived before the task's launch. */
  readonly killRevision?: number;
  /** Whether a command task reports TASK_STARTING. `reportsKilling` says the same of TASK_KILLING. */
  readonly reportsStarting?: boolean;
  readonly reportsKilling?: boolean;
  /** The TaskInfo of a command task, without `data`: protobuf as base64. Absent in records of release 0.1.0. */
  readonly info?: string;
  /** Whether `info` has a check or a health check. */
  readonly checked?: true;
  /** Only a service's task has a restart policy. Without one, the command runs at most once. */
  readonly restartPolicy?: RestartPolicy;
  /** The inputs and outputs of a task that a scheduler submitted with a `TaskLaunch.Work`. Absent for other tasks. */
  readonly work?: {
    readonly hasInputs: boolean;
    readonly outputs: readonly string[];
    readonly largeInputs: readonly string[];
  };
  /** The directory in which the command starts, if it is not the sandbox. */
  readonly workingDir?: string;
  /** Set for a gang's task, which waits at the start barrier. See `gangs/barrier.ts`. */
  readonly held?: true;
  /** Set if the task runs an admin's load balancer. Only `tasks/lb-package.ts` sets it. */
  readonly isBalancer?: true;
  /** Set for a command task that was launched in a task group. */
  readonly pod?: AgentPod;
  /** For a custom executor's task: the executor run, and the TaskInfo to send to it (protobuf as base64). */
  readonly executor?: { readonly run: RunRef; readonly taskInfo: string };
}

/** The executor run, custom or default, that a task belongs to. */
export function runOfTask({ executor, pod }: TaskToRun): RunRef | undefined {
  return (executor ?? pod)?.run;
}

export interface ExecutorToRun
  extends
    RunRef,
    Pick<
      TaskToRun,
      'command' | 'volumes' | 'frameworkUser' | 'authorized' | 'checkpoint' | 'role' | 'launchedBy'
    > {
  /** Set for the default executor. The agent runs its tasks, and its process only holds the pod's container. */
  readonly builtin?: true;
  /** The time from SHUTDOWN to SIGKILL. If absent, the agent's default applies. */
  readonly shutdownGraceMs?: number;
  /** The ExecutorInfo for the SUBSCRIBED event, as base64 of protobuf. `frameworkInfo` is encoded the same way. */
  readonly executorInfo: string;
  readonly frameworkInfo: string;
}

/** How a process ended: with an exit code, or by a signal. Exit code 137 is not treated as SIGKILL. */
export type Exit = ({ readonly exitCode: number } | { readonly signal: string }) & {
  /** The Unix time of the exit, in milliseconds. */
  readonly atMs: number;
};

/** The states that an agent may report: names of `mesos.v1.TaskState` without their prefix. */
export const TASK_STATES = [
  'STARTING',
  'RUNNING',
  'KILLING',
  'FINISHED',
  'FAILED',
  'KILLED',
  'ERROR',
  'LOST',
  'DROPPED',
  'GONE',
] as const;

export type AgentTaskState = (typeof TASK_STATES)[number];

/** Names of `mesos.v1.TaskStatus.Reason` without their prefix. */
export type Reason =
  | 'COMMAND_EXECUTOR_FAILED'
  | 'EXECUTOR_TERMINATED'
  | 'EXECUTOR_REGISTRATION_TIMEOUT'
  | 'EXECUTOR_REREGISTRATION_TIMEOUT'
  | 'AGENT_RESTARTED'
  | 'AGENT_DRAINING'
  | 'CONTAINER_LAUNCH_FAILED'
  | 'CONTAINER_PREEMPTED'
  | 'CONTAINER_LIMITATION_MEMORY'
  | 'CONTAINER_LIMITATION_DISK'
  | 'MAX_COMPLETION_TIME_REACHED'
  | 'TASK_CHECK_STATUS_UPDATED'
  | 'TASK_HEALTH_CHECK_STATUS_UPDATED'
  | 'TASK_INVALID'
  | 'TASK_KILLED_DURING_LAUNCH';

export interface AgentTaskStatus {
  readonly state: AgentTaskState;
  /** EXECUTOR if the state was observed at the task's process; AGENT if the agent inferred it. */
  readonly source: 'AGENT' | 'EXECUTOR';
  readonly message: string;
  readonly reason?: Reason;
  readonly exit?: Exit;
  readonly results?: Pick<mesos.TaskStatus, 'healthy' | 'check_status'>;
  /** The names of the task's ports that the port check has found open. */
  readonly openPorts?: readonly string[];
  /** The names of the task's ports on which it listens only on loopback. */
  readonly loopbackPorts?: readonly string[];
  /** Set while a gang's task waits at the start barrier. */
  readonly prepared?: { readonly launcherKey?: string | undefined };
  /** A counter of the image pull's progress. Set only while the task waits for its image. */
  readonly pullSteps?: number;
  /** What a scheduler's task has left, such as its result and output files: its TaskProducts, as base64 of protobuf. */
  readonly produced?: string;
  /** The update's uuid, if an executor chose it. Otherwise the agent generates one. */
  readonly uuid?: string;
  /** An executor's whole TaskStatus, which goes to the masters as it is: protobuf as base64. */
  readonly encoded?: string;
}

/** One status update of a task. It is written to the agent's log before it is sent. */
export interface StatusUpdate extends TaskRef, AgentTaskStatus {
  /** The update's number within its task: 1, 2, 3, … without a gap. */
  readonly sequence: number;
  /** The update's uuid: 16 bytes as hexadecimal. */
  readonly uuid: string;
  /** Unix time in milliseconds. */
  readonly timestampMs: number;
  readonly launchRevision?: number;
  /** The id of the task's container, or else of its executor's. Absent while there is none. */
  readonly containerId?: string;
  /** The networks and addresses of the task's container. Absent if the task uses the host's network. */
  readonly networks?: readonly mesos.NetworkInfo[];
  readonly imageDigest?: string;
  readonly architectureWarning?: string;
  readonly unkeptVolumes?: readonly string[];
  /** The image's environment variables that the task's port variables override. */
  readonly replacedVariables?: readonly string[];
  /** The id of the task's executor. Absent for a command task. */
  readonly executorId?: ExecutorId;
  readonly restarts?: RestartReport;
}

export function isTerminal(state: AgentTaskState): boolean {
  return state !== 'STARTING' && state !== 'RUNNING' && state !== 'KILLING';
}

export interface TaskReport extends TaskRef {
  /** The sequence number of the task's latest update; 0 if it has none yet. */
  readonly lastSequence: number;
  readonly terminal: boolean;
  /** The revision at which the task was launched; 0 if it was not recorded. */
  readonly launchRevision: number;
  /** True if all of the task's updates are known to be committed. */
  readonly settled?: boolean;
}

/** An agent's name, resources and attributes, as operators see them. */
export interface AgentDescription {
  readonly hostname: string;
  /** The port of the HTTP listener, if there is one. */
  readonly port?: number | undefined;
  readonly resources: Resources;
  readonly attributes: readonly MesosAttribute[];
  readonly diskIsMeasured?: boolean | undefined;
  readonly domain?: mesos.DomainInfo | undefined;
}

/** The first message of every stream to a master. */
export interface AgentRegistration {
  /** The agent's id, which is null at the very first registration. */
  readonly agentId: AgentId | null;
  readonly clusterId: ClusterId | null;
  readonly description: AgentDescription;
  readonly bootId: string;
  /** A random id, drawn at each start of the agent process and again when the masters remove the agent. */
  readonly incarnation: string;
  /** The highest revision that the agent has seen. A master that has applied less may not know the agent's newest tasks. */
  readonly knownRevision: number;
  readonly tasks: readonly TaskReport[];
  readonly executors: readonly RunRef[];
  /** The names of the resources whose limits this agent enforces, such as `mem`. */
  readonly enforced?: readonly string[];
  readonly hostAccess?: HostAccess;
  readonly dnsPort?: number;
  readonly release?: string | undefined;
}

/** The progress report of a container that waits for its image. */
export interface PullReport {
  readonly message: string;
  /** A counter that changes whenever the pull, or a pull that it waits for, makes progress. */
  readonly steps: number;
}
