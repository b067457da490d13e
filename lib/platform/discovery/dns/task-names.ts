import { nextSlice } from '../../../base/offload/index.js';
import type { FrameworkId, TaskId } from '../../../base/primitives/index.js';
import { agentAddressOf } from '../../../cluster/master/agents/index.js';
import { taskMessage } from '../../../cluster/master/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { TASK_STATE, type StateEvent, type TaskView } from '../../../consensus/state/index.js';
import { BRIDGE_NETWORK, type mesos } from '../../../protocol/wire/index.js';
import { mesosLabel } from '../../../workloads/dns/index.js';

interface NamedPort {
  readonly number: number;
  readonly name: string | null;
  /** `tcp` or `udp`, or null if the port serves both. */
  readonly protocol: string | null;
}

/** A running task as Mesos-DNS sees it. */
export interface NamedTask {
  readonly label: string;
  readonly agentAddress: string;
  /** The task's IP address in a container network, or null if clients use its agent's. */
  readonly containerAddress: string | null;
  readonly hostPorts: readonly NamedPort[];
  /** The ports of the task's DiscoveryInfo, or null without one. */
  readonly discoveryPorts: readonly NamedPort[] | null;
}

interface FrameworkIndex {
  readonly byLabel: Map<string, Map<TaskId, NamedTask>>;
  readonly labels: Map<TaskId, string>;
  readonly filled: Promise<void>;
}

const TASKS_PER_STEP = 200;
const PORTS_PER_TASK = 64;

/** Indexes each framework's running tasks by their DNS label. A framework is indexed from the first query about it on. */
export class TaskNames {
  private readonly replica: Replica;
  private readonly frameworks: Map<FrameworkId, FrameworkIndex> = new Map();

  constructor(replica: Replica) {
    this.replica = replica;
  }

  async find(frameworkId: FrameworkId, label: string): Promise<NamedTask[]> {
    const index = this.frameworks.get(frameworkId) ?? this.begin(frameworkId);
    await index.filled;
    return [...(index.byLabel.get(label)?.values() ?? [])];
  }

  applied(event: StateEvent): void {
    if (event.kind === 'restored') this.clear();
    if (event.kind === 'framework-completed') this.frameworks.delete(event.frameworkId);
    if (event.kind !== 'task-updated' && event.kind !== 'kill-requested') return;
    const index = this.frameworks.get(event.frameworkId);
    if (index !== undefined)
      this.put(index, event.taskId, this.replica.stateMachine.tasks.get(event.frameworkId, event.taskId));
  }

  clear(): void {
    this.frameworks.clear();
  }

  private begin(frameworkId: FrameworkId): FrameworkIndex {
    const fill = async (): Promise<void> => {
      let count = 0;
      for (const task of this.replica.stateMachine.tasks.listing(frameworkId, false)) {
        if (task !== null) this.put(index, task.taskId, task);
        if (++count % TASKS_PER_STEP === 0) await nextSlice();
      }
    };
    const index: FrameworkIndex = {
      byLabel: new Map(),
      labels: new Map(),
      filled: Promise.resolve().then(fill),
    };
    this.frameworks.set(frameworkId, index);
    return index;
  }

  private put({ byLabel, labels }: FrameworkIndex, taskId: TaskId, task: TaskView | null): void {
    const before = labels.get(taskId);
    if (before !== undefined) {
      labels.delete(taskId);
      byLabel.get(before)!.delete(taskId);
      if (byLabel.get(before)!.size === 0) byLabel.delete(before);
    }
    const named = task === null ? null : this.describe(task);
    if (named === null) return;
    labels.set(taskId, named.label);
    byLabel.set(named.label, (byLabel.get(named.label) ?? new Map<TaskId, NamedTask>()).set(taskId, named));
  }

  /** Describes a task for DNS. Returns null if the task is not running, has failed its health check, or is being killed. */
  private describe(task: TaskView): NamedTask | null {
    const agent = this.replica.stateMachine.agents.get(task.agentId);
    if (task.state !== TASK_STATE.RUNNING || task.kill !== null || agent === null) return null;
    const { discovery, resources = [], statuses } = taskMessage(task);
    const status = statuses?.[0];
    if (status?.healthy === false) return null;
    const ranges = resources.filter(({ name }) => name === 'ports').flatMap((one) => one.ranges?.range ?? []);
    const numbers = ranges
      .slice(0, PORTS_PER_TASK)
      .flatMap(({ begin, end }) =>
        Array.from(
          { length: Math.min(Number(end) - Number(begin) + 1, PORTS_PER_TASK) },
          (_, i) => Number(begin) + i,
        ),
      );
    const declared = discovery?.ports?.ports?.slice(0, PORTS_PER_TASK).map(({ number, name, protocol }) => ({
      number,
      name: name === undefined ? null : mesosLabel(name),
      protocol: protocol?.toLowerCase() ?? null,
    }));
    const isPort = ({ number }: NamedPort): boolean => number <= 65_535;
    return {
      label: mesosLabel(discovery?.name ?? task.name),
      agentAddress: agentAddressOf(agent),
      containerAddress: containerAddressIn(status?.container_status?.network_infos?.[0]),
      hostPorts: numbers
        .slice(0, PORTS_PER_TASK)
        .map((number) => ({ number, name: null, protocol: null }))
        .filter(isPort),
      discoveryPorts: declared?.filter(isPort) ?? null,
    };
  }
}

/** An address on the bridge holds on one host only, so a task whose ports keep their numbers there has its agent's address. */
function containerAddressIn(network: mesos.NetworkInfo | undefined): string | null {
  const ports = network?.name === BRIDGE_NETWORK ? (network.port_mappings ?? []) : [];
  if (ports.length > 0 && ports.every((one) => one.host_port === one.container_port)) return null;
  return network?.ip_addresses?.[0]?.ip_address ?? null;
}
