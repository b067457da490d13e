import {
  chance,
  pick,
  type AgentId,
  type ClusterId,
  type FrameworkId,
  type Random,
  type TaskId,
} from '../../../lib/base/primitives/index.js';
import {
  AGENT_PROTOCOL,
  type WireAgentMessage,
  type WireMasterMessage,
  type WireStatusUpdate,
  type mesos,
} from '../../../lib/protocol/wire/index.js';
import type { Calls } from './calls.js';
import type { Ledger } from './ledger.js';
import { Line } from './line.js';
import type { Mark } from './marks.js';
import type { SimNode } from './node.js';
import type { TenantRules } from './tenant-rules.js';
import { DISK_MB } from './tenant.js';

/** Sees what agents really do with tasks. */
export interface TaskObserver {
  readonly starts: (frameworkId: string, task: mesos.TaskInfo) => void;
  /** Is called before the update leaves the agent. It may restart the agent, or cut it off. */
  readonly updates: (agent: SimAgent, frameworkId: string, taskId: string, state: mesos.TaskState) => void;
}

export interface AgentPorts {
  readonly calls: Calls;
  readonly ledger: Ledger;
  /** Null in runs without tenants. */
  readonly tenants: TenantRules | null;
  /** Returns null in runs without schedulers. */
  readonly observer: () => TaskObserver | null;
  readonly note: (what: 'call' | 'answer', x: number, y: number, text: string) => void;
  readonly mark: (mark: Mark) => void;
  /** A rule was broken in a callback of this agent. */
  readonly fail: (error: unknown) => void;
}

interface Task {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  /** Made, in order; the master has committed the first `committed` of them. */
  readonly updates: WireStatusUpdate[];
  committed: number;
  ended: boolean;
}

const HEARTBEAT_MS = 1000;
const RESEND_MS = 1500;
const RECONNECT_MS = 300;
/** A master that has said nothing for this long is left. */
const SILENCE_MS = 4000;

/** An agent with tasks that end by themselves: what `lib/agent` says to masters, without processes. */
export class SimAgent {
  readonly hostId: number;
  /** Whether the agent stays away from the masters. */
  isAway = false;
  private readonly random: Random;
  private readonly taskMs: number;
  private readonly ports: AgentPorts;
  private info = INFO;
  /** A record is dropped when the end of its task is committed. */
  private tasks = new Map<string, Task>();
  /** The records as they were when the last task had been taken down, and had not begun. */
  private former = new Map<string, Task>();
  private agentId: AgentId | null = null;
  private clusterId: ClusterId | null = null;
  private knownRevision = 0;
  private line: Line<WireAgentMessage, WireMasterMessage> | null = null;
  private attached = false;
  private node: SimNode | null = null;
  private heardUs = 0;
  private uuids = 0;
  private incarnation = 1;

  constructor(hostId: number, taskMs: number, random: Random, ports: AgentPorts) {
    this.hostId = hostId;
    this.taskMs = taskMs;
    this.random = random;
    this.ports = ports;
  }

  start(): void {
    this.connect();
    this.beat();
  }

  /** Null until a master has registered it. */
  get id(): AgentId | null {
    return this.agentId;
  }

  /** Tasks that have not ended, or whose end no master has committed. */
  get open(): number {
    return [...this.tasks.values()].filter(
      ({ ended, updates, committed }) => !ended || committed < updates.length,
    ).length;
  }

  /**
   * Restarts the agent's process. With `little`, it has fewer resources than before. With `older`, the whole host has
   * failed, so it has an older copy of its directory and no running tasks.
   */
  returns(little: boolean, older: boolean): void {
    if (this.agentId === null) return;
    this.info = little ? LITTLE : INFO;
    if (little && this.open > 1) this.ports.mark('agent came back with less than its tasks hold');
    if (this.line !== null) {
      this.line.close();
      this.left('its process ended');
    }
    if (!older || this.former.size === 0) return;
    this.ports.mark('agent came back with older records');
    this.tasks = copyOf(this.former);
    for (const name of this.tasks.keys()) this.end(name, 'TASK_FAILED');
  }

  /** Stops talking to the masters until `comeBack`. The tasks go on. */
  goAway(): void {
    this.isAway = true;
    if (this.line === null) return;
    this.line.close();
    this.left('it is cut off');
  }

  comeBack(): void {
    this.isAway = false;
  }

  /** The master that has registered it; null: none at present. */
  get at(): SimNode | null {
    return this.attached ? this.node : null;
  }

  private connect(): void {
    const { calls } = this.ports;
    if (this.isAway) return calls.after(RECONNECT_MS, () => this.connect());
    const listener = {
      message: (message: WireMasterMessage) => this.guarded(() => this.message(message)),
      closed: (why: string) => this.left(why),
    };
    const node = pick(this.random, calls.nodes);
    this.node = node;
    this.attached = false;
    this.heardUs = calls.schedule.now;
    this.ports.note('call', 0, node.number, 'registers');
    this.line = new Line(this.hostId, node, calls.wires, calls.schedule, listener, (listeners, sink) =>
      listeners.agents.connect({
        write: (message) => sink.send(message),
        queued: 0,
        refuse: (code, message) => sink.end(`${code}: ${message}`),
      }),
    );
    this.line.send({
      kind: 'register',
      agentId: this.agentId,
      info: this.info,
      bootId: 'boot-1',
      knownRevision: this.knownRevision,
      tasks: [...this.tasks.values()].map(({ frameworkId, taskId, updates, ended, committed }) => {
        // The mark is optional, so every other agent leaves it out.
        const settled = this.hostId % 2 === 0 && committed === updates.length;
        return {
          frameworkId,
          taskId,
          lastSequence: updates.length,
          terminal: ended,
          launchRevision: 0,
          settled,
        };
      }),
      incarnation: (this.hostId * 4096 + this.incarnation).toString(16).padStart(16, '0'),
      clusterId: this.clusterId,
      protocol: AGENT_PROTOCOL,
      moreResources: this.ports.tenants === null ? [] : [DISK],
      enforced: [],
      hostAccess: null,
      dnsPort: 0,
      diskIsMeasured: false,
      release: 'simulated',
      executors: [],
    });
  }

  private left(why: string): void {
    this.ports.note('answer', 0, 0, `left: ${why}`);
    this.line = null;
    this.attached = false;
    if (why.startsWith('AGENT_REMOVED')) {
      this.agentId = null;
      this.tasks.clear();
      this.former.clear();
      this.incarnation++;
    }
    this.ports.calls.after(RECONNECT_MS, () => this.connect());
  }

  private message(message: WireMasterMessage): void {
    this.heardUs = this.ports.calls.schedule.now;
    switch (message.kind) {
      case 'shutdownExecutor':
      case 'executorExitCommitted':
      case 'executorMessage':
      case 'relayedCall':
        throw new Error(`${message.kind} for an agent that runs no executor`);
      // This agent has no trash.
      case 'describeVolume':
        return;
      case 'deleteVolume':
        this.ports.tenants?.deletes(this.agentId!, message);
        return this.line?.send({ ...message, kind: 'volumeDeleted' });
      case 'registered':
        this.agentId = message.agentId;
        this.clusterId = message.clusterId;
        this.attached = true;
        this.knows(message.revision);
        for (const { frameworkId, taskId } of message.unknownTasks)
          this.tasks.delete(`${frameworkId} ${taskId}`);
        return this.resend();
      case 'launch':
        this.launch(message);
        return this.knows(message.revision);
      case 'kill':
        this.end(`${message.frameworkId} ${message.taskId}`, 'TASK_KILLED');
        return this.knows(message.revision);
      case 'updateCommitted':
        this.committed(message);
        return this.knows(message.revision);
      case 'answer':
      case 'heartbeat':
      case 'refused':
        return;
    }
  }

  private launch({ frameworkId, task, volumes }: Extract<WireMasterMessage, { kind: 'launch' }>): void {
    const taskId = task.task_id.value as TaskId;
    const name = `${frameworkId} ${taskId}`;
    if (this.tasks.has(name)) return;
    this.ports.observer()?.starts(frameworkId, task);
    this.ports.ledger.starts(this.agentId!, frameworkId, taskId);
    this.ports.tenants?.starts(this.agentId!, task, volumes);
    this.tasks.set(name, { frameworkId, taskId, updates: [], committed: 0, ended: false });
    this.former = copyOf(this.tasks);
    this.update(name, 'TASK_RUNNING');
    const ending = chance(this.random, 0.8) ? 'TASK_FINISHED' : 'TASK_FAILED';
    this.ports.calls.after(this.taskMs, () => this.end(name, ending));
  }

  private end(name: string, state: mesos.TaskState): void {
    const task = this.tasks.get(name);
    if (task === undefined || task.ended) return;
    task.ended = true;
    this.update(name, state);
  }

  private update(name: string, state: mesos.TaskState): void {
    const task = this.tasks.get(name)!;
    const { frameworkId, taskId, updates } = task;
    const uuid = new Uint8Array(16);
    new DataView(uuid.buffer).setUint32(8, this.hostId);
    new DataView(uuid.buffer).setUint32(12, ++this.uuids);
    const status = {
      task_id: { value: taskId },
      state,
      uuid,
      timestamp: 1,
      source: 'SOURCE_EXECUTOR' as const,
    };
    updates.push({
      frameworkId,
      taskId,
      sequence: updates.length + 1,
      status,
      exit: null,
      launchRevision: 0,
    });
    this.ports.observer()?.updates(this, frameworkId, taskId, state);
    if (updates.length === task.committed + 1) this.send(updates.at(-1)!);
  }

  private committed({
    frameworkId,
    taskId,
    sequence,
  }: {
    frameworkId: string;
    taskId: string;
    sequence: number;
  }): void {
    const task = this.tasks.get(`${frameworkId} ${taskId}`);
    if (task === undefined || sequence <= task.committed) return;
    task.committed = sequence;
    const next = task.updates[sequence];
    if (next !== undefined) this.send(next);
    else if (task.ended) this.tasks.delete(`${frameworkId} ${taskId}`);
  }

  /** The oldest update of each task that no master has committed. */
  private resend(): void {
    for (const { updates, committed } of this.tasks.values()) {
      const next = updates[committed];
      if (next !== undefined) this.send(next);
    }
  }

  private send(update: WireStatusUpdate): void {
    if (this.attached) this.line?.send({ kind: 'update', ...update });
  }

  private knows(revision: number): void {
    this.knownRevision = Math.max(this.knownRevision, revision);
  }

  private beat(): void {
    const { calls } = this.ports;
    calls.after(HEARTBEAT_MS, () => this.beat(), true);
    const { line } = this;
    if (line === null) return;
    if (calls.schedule.now - this.heardUs > SILENCE_MS * 1000) {
      line.close();
      return this.left('it is silent');
    }
    line.send({ kind: 'heartbeat', sentAtMs: 0 });
    if (chance(this.random, HEARTBEAT_MS / RESEND_MS)) this.resend();
  }

  private guarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.ports.fail(error);
    }
  }
}

const DISK: mesos.Resource = { name: 'disk', type: 'SCALAR', scalar: { value: DISK_MB } };
const INFO = infoOf(4, 1024);
/** Enough for one task. */
const LITTLE = infoOf(0.5, 64);

function infoOf(cpus: number, mem: number): mesos.AgentInfo {
  return {
    hostname: 'a.test',
    resources: [
      { name: 'cpus', type: 'SCALAR', scalar: { value: cpus } },
      { name: 'mem', type: 'SCALAR', scalar: { value: mem } },
    ],
  };
}

function copyOf(tasks: ReadonlyMap<string, Task>): Map<string, Task> {
  return new Map([...tasks].map(([name, task]) => [name, { ...task, updates: [...task.updates] }]));
}
