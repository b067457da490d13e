import type { ImageHealthcheck } from '../checks/image-check.js';
import type { FrameworkId } from '../../../base/primitives/index.js';
import type { StoredInputs, api, mesos } from '../../../protocol/wire/index.js';
import type { ProcessCommand, Limitation, SpawnOrder } from '../supervisor/port.js';
import type { ResourceConsumer, DemandSum } from '../../common/demand-sum.js';
import type { TaskRef } from '../../common/types.js';

/** One supervised process with all its descendants: a command task, a custom executor, or the executor of a pod. */
export interface Container {
  /** The container's id, of 32 hexadecimal digits. It is unique on the host, and the same after an agent restart. */
  readonly id: string;
  /** The container's name at the task supervisor. */
  readonly name: TaskRef;
  readonly frameworkId: FrameworkId;
  /** As in Mesos, a command task's executor id is its task id. */
  readonly executorId: string;
  /** The role that the container's resources are allocated to. Absent if the masters did not send it. */
  readonly role?: string | undefined;
  readonly sandbox: string;
  /** A command task's TaskInfo, without `data`. Absent if release 0.1.0 launched the task. */
  readonly task?: mesos.TaskInfo;
  readonly executor?: mesos.ExecutorInfo;
  /** The orchestrator's launch options. Empty for every other framework. */
  readonly launch: api.TaskLaunch;
  /** The files to fetch from the masters' store: the inputs of a scheduler's task, or a large upload of `tepui run`. */
  readonly stored?: StoredInputs;
  /** Set if the container outlives its process, which is restarted in it. The container then lasts until its task ends. */
  readonly restartable?: true;
  /** Set if the container runs the cluster's load balancer, which has precedence over other tasks. */
  readonly isBalancer?: true;
  /** Set for a gang's task, which waits at the start barrier. */
  readonly held?: true;
  /** Set if the container runs as the user of a team or installation, or a limited caller launched it. */
  readonly ofTeam?: true;
  /** The process that the supervisor started; null while there is none. */
  pid: number | null;
  /** Returns the requests and limits of the command task, or of the custom executor's tasks that are not terminal. */
  tasks(): readonly ResourceConsumer[];
  /** The resources of `executor` and `tasks`, already added up. An executor may have thousands of tasks. */
  sums?(): readonly DemandSum[];
}

export type ContainerUsage = Omit<mesos.ResourceStatistics, 'timestamp'>;

/** The few usage figures that are sampled continuously. All but `memoryBytes` count from the start of the container's process. */
export interface ContainerLoad {
  readonly cpuSeconds?: number;
  /** The total length of the scheduling periods in which the container used up its CPU quota. */
  readonly throttledSeconds?: number;
  /** The memory in use, without the page cache. */
  readonly memoryBytes?: number;
  /** How long all of the container's processes were stalled on memory. Only cgroups v2 reports this. */
  readonly stalledSeconds?: number;
  readonly majorFaults?: number;
}

/** One aspect of a container's isolation. The isolators of the chain are called in order, and destroyed in reverse. */
export interface Isolator {
  /** The resources whose limits this isolator enforces on this host. */
  readonly enforces?: readonly string[];
  /** Called once, with the containers that outlived the previous agent process. It should clean up after all other containers. */
  recover?(containers: readonly Container[]): void;
  /** Sets up the container and returns the changed spawn order, after the URIs are fetched. An error fails the launch. */
  prepare?(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder>;
  /** Calls `fetch` with the `view` that the container will have, if any, so that a URI names the file that the task would see. */
  fetchInView?(
    container: Container,
    order: SpawnOrder,
    fetch: (view?: string) => Promise<void>,
  ): Promise<void>;
  /** Makes the order for the next process of a restartable container. Called in reverse, and in place of `prepare`. */
  restart?(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder>;
  /** Whether `prepare` waits for something that has its own time limit. That wait does not count towards the start timeout. */
  isProgressing?(container: Container): boolean;
  /** Returns a warning if the container's image is built for another CPU architecture than the host's. */
  architectureWarning?(container: Container): string | undefined;
  /** Whether the process that the supervisor has started is still setting the container up. */
  isSettingUp?(container: Container): boolean;
  /** After the supervised process has exited, returns why it could not set the container up. Only the first call returns it. */
  takeStartFailure?(container: Container): string | undefined;
  /** Deletes one thing that no container needs, when the disk is nearly full. Resolves with false if there is none. */
  reclaim?(): Promise<boolean>;
  /** Changes the order of an extra command, such as a check or `exec`, so that it runs inside the container. */
  enter?(container: Container, order: SpawnOrder): SpawnOrder;
  /** Called every second while the process of an extra command runs. */
  reviewCommand?(container: Container, pid: number): void;
  /** Signals an extra command inside the container, if `pid` is only a runtime that relays to it. Returns whether it did. */
  signalCommand?(container: Container, pid: number, signal: number): boolean;
  /** Called when the process of an extra command has exited. */
  finishCommand?(container: Container, pid: number): void;
  /** Called for a running container whose resources may have changed. */
  update?(container: Container): void;
  /** Called every second. If it returns a limitation, the container is killed, and its tasks fail with that reason. */
  check?(container: Container): Limitation | undefined;
  /** Returns usage statistics. Later isolators overwrite the fields of earlier ones. */
  usage?(container: Container): ContainerUsage;
  load?(container: Container): ContainerLoad;
  /** The networks in which the container has an address of its own. */
  networks?(container: Container): mesos.NetworkInfo[];
  /** Returns further directories that count as part of the container's sandbox. */
  writableLayers?(container: Container): string[];
  /** Returns the directories behind /tmp and /var/tmp, if the container shares them only with its team. */
  teamDirectories?(container: Container): readonly string[] | undefined;
  /** Returns the path of a cgroup that contains all of the container's processes. */
  cgroup?(container: Container): string | undefined;
  imageDigest?(container: Container): string | undefined;
  /** Returns the paths at which the image declares a volume but nothing is mounted. */
  unkeptVolumes?(container: Container): readonly string[] | undefined;
  /** The first process inside the container, if a runtime has started it. */
  programPid?(container: Container): number | undefined;
  /** Returns the image's environment variables that the task's port variables override. */
  replacedVariables?(container: Container): readonly string[] | undefined;
  imageHealthcheck?(container: Container): ImageHealthcheck | undefined;
  /** Returns why this agent cannot run images now, if it cannot. */
  imageObstacle?(): string | undefined;
  /** Called as soon as the container's processes are gone, since the next task may launch before `destroy` has finished. */
  vacate?(container: Container): void;
  /** Cleans up after a container that has ended or never started. If the agent dies first, `recover` must clean up instead. */
  destroy?(container: Container): void | Promise<void>;
  /** Called when the agent process exits. */
  close?(): void;
}

/** The process to spawn for an extra command in a container, such as a check or `exec`. */
export interface InnerCommand extends ProcessCommand {
  /** Call this with the spawned process. Returns a function to call when that process has exited. */
  follow(pid: number): () => void;
  /** Signals the command inside the container, if the spawned process only relays to it. Returns whether it did. */
  signal(pid: number, signal: number): boolean;
}
