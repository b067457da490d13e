import type { AgentId, ClusterId, FrameworkId, TaskId } from '../../../lib/base/primitives/index.js';
import type {
  AgentMessage,
  ExecutorMessage,
  MasterMessage,
  Registered,
} from '../../../lib/agent/common/link.js';
import {
  isTerminal,
  type AgentRegistration,
  type StatusUpdate,
  type TaskRef,
  type TaskToRun,
} from '../../../lib/agent/common/types.js';
import type { AgentQuestion } from '../../../lib/protocol/wire/index.js';
import { FilesDouble } from './files-double.js';

/** One stream of an agent, as its master sees it. */
export interface Connection {
  readonly address: string;
  readonly registration: AgentRegistration;
  deliver(message: MasterMessage): void;
  end(reason: string): void;
}

type ExecutorExit = Extract<AgentMessage, { kind: 'executor-exit' }>;

type Answer = (registration: AgentRegistration) => MasterMessage | undefined;

/**
 * A test double of the masters for one agent. It answers registrations and sends launches and kills. While `commits` is
 * true, it commits each status update with a rising revision.
 */
export class MasterDouble {
  readonly connections: Connection[] = [];
  /** All status updates received, including repeats. */
  readonly received: StatusUpdate[] = [];
  readonly messages: ExecutorMessage[] = [];
  /** All reports of executors' exits, including repeats. */
  readonly exits: ExecutorExit[] = [];
  readonly files: FilesDouble = new FilesDouble();
  heartbeats = 0;
  revision = 100;
  commits = true;
  unknownTasks: TaskRef[] = [];
  answer: Answer = () => this.registered();
  /** The uuids of the committed status updates. */
  private readonly committed = new Set<string>();
  onReceived: (update: StatusUpdate) => void = () => {};

  get connection(): Connection | undefined {
    return this.connections.at(-1);
  }

  registered(changes: Partial<Registered> = {}): Registered {
    return {
      kind: 'registered',
      agentId: 'A1' as AgentId,
      clusterId: 'C' as ClusterId,
      revision: this.revision,
      heartbeatMs: 1000,
      timeoutMs: 15_000,
      unknownTasks: this.unknownTasks,
      ...changes,
    };
  }

  connected(connection: Connection): void {
    this.connections.push(connection);
    const answer = this.answer(connection.registration);
    if (answer !== undefined) connection.deliver(answer);
  }

  sent(connection: Connection, message: AgentMessage): void {
    if (message.kind === 'heartbeat') {
      this.heartbeats++;
      connection.deliver({ kind: 'heartbeat', revision: this.revision });
      return;
    }
    if (message.kind === 'question') return this.asked(connection, message);
    if (message.kind === 'relayed-reply') return message.onSent();
    if (message.kind === 'executor-message') return void this.messages.push(message);
    if (message.kind === 'executor-exit') return this.exited(connection, message);
    if (message.kind !== 'update') return;
    this.received.push(message.update);
    if (this.commits) this.commit(message.update, connection);
    this.onReceived(message.update);
  }

  commit(update: StatusUpdate, connection = this.connection): void {
    const { frameworkId, taskId, sequence, uuid, launchRevision } = update;
    this.committed.add(uuid);
    connection?.deliver({
      kind: 'update-committed',
      frameworkId,
      taskId,
      sequence,
      revision: ++this.revision,
      ...(launchRevision === undefined ? {} : { launchRevision }),
    });
  }

  /** Answers an agent's question as a cluster with no logins, no uploads and nothing to move. Long polls get no answer. */
  private asked(connection: Connection, { id, question }: AgentQuestion): void {
    const nothing = new Uint8Array(0);
    if (question.kind === 'registry' || question.kind === 'shutdown' || question.kind === 'upload')
      connection.deliver({ kind: 'answer', id, refused: null, secret: nothing, visible: nothing });
  }

  private exited(connection: Connection, exit: ExecutorExit): void {
    this.exits.push(exit);
    if (this.commits)
      connection.deliver({ kind: 'executor-exit-committed', run: exit.run, revision: ++this.revision });
  }

  /** Returns whether a terminal update of the task is committed. */
  hasEnded(ref: TaskRef): boolean {
    return this.updatesOf(ref).some(({ state, uuid }) => isTerminal(state) && this.committed.has(uuid));
  }

  launch(task: TaskToRun): void {
    this.connection?.deliver({ kind: 'launch', task, revision: ++this.revision });
  }

  kill(ref: TaskRef, graceMs?: number): void {
    const { frameworkId, taskId } = ref;
    const grace = graceMs === undefined ? {} : { graceMs };
    this.connection?.deliver({ kind: 'kill', frameworkId, taskId, ...grace, revision: ++this.revision });
  }

  /** Returns a task's status updates without repeats, in the order of their first arrival. */
  updatesOf(ref: TaskRef): StatusUpdate[] {
    const seen = new Set<string>();
    return this.received.filter(({ frameworkId, taskId, uuid }) => {
      if (frameworkId !== ref.frameworkId || taskId !== ref.taskId || seen.has(uuid)) return false;
      seen.add(uuid);
      return true;
    });
  }

  statesOf(ref: TaskRef): string[] {
    return this.updatesOf(ref).map(({ state }) => state);
  }

  lastOf(ref: TaskRef): StatusUpdate | undefined {
    return this.updatesOf(ref).at(-1);
  }
}

export function shellTask(taskId: string, line: string, changes: Partial<TaskToRun> = {}): TaskToRun {
  return {
    frameworkId: 'F1' as FrameworkId,
    taskId: taskId as TaskId,
    name: taskId,
    command: { shell: true, value: line, arguments: [], environment: {} },
    resources: { cpus: 0.1, memMb: 16, diskMb: 0 },
    killGraceMs: 1000,
    ...changes,
  };
}
