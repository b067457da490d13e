import type { ImageHealthcheck } from '../checks/image-check.js';
import type { FrameworkId } from '../../../base/primitives/index.js';
import type { StoredInputs, api, mesos } from '../../../protocol/wire/index.js';
import type { ProcessCommand, Limitation, SpawnOrder } from '../supervisor/port.js';
import type { ResourceConsumer, DemandSum } from '../../common/demand-sum.js';
import type { TaskRef } from '../../common/types.js';

/** One supervised process with all its descendants: a command task or a custom executor. */
export interface Container {
  /** 32 hexadecimal digits. Unique on the host, and the same after an agent restart. */
  readonly id: string;
  /** Its name at the task supervisor. */
  readonly name: TaskRef;
  readonly frameworkId: FrameworkId;
  /** As in Mesos, that of a command task is its task id. */
  readonly executorId: string;
  /** The role that the masters allocated to. Absent if they did not say. */
  readonly role?: string | undefined;
  readonly sandbox: string;
  /** Of a command task, without `data`. Absent if release 0.1.0 launched it. */
  readonly task?: mesos.TaskInfo;
  readonly executor?: mesos.ExecutorInfo;
  /** What the orchestrator asks for. Empty for every other framework. */
  readonly launch: api.TaskLaunch;
  /** The inputs of a scheduler's task, or a stored upload. */
  readonly stored?: StoredInputs;
  /** It outlives its process, which is started again in it, and lasts until its task ends. */
  readonly restartable?: true;
  /** It runs the cluster's load balancer, which has precedence over other tasks. */
  readonly isBalancer?: true;
  /** It waits at the barrier before its start. */
  readonly held?: true;
  /** The process that the supervisor started; null while there is none. */
  pid: number | null;
  /** The command task, or the executor's tasks that are not terminal. */
  tasks(): readonly ResourceConsumer[];
  /** The resources of `executor` and `tasks`, already added up. An executor may have thousands of tasks. */
  sums?(): readonly DemandSum[];
}

export type ContainerUsage = Omit<mesos.ResourceStatistics, 'timestamp'>;

/** The few numbers that are read all the time. All but `memoryBytes` count from the start of the container's process. */
export interface ContainerLoad {
  readonly cpuSeconds?: number;
  /** The length of the scheduler's periods in which it used up its CPU quota. */
  readonly throttledSeconds?: number;
  /** Without the page cache. */
  readonly memoryBytes?: number;
  /** How long all its processes waited for memory. Only cgroups v2 knows that. */
  readonly stalledSeconds?: number;
  readonly majorFaults?: number;
}

/** One aspect of a container's isolation. The isolators of the chain are called in order, and destroyed in reverse. */
export interface Isolator {
  /** The resources to which it holds containers on this host. */
  readonly enforces?: readonly string[];
  /** Called once, with the containers that outlived the previous agent process. What belongs to no such container is garbage. */
  recover?(containers: readonly Container[]): void;
  /** Adds to the order, after the URIs are fetched. An error fails the launch with its message. */
  prepare?(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder>;
  /** Makes the order for the next process of a restartable container. Called in reverse, and in place of `prepare`. */
  restart?(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder>;
  /** Whether `prepare` waits for something that has a time limit of its own. That time does not count as the start's. */
  isProgressing?(container: Container): boolean;
  /** Present if the container's image is for another processor than the host's. */
  architectureWarning?(container: Container): string | undefined;
  /** Whether the process that the supervisor has started is still setting the container up. */
  isSettingUp?(container: Container): boolean;
  /** That process has exited. Returns, once, why it could not set the container up. */
  takeStartFailure?(container: Container): string | undefined;
  /** The disk is nearly full: deletes one thing that no container needs. False if there is none. */
  reclaim?(): Promise<boolean>;
  /** Changes the order of a further command so that it runs inside the container. */
  enter?(container: Container, order: SpawnOrder): SpawnOrder;
  /** Called each second while the process of such a command runs. */
  reviewCommand?(container: Container, pid: number): void;
  /** If that process only relays signals, signals the process group of the command itself and returns true. */
  signalCommand?(container: Container, pid: number, signal: number): boolean;
  /** That process has exited. */
  finishCommand?(container: Container, pid: number): void;
  /** The container runs, and its resources may have changed. */
  update?(container: Container): void;
  /** Called every second. A limitation kills the container and is the reason of its tasks' failure. */
  check?(container: Container): Limitation | undefined;
  /** Later isolators overwrite the fields of earlier ones. */
  usage?(container: Container): ContainerUsage;
  load?(container: Container): ContainerLoad;
  /** The networks in which the container has an address of its own. */
  networks?(container: Container): mesos.NetworkInfo[];
  /** Further directories that count as part of its sandbox. */
  writableLayers?(container: Container): string[];
  /** A cgroup that has all its processes. */
  cgroup?(container: Container): string | undefined;
  /** The digest of the container's image. */
  imageDigest?(container: Container): string | undefined;
  /** The paths at which its image declares a volume, and nothing is mounted. */
  unkeptVolumes?(container: Container): readonly string[] | undefined;
  /** The first process inside the container, if a runtime has started it. */
  programPid?(container: Container): number | undefined;
  /** The variables of its image that those of its ports replace. */
  replacedVariables?(container: Container): readonly string[] | undefined;
  imageHealthcheck?(container: Container): ImageHealthcheck | undefined;
  /** Why this agent cannot run images now. */
  imageObstacle?(): string | undefined;
  /** Called as soon as all its processes are gone, since the next task may be launched while `destroy` is still under way. */
  vacate?(container: Container): void;
  /** The container is gone or was never started. Not called if the agent dies first: see `recover` and `afterExit`. */
  destroy?(container: Container): void | Promise<void>;
  /** The agent process exits. */
  close?(): void;
}

/** What to spawn for a further command in a container. */
export interface InnerCommand extends ProcessCommand {
  /** To be called with the spawned process. Returns what to call when it has exited. */
  follow(pid: number): () => void;
  /** See `Isolator.signalCommand`. */
  signal(pid: number, signal: number): boolean;
}
