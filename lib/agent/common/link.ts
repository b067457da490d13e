import { PREVIOUS_RELEASE, type AgentId, type ClusterId } from '../../base/primitives/index.js';
import type { FileCall } from '../../protocol/files/index.js';
import type {
  AgentAnswer,
  AgentQuestion,
  RelayedCall,
  VolumeDirectory,
  mesos,
} from '../../protocol/wire/index.js';
import type {
  ExecutorRef,
  ExecutorToRun,
  AgentRegistration,
  RunRef,
  StatusUpdate,
  TaskRef,
  TaskToRun,
} from './types.js';

export const OUTDATED_MASTER: string = `the master is older than release ${PREVIOUS_RELEASE.version}, which is the oldest that this agent supports: upgrade the masters to ${PREVIOUS_RELEASE.version}, one release at a time. The agent's tasks keep running`;

export interface Registered {
  readonly kind: 'registered';
  readonly agentId: AgentId;
  readonly clusterId: ClusterId;
  readonly revision: number;
  readonly heartbeatMs: number;
  /** The masters consider the agent lost after this long without a heartbeat. */
  readonly timeoutMs: number;
  /** Reported tasks that the masters do not know or no longer want. The agent kills them and sends no updates. */
  readonly unknownTasks: readonly TaskRef[];
  /** The master's `auth.mode`; empty or absent if it has no `auth`. */
  readonly authMode?: string;
  /** The address that the agent connected from. */
  readonly ip?: string;
}

export interface LaunchOrder {
  readonly kind: 'launch';
  readonly task: TaskToRun;
  /** The executor to start, if the task names a run that is new to the agent. */
  readonly executor?: ExecutorToRun;
  readonly revision: number;
}

export interface KillOrder extends TaskRef {
  readonly kind: 'kill';
  /** The time from SIGTERM to SIGKILL. If absent, the task's kill policy applies. */
  readonly graceMs?: number;
  readonly revision: number;
}

export interface UpdateCommitted extends TaskRef {
  readonly kind: 'update-committed';
  readonly sequence: number;
  readonly revision: number;
  /** The revision at which the task was launched. If absent, the message applies to any launch with this task id. */
  readonly launchRevision?: number;
}

export interface ExecutorMessage extends ExecutorRef {
  readonly kind: 'executor-message';
  readonly data: Uint8Array;
}

/** What a master may send to an agent that is registered. */
export type MasterOrder =
  | LaunchOrder
  | KillOrder
  | UpdateCommitted
  | ({ readonly kind: 'answer' } & AgentAnswer)
  | { readonly kind: 'relayed-call'; readonly call: RelayedCall }
  | ExecutorMessage
  | ({ readonly kind: 'deleteVolume' } & VolumeDirectory)
  | { readonly kind: 'describeVolume'; readonly volume: VolumeDirectory; readonly resource: mesos.Resource }
  | { readonly kind: 'shutdown-executor'; readonly run: RunRef }
  | { readonly kind: 'executor-exit-committed'; readonly run: RunRef; readonly revision: number };

export interface RegistrationRefused {
  readonly kind: 'refused';
  /** An error code. A newer master may send one that this release does not know. */
  readonly code: string;
  readonly message: string;
}

export interface MasterHeartbeat {
  readonly kind: 'heartbeat';
  readonly revision: number;
  /** The new heartbeat interval, which replaces that of `Registered` unless it is 0. */
  readonly intervalMs?: number;
  /** The addresses of all masters. Empty if they have not changed. */
  readonly masters?: readonly string[];
}

export type MasterMessage = Registered | MasterOrder | RegistrationRefused | MasterHeartbeat;

export type AgentMessage =
  | ({ readonly kind: 'question' } & AgentQuestion)
  | { readonly kind: 'relayed-reply'; readonly reply: RelayedCall; readonly onSent: () => void }
  | { readonly kind: 'update'; readonly update: StatusUpdate }
  | ({ readonly kind: 'volumeDeleted' } & VolumeDirectory)
  | { readonly kind: 'estimate'; readonly resources: readonly mesos.Resource[] }
  | { readonly kind: 'executor-exit'; readonly run: RunRef; readonly waitStatus: number | null }
  | ExecutorMessage
  | { readonly kind: 'heartbeat'; readonly sentAtMs: number; readonly report?: Uint8Array };

export interface LinkEvents {
  /** Called when the TCP connection is established. The master's process may not have accepted it yet. */
  onConnected?(): void;
  onMessage(message: MasterMessage): void;
  /** Called at most once, when the stream ends other than by `close()`. No message follows. */
  onClosed(reason: string): void;
}

/** One stream to one master. The caller must limit how many unanswered messages it sends. */
export interface MasterLink {
  send(message: AgentMessage): void;
  /** Asks whether the master is older than the previous release. Resolves with false if it does not answer. */
  isMasterOutdated?(): Promise<boolean>;
  /** Calls the file store of the same master, without retries. A call fails when the stream ends. */
  readonly callFiles: FileCall;
  /** Ends the stream. No event follows. */
  close(): void;
}

/** Opens streams to the masters. The real one is `grpcConnector`; tests use `test/support/agent/memory-link.ts`. */
export interface MasterConnector {
  /** Opens a stream to `address` (host:port) that begins with `registration`. Never throws; calls back later. */
  connect(address: string, registration: AgentRegistration, events: LinkEvents): MasterLink;
  /** Frees connections kept between streams. */
  close(): void;
}
