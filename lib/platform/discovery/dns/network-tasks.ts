import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { nextSlice } from '../../../base/offload/index.js';
import type { FrameworkId, TaskId } from '../../../base/primitives/index.js';
import { taskMessage } from '../../../cluster/master/index.js';
import { networkSettings } from '../../network/index.js';
import { setIndexOf, type OrchestratorView } from '../../orchestrator/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { isTerminal, type StateEvent, type TaskView } from '../../../consensus/state/index.js';
import {
  CLUSTER_NETWORK,
  decodeTaskSpec,
  ownerName,
  readTaskLaunch,
  type api,
} from '../../../protocol/wire/index.js';

const TASKS_PER_STEP = 200;
/** Changes are gathered for this long before the watcher is called. */
const GATHER_MS = 20;

/**
 * Tracks the tasks in the cluster network that no service's entry lists: those of jobs and other frameworks, and those that
 * a volume failover has left behind. It costs nothing until its first refresh.
 */
export class NetworkTasks {
  readonly tasks: Map<string, api.NetworkTask> = new Map();
  private readonly replica: Replica;
  private readonly changed: Set<string> = new Set();
  private watcher: ((keys: readonly string[]) => void) | null = null;
  private filled: Promise<void> | null = null;
  private timer: NodeJS.Timeout | null = null;
  private readonly view: OrchestratorView;
  /** Maps the id of each set of replicated volumes that has had a failover or switch to the id of its present primary agent. */
  private primaries: ReadonlyMap<string, string> = new Map();

  constructor(replica: Replica, view: OrchestratorView) {
    this.view = view;
    this.replica = replica;
  }

  watch(watcher: (keys: readonly string[]) => void): void {
    this.watcher = watcher;
  }

  /** Resolves when the watcher has been told of all changes that this master had applied at the time of the call. */
  async refresh(): Promise<void> {
    if (this.filled === null) {
      this.replica.listen({
        applied: (events) => events.forEach((event) => this.applied(event)),
        reset: () => this.refill(),
      });
      setIndexOf(this.view).listen(() => {
        if (!isDeepStrictEqual(this.primaries, this.readPrimaries())) this.refill();
      });
      this.refill();
    }
    await this.filled;
    this.publish();
  }

  private applied(event: StateEvent): void {
    if (event.kind === 'restored') this.refill();
    if (event.kind !== 'task-updated' && event.kind !== 'task-completed') return;
    const { stateMachine } = this.replica;
    if (networkSettings(stateMachine) !== null)
      this.put(event, stateMachine.tasks.get(event.frameworkId, event.taskId));
  }

  private readPrimaries(): Map<string, string> {
    const switched = setIndexOf(this.view)
      .sets()
      .filter(({ epoch }) => epoch > 1);
    return new Map(switched.map(({ id, primary }) => [id, primary]));
  }

  private refill(): void {
    this.primaries = this.readPrimaries();
    const fill = async (): Promise<void> => {
      const { stateMachine } = this.replica;
      const gone = new Map(this.tasks);
      let count = 0;
      for (const { frameworkId } of networkSettings(stateMachine) === null
        ? []
        : stateMachine.frameworks.list())
        for (const task of stateMachine.tasks.listing(frameworkId, false)) {
          if (task !== null) gone.delete(this.put(task, task));
          if (++count % TASKS_PER_STEP === 0) await nextSlice();
          // Stop if a snapshot has replaced the state. That has already started another refill.
          if (stateMachine !== this.replica.stateMachine) return;
        }
      for (const key of gone.keys()) this.set(key, undefined);
    };
    this.filled = Promise.resolve(this.filled).then(fill);
  }

  /** Updates or removes a task's entry, and returns the task's key. */
  private put(ids: { frameworkId: FrameworkId; taskId: TaskId }, task: TaskView | null): string {
    const key = `task:${createHash('sha256').update(`${ids.frameworkId} ${ids.taskId}`).digest('base64url').slice(0, 22)}`;
    const found = task === null ? null : describeTask(task, this.primaries);
    this.set(key, found === null ? undefined : { key, ...found });
    return key;
  }

  private set(key: string, task: api.NetworkTask | undefined): void {
    if (isDeepStrictEqual(this.tasks.get(key), task)) return;
    if (task === undefined) this.tasks.delete(key);
    else this.tasks.set(key, task);
    this.changed.add(key);
    this.timer ??= setTimeout(() => this.publish(), GATHER_MS).unref();
  }

  private publish(): void {
    clearTimeout(this.timer ?? undefined);
    this.timer = null;
    const keys = [...this.changed];
    this.changed.clear();
    if (keys.length > 0) this.watcher?.(keys);
  }
}

function describeTask(
  task: TaskView,
  primaries: ReadonlyMap<string, string>,
): Omit<api.NetworkTask, 'key'> | null {
  const { spec } = task;
  if (
    isTerminal(task.state) ||
    !Buffer.from(spec.buffer, spec.byteOffset, spec.length).includes(CLUSTER_NETWORK)
  )
    return null;
  const info = decodeTaskSpec(spec);
  // Trust the address in a task's status only if the agent attached the container to the network. Otherwise an executor
  // chose it.
  const container = (info?.executor ?? info)?.container;
  const isConnected = container?.type !== 'DOCKER' || container.docker?.network === 'USER';
  if (!isConnected || container?.network_infos?.[0]?.name !== CLUSTER_NETWORK) return null;
  const launch = readTaskLaunch(task.frameworkId, info);
  const [network] = taskMessage(task).statuses?.[0]?.container_status?.network_infos ?? [];
  const address = network?.ip_addresses?.[0]?.ip_address;
  if (address === undefined) return null;
  const described = {
    role: task.role,
    name: ownerName(launch),
    address,
    ...(launch.barrier?.mpi && { mpi: true }),
  };
  if (launch.copy_sets.some(({ id }) => primaries.has(id) && primaries.get(id) !== task.agentId))
    return { ...described, superseded: true };
  return launch.service === undefined ? described : null;
}
