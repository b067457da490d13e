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

/** What names a task: its id is unique within its framework only. */
export interface TaskRef {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
}

/** One text per task, for maps. Ids never hold a NUL (`tasks/processes/order.ts` refuses them). */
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
  /** Revision of the launch that brought the run about. */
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
  /** Absent: `frameworkUser` of its task, or else the user of the agent. */
  readonly user?: string;
  /** It runs in a container image, whose entrypoint may stand in for `value`. */
  readonly inImage?: true;
  /** Fetched into the sandbox before the start. Absent if there are none. */
  readonly uris?: NonNullable<mesos.CommandInfo['uris']>;
}

/** A specification that this release cannot run, with the reason for people. */
export interface Unrunnable {
  readonly problem: string;
}

export interface ResourceAmounts {
  readonly cpus: number;
  readonly memMb: number;
  readonly diskMb: number;
}

/** A directory that tasks of a pod share through their executor's sandbox. */
export interface SharedVolume {
  readonly path: string;
  readonly containerPath: string;
  readonly readOnly: boolean;
  readonly inImage: boolean;
}

export interface AttachedVolume extends VolumeUse {
  /** Others may use it at the same time. */
  readonly shared?: true;
  /** Of a shared volume: tasks with the same lock take turns all the same. */
  readonly lock?: string;
  /** Its users have equal rights, so a launch does not make its task's user the owner. */
  readonly keepsOwner?: true;
  /** Absent if an earlier release launched the task, which then keeps running as it did. */
  readonly limitMb?: number;
}

export interface AgentPod {
  /** Of the default executor. */
  readonly run: RunRef;
  /** The id of the group's first task. */
  readonly group: string;
  readonly volumes: readonly SharedVolume[];
}

export interface TaskToRun extends TaskRef {
  readonly name: string;
  readonly command: CommandToRun | Unrunnable;
  readonly resources: ResourceAmounts;
  /** From SIGTERM to SIGKILL when the task is killed. */
  readonly killGraceMs: number;
  /** Its persistent volumes. Absent if there are none. */
  readonly volumes?: readonly AttachedVolume[];
  /** Counts where the agent can switch users. */
  readonly frameworkUser?: string;
  /** Absent if it was launched at a master that does not say. */
  readonly authorized?: AuthorizedLaunch;
  /** The role that the masters allocated to. Absent if they did not say. */
  readonly role?: string;
  /** The name and the principal of its framework at the launch. Absent in records of release 0.3.0. */
  readonly launchedBy?: { readonly framework: string; readonly owner: string };
  /** `FrameworkInfo.checkpoint`. */
  readonly checkpoint?: boolean;
  /** Tells tasks of one id apart. Absent in records of release 0.1.0, and if a kill came first. */
  readonly launchRevision?: number;
  /** Revision of a kill that came before any launch. */
  readonly killRevision?: number;
  /** Whether a command task reports TASK_STARTING, and TASK_KILLING. */
  readonly reportsStarting?: boolean;
  readonly reportsKilling?: boolean;
  /** The TaskInfo of a command task, without `data`: protobuf as base64. Absent in records of release 0.1.0. */
  readonly info?: string;
  /** Whether `info` has a check or a health check. */
  readonly checked?: true;
  /** Of a service's task. Without it, the command runs at most once. */
  readonly restartPolicy?: RestartPolicy;
  /** Set for a scheduler's task, whose `info` has a `TaskLaunch.Work`. */
  readonly work?: {
    readonly hasInputs: boolean;
    readonly outputs: readonly string[];
    readonly largeInputs: readonly string[];
  };
  /** See `SpawnOrder`. */
  readonly workingDir?: string;
  /** Of a gang's task: see `gangs/barrier.ts`. */
  readonly held?: true;
  /** It runs an admin's load balancer. Only `tasks/lb-package.ts` sets it. */
  readonly isBalancer?: true;
  /** For a command task that was launched in a group. */
  readonly pod?: AgentPod;
  /** The run that gets the task instead of a command, and the TaskInfo for it: protobuf as base64. */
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
  /** The default executor: the agent runs its tasks, and its process only holds the pod's container. */
  readonly builtin?: true;
  /** Absent: the agent's default. */
  readonly shutdownGraceMs?: number;
  /** For the SUBSCRIBED event: protobuf as base64. */
  readonly executorInfo: string;
  readonly frameworkInfo: string;
}

/** How a process ended. 137 and SIGKILL are different: one was chosen by the program, the other was done to it. */
export type Exit = ({ readonly exitCode: number } | { readonly signal: string }) & {
  /** Unix time in milliseconds. */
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
  /** EXECUTOR: seen at the process. AGENT: concluded about it. */
  readonly source: 'AGENT' | 'EXECUTOR';
  readonly message: string;
  readonly reason?: Reason;
  readonly exit?: Exit;
  readonly results?: Pick<mesos.TaskStatus, 'healthy' | 'check_status'>;
  /** The names of the ports that its port check has found open. */
  readonly openPorts?: readonly string[];
  /** See `StatusDetails.loopback_ports` in launch.proto. */
  readonly loopbackPorts?: readonly string[];
  /** The task is held at the barrier. */
  readonly prepared?: { readonly launcherKey?: string | undefined };
  /** The task waits for its image. */
  readonly pullSteps?: number;
  /** The TaskProducts of a scheduler's task: protobuf as base64. */
  readonly produced?: string;
  /** Chosen by an executor; otherwise the agent draws one. */
  readonly uuid?: string;
  /** An executor's whole TaskStatus, which goes to the masters as it is: protobuf as base64. */
  readonly encoded?: string;
}

/** One status update of a task, written ahead before it is sent. */
export interface StatusUpdate extends TaskRef, AgentTaskStatus {
  /** 1, 2, 3, … per task, without a gap. */
  readonly sequence: number;
  /** 16 bytes as hexadecimal. */
  readonly uuid: string;
  /** Unix time in milliseconds. */
  readonly timestampMs: number;
  readonly launchRevision?: number;
  /** Of the task's container, or else of its executor's. Absent while there is none. */
  readonly containerId?: string;
  /** Absent in the host's network. */
  readonly networks?: readonly mesos.NetworkInfo[];
  readonly imageDigest?: string;
  readonly architectureWarning?: string;
  readonly unkeptVolumes?: readonly string[];
  /** The variables of its image that those of its ports replace. */
  readonly replacedVariables?: readonly string[];
  /** Absent for a command task. */
  readonly executorId?: ExecutorId;
  readonly restarts?: RestartReport;
}

export function isTerminal(state: AgentTaskState): boolean {
  return state !== 'STARTING' && state !== 'RUNNING' && state !== 'KILLING';
}

export interface TaskReport extends TaskRef {
  /** Sequence of the last update made; 0: accepted, no update yet. */
  readonly lastSequence: number;
  readonly terminal: boolean;
  /** 0: not recorded. */
  readonly launchRevision: number;
  /** All its updates are known to be committed. */
  readonly settled?: boolean;
}

/** What an agent has and is, as operators see it. */
export interface AgentDescription {
  readonly hostname: string;
  /** Of the HTTP listener, if there is one. */
  readonly port?: number | undefined;
  readonly resources: Resources;
  readonly attributes: readonly MesosAttribute[];
  readonly diskIsMeasured?: boolean | undefined;
  readonly domain?: mesos.DomainInfo | undefined;
}

/** The first message of every stream to a master. */
export interface AgentRegistration {
  /** Null at the very first registration. */
  readonly agentId: AgentId | null;
  readonly clusterId: ClusterId | null;
  readonly description: AgentDescription;
  readonly bootId: string;
  /** Drawn by each agent process, and anew when the group removed the agent. */
  readonly incarnation: string;
  /** Highest revision seen on any member: one that has applied less would take new tasks for unknown. */
  readonly knownRevision: number;
  readonly tasks: readonly TaskReport[];
  readonly executors: readonly RunRef[];
  /** See `Isolator.enforces`. */
  readonly enforced?: readonly string[];
  readonly hostAccess?: HostAccess;
  readonly dnsPort?: number;
  readonly release?: string | undefined;
}

/** What a container that waits for its image reports. */
export interface PullReport {
  readonly message: string;
  /** Changes with each progress of the pull, or of the pulls that it waits for. */
  readonly steps: number;
}
