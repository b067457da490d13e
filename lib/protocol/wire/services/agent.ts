import {
  type AgentId,
  type ClusterId,
  type ExecutorId,
  type FrameworkId,
  type HostAccess,
  type TaskId,
} from '../../../base/primitives/index.js';
import { agentAnswer, agentQuestion, type AgentAnswer, type AgentQuestion } from './agent-questions.js';
import { messageCodec, type MessageCodec } from '../codec.js';
import { refusal, type WireRefusal } from './common.js';
import { AGENT_MESSAGE_LIMIT_BYTES } from '../limits.js';
import { taskStatus } from '../mesos/mesos-codecs.js';
import type { AgentInfo, FrameworkInfo, Resource, TaskInfo, TaskStatus } from '../mesos/index.js';
import { agentService as generated } from '../generated/agent-service.js';
import { withCodecs, type Bidi, type GrpcService } from '../methods.js';
import {
  bare,
  bool,
  branded,
  brandedOrNull,
  bytes,
  oneofField,
  mesosMessage,
  int32,
  nested,
  nestedOrNull,
  repeated,
  struct,
  text,
  texts,
  uint64,
  uint64OrNull,
  union,
  type Codec,
} from '../struct.js';

/** The agent protocol version of this release. `Register.protocol` in agent.proto lists what each version adds. */
export const AGENT_PROTOCOL = 7;

/** Identifies one run of an executor on an agent, from its start to its exit. */
export interface ExecutorRun {
  readonly frameworkId: FrameworkId;
  readonly executorId: ExecutorId;
  /** The revision of the launch that started this run. */
  readonly revision: number;
}

export interface WireFrameworkMessage {
  readonly frameworkId: FrameworkId;
  readonly executorId: ExecutorId;
  readonly data: Uint8Array;
}

export interface WireRunExit {
  readonly run: ExecutorRun;
  /**
   * The executor's exit status as waitpid(2) reports it. Null if the process never started, or if its status is
   * unknown.
   */
  readonly waitStatus: number | null;
}

/** Identifies the directory that backs a persistent volume on an agent. */
export interface VolumeDirectory {
  readonly id: string;
  readonly instance: number;
  /** The root directory of the volume's disk, or an empty string for the agent's data directory. */
  readonly root: string;
}

export interface VolumeUse {
  readonly volume: VolumeDirectory;
  readonly containerPath: string;
  readonly readOnly: boolean;
}

export interface WireTaskReport {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  /**
   * The sequence number of the last status update that the agent created for the task. It is 0 if the agent has
   * accepted the task but created no update yet.
   */
  readonly lastSequence: number;
  readonly terminal: boolean;
  /** The revision at which the task was launched, or 0 if the agent did not record it. */
  readonly launchRevision: number;
  /** Whether the agent knows that all of its status updates for the task are committed. */
  readonly settled?: boolean;
}

export interface RegisterAgent {
  /** The agent's id, or null if the agent has never registered before. */
  readonly agentId: AgentId | null;
  /** The agent's Mesos AgentInfo. The master ignores `info.id`. */
  readonly info: AgentInfo;
  readonly bootId: string;
  readonly knownRevision: number;
  readonly tasks: readonly WireTaskReport[];
  readonly incarnation: string;
  /** The id of the agent's cluster, or null if the agent has never registered before. */
  readonly clusterId: ClusterId | null;
  readonly protocol: number;
  /** The agent's resources that are not plain scalars, such as ports. `info` has the others. */
  readonly moreResources: readonly Resource[];
  readonly executors: readonly ExecutorRun[];
  readonly enforced: readonly string[];
  readonly release: string;
  readonly hostAccess: HostAccess | null;
  readonly diskIsMeasured: boolean;
  readonly dnsPort: number;
}

/** How a task's process ended. */
export interface WireTaskExit {
  readonly how:
    { readonly kind: 'code'; readonly value: number } | { readonly kind: 'signal'; readonly value: string };
  readonly atMs: number;
}

export interface WireStatusUpdate {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  /** Numbers the status updates of each task consecutively, starting at 1. */
  readonly sequence: number;
  readonly status: TaskStatus;
  readonly exit: WireTaskExit | null;
  /** The revision at which the task was launched, or 0 if the agent did not record it. */
  readonly launchRevision: number;
}

/** A call that a master relays to an agent, or the agent's reply. agent.proto documents the fields. */
export interface RelayedCall {
  readonly origin: string;
  readonly id: number;
  readonly agentId: string;
  readonly body: Uint8Array;
  readonly refused: WireRefusal | null;
}

export type WireAgentMessage =
  | ({ readonly kind: 'question' } & AgentQuestion)
  | ({ readonly kind: 'relayedReply' } & RelayedCall)
  | ({ readonly kind: 'register' } & RegisterAgent)
  | ({ readonly kind: 'update' } & WireStatusUpdate)
  | { readonly kind: 'heartbeat'; readonly sentAtMs: number; readonly report?: Uint8Array }
  | ({ readonly kind: 'volumeDeleted' } & VolumeDirectory)
  | { readonly kind: 'estimate'; readonly resources: readonly Resource[] }
  | ({ readonly kind: 'executorExit' } & WireRunExit)
  | ({ readonly kind: 'executorMessage' } & WireFrameworkMessage);

export interface WireTaskRef {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
}

export interface AgentRegistered {
  readonly agentId: AgentId;
  readonly clusterId: ClusterId;
  readonly revision: number;
  readonly heartbeatMs: number;
  readonly timeoutMs: number;
  readonly unknownTasks: readonly WireTaskRef[];
  /** The master's access control mode, or an empty string if its configuration has no `auth`. */
  readonly authMode: string;
  /** Always true, since an agent of 0.6.0 leaves a master that does not set it. */
  readonly servesHistory?: boolean;
  readonly ip?: string;
}

/**
 * A message from a master to an agent. In a `kill` message, `graceMs` is null if the task's own kill policy applies.
 */
export type WireMasterMessage =
  | ({ readonly kind: 'answer' } & AgentAnswer)
  | ({ readonly kind: 'relayedCall' } & RelayedCall)
  | ({ readonly kind: 'registered' } & AgentRegistered)
  | {
      readonly kind: 'launch';
      readonly frameworkId: FrameworkId;
      readonly task: TaskInfo;
      readonly revision: number;
      readonly frameworkUser: string;
      /** Null if the framework has been removed. */
      readonly framework: FrameworkInfo | null;
      readonly volumes: readonly VolumeUse[];
      readonly executorVolumes: readonly VolumeUse[];
      readonly reportStarting: boolean;
      /** For a task of a LAUNCH_GROUP, the id of the group's first task; otherwise empty. */
      readonly group: string;
      /** The revision of the executor run that is to receive the task, or 0 for a command task. */
      readonly executorRevision: number;
      /** The task's role. */
      readonly role: string;
    }
  | ({ readonly kind: 'kill'; readonly graceMs: number | null; readonly revision: number } & WireTaskRef)
  | ({
      readonly kind: 'updateCommitted';
      readonly sequence: number;
      readonly revision: number;
      readonly launchRevision: number;
    } & WireTaskRef)
  | ({ readonly kind: 'deleteVolume' } & VolumeDirectory)
  | { readonly kind: 'describeVolume'; readonly volume: VolumeDirectory; readonly resource: Resource }
  | ({ readonly kind: 'refused' } & WireRefusal)
  | {
      readonly kind: 'heartbeat';
      readonly revision: number;
      readonly intervalMs: number;
      readonly masters: readonly string[];
    }
  | ({ readonly kind: 'shutdownExecutor' } & ExecutorRun)
  | { readonly kind: 'executorExitCommitted'; readonly run: ExecutorRun; readonly revision: number }
  | ({ readonly kind: 'executorMessage' } & WireFrameworkMessage);

export interface AgentMethods {
  readonly connect: Bidi<WireAgentMessage, WireMasterMessage>;
}

const hostAccess = struct<HostAccess>({
  hostPaths: texts(),
  readOnlyHostPaths: texts(),
  allowedCapabilities: texts(),
  allowPrivileged: bool,
  devices: texts(),
  shareTypes: texts(),
});

const executorRun: Codec<ExecutorRun> = struct<ExecutorRun>({
  frameworkId: branded(),
  executorId: branded(),
  revision: uint64,
});

const executorMessage: Codec<WireFrameworkMessage> = struct<WireFrameworkMessage>({
  frameworkId: branded(),
  executorId: branded(),
  data: bytes,
});

const volumeName: Codec<VolumeDirectory> = struct<VolumeDirectory>({
  id: text,
  instance: uint64,
  root: text,
});

const volumeUse: Codec<VolumeUse> = struct<VolumeUse>({
  volume: nested(volumeName),
  containerPath: text,
  readOnly: bool,
});

const relayed: Codec<RelayedCall> = struct<RelayedCall>({
  origin: text,
  id: uint64,
  agentId: text,
  body: bytes,
  refused: nestedOrNull(refusal),
});

/** The codec for a `RelayedCall` that one master forwards to another. */
export const relayedCall: MessageCodec<RelayedCall> = messageCodec(
  'agent',
  'tepui.v1.RelayedCall',
  relayed,
  AGENT_MESSAGE_LIMIT_BYTES,
);

const statusUpdate: Codec<WireStatusUpdate> = struct<WireStatusUpdate>({
  frameworkId: branded(),
  taskId: branded(),
  sequence: uint64,
  status: nested(taskStatus),
  exit: nestedOrNull(
    struct<WireTaskExit>({
      how: oneofField<WireTaskExit['how']>({ code: bare(int32), signal: bare(text) }),
      atMs: uint64,
    }),
  ),
  launchRevision: uint64,
});

const register: Codec<RegisterAgent> = struct<RegisterAgent>({
  agentId: brandedOrNull(),
  info: nested(mesosMessage<AgentInfo>()),
  bootId: text,
  knownRevision: uint64,
  tasks: repeated(
    struct<WireTaskReport>({
      frameworkId: branded(),
      taskId: branded(),
      lastSequence: uint64,
      terminal: bool,
      launchRevision: uint64,
      settled: bool,
    }),
  ),
  incarnation: text,
  clusterId: brandedOrNull(),
  protocol: int32,
  moreResources: repeated(mesosMessage<Resource>()),
  executors: repeated(executorRun),
  enforced: texts(),
  release: text,
  hostAccess: nestedOrNull(hostAccess),
  diskIsMeasured: bool,
  dnsPort: int32,
});

const heartbeatFields = struct({ sentAtMs: uint64, report: bytes });

const agentHeartbeat: Codec<{ readonly sentAtMs: number; readonly report?: Uint8Array }> = {
  toWire: ({ sentAtMs, report = new Uint8Array(0) }) => heartbeatFields.toWire({ sentAtMs, report }),
  fromWire(raw) {
    const { sentAtMs, report } = heartbeatFields.fromWire(raw);
    return report.length === 0 ? { sentAtMs } : { sentAtMs, report };
  },
};

const agentMessage: Codec<WireAgentMessage> = union<WireAgentMessage>('message', {
  register: nested(register),
  relayedReply: nested(relayed),
  question: nested(agentQuestion),
  update: nested(statusUpdate),
  volumeDeleted: nested(volumeName),
  estimate: nested(struct({ resources: repeated(mesosMessage<Resource>()) })),
  heartbeat: nested(agentHeartbeat),
  executorExit: nested(struct<WireRunExit>({ run: nested(executorRun), waitStatus: uint64OrNull })),
  executorMessage: nested(executorMessage),
});

const masterMessage: Codec<WireMasterMessage> = union<WireMasterMessage>('message', {
  registered: nested(
    struct<AgentRegistered>({
      agentId: branded(),
      clusterId: branded(),
      revision: uint64,
      heartbeatMs: uint64,
      timeoutMs: uint64,
      authMode: text,
      servesHistory: bool,
      ip: text,
      unknownTasks: repeated(struct<WireTaskRef>({ frameworkId: branded(), taskId: branded() })),
    }),
  ),
  launch: nested(
    struct({
      frameworkId: branded<FrameworkId>(),
      task: nested(mesosMessage<TaskInfo>()),
      revision: uint64,
      frameworkUser: text,
      framework: nestedOrNull(mesosMessage<FrameworkInfo>()),
      volumes: repeated(volumeUse),
      executorVolumes: repeated(volumeUse),
      reportStarting: bool,
      group: text,
      executorRevision: uint64,
      role: text,
    }),
  ),
  kill: nested(
    struct({
      frameworkId: branded<FrameworkId>(),
      taskId: branded<TaskId>(),
      graceMs: uint64OrNull,
      revision: uint64,
    }),
  ),
  updateCommitted: nested(
    struct({
      frameworkId: branded<FrameworkId>(),
      taskId: branded<TaskId>(),
      sequence: uint64,
      revision: uint64,
      launchRevision: uint64,
    }),
  ),
  deleteVolume: nested(volumeName),
  describeVolume: nested(struct({ volume: nested(volumeName), resource: nested(mesosMessage<Resource>()) })),
  refused: nested(refusal),
  relayedCall: nested(relayed),
  answer: nested(agentAnswer),
  heartbeat: nested(struct({ revision: uint64, intervalMs: uint64, masters: texts() })),
  shutdownExecutor: nested(executorRun),
  executorExitCommitted: nested(struct({ run: nested(executorRun), revision: uint64 })),
  executorMessage: nested(executorMessage),
});

type AgentInfoExtension = Pick<
  RegisterAgent,
  'enforced' | 'release' | 'protocol' | 'hostAccess' | 'dnsPort'
> & {
  readonly ip: string;
};

export const agentInfoExtension: MessageCodec<AgentInfoExtension> = messageCodec(
  'agent',
  'tepui.v1.AgentInfoExtension',
  struct<AgentInfoExtension>({
    enforced: texts(),
    ip: text,
    release: text,
    protocol: int32,
    hostAccess: nestedOrNull(hostAccess),
    dnsPort: int32,
  }),
  AGENT_MESSAGE_LIMIT_BYTES,
);

export const agentService: GrpcService<AgentMethods> = withCodecs<AgentMethods>(generated, {
  connect: {
    request: messageCodec('agent', 'tepui.v1.AgentMessage', agentMessage, AGENT_MESSAGE_LIMIT_BYTES),
    response: messageCodec('agent', 'tepui.v1.MasterMessage', masterMessage, AGENT_MESSAGE_LIMIT_BYTES),
  },
});
