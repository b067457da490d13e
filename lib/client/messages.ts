import type {
  AgentMessage,
  AgentReply,
  AgentRequest,
  AgentSummary,
  ChangeMembersReply,
  ChangeMembersRequest,
  ChangeReply,
  CloseSessionReply,
  CloseSessionRequest,
  EventsRequest,
  ExplainReply,
  ExplainRequest,
  FrameworkSummary,
  KillTaskRequest,
  ListReply,
  ListRequest,
  ListTasksRequest,
  MasterMessage,
  OpenSessionReply,
  OpenSessionRequest,
  OperatorEvent,
  ReadReply,
  ReadRequest,
  RemoveAgentRequest,
  RestoreReply,
  RestoreRequest,
  RoleStatus,
  SaveSnapshotRequest,
  SchedulerReply,
  SchedulerRequest,
  ServerStreaming,
  SnapshotData,
  StatusReply,
  TaskSummary,
  TeardownFrameworkRequest,
  TransferLeadershipReply,
  TransferLeadershipRequest,
  Unary,
  WriteReply,
  WriteRequest,
  master,
} from '../wire/index.js';

interface Exchange<Request, Reply> {
  readonly request: Request;
  readonly reply: Reply;
}

/** A request that names its method: one of a generated service. */
export interface Addressed<M> {
  readonly method: M;
  readonly request: unknown;
}

/** Calls with one request and one reply. */
export interface UnaryTypes {
  readonly generated: Exchange<Addressed<Unary<unknown, unknown>>, unknown>;
  readonly openSession: Exchange<OpenSessionRequest, OpenSessionReply>;
  readonly closeSession: Exchange<CloseSessionRequest, CloseSessionReply>;
  readonly callAgent: Exchange<AgentRequest, AgentReply>;
  readonly status: Exchange<object, StatusReply>;
  readonly listAgents: Exchange<ListRequest, ListReply<AgentSummary>>;
  readonly listFrameworks: Exchange<ListRequest, ListReply<FrameworkSummary>>;
  readonly listTasks: Exchange<ListTasksRequest, ListReply<TaskSummary>>;
  readonly killTask: Exchange<KillTaskRequest, ChangeReply>;
  readonly teardownFramework: Exchange<TeardownFrameworkRequest, ChangeReply>;
  readonly removeAgent: Exchange<RemoveAgentRequest, ChangeReply>;
  readonly changeMembers: Exchange<ChangeMembersRequest, ChangeMembersReply>;
  readonly call: Exchange<master.Call, master.Response>;
  readonly listRoles: Exchange<object, ListReply<RoleStatus>>;
  readonly explain: Exchange<ExplainRequest, ExplainReply>;
  readonly restore: Exchange<RestoreRequest, RestoreReply>;
  readonly transferLeadership: Exchange<TransferLeadershipRequest, TransferLeadershipReply>;
}

/** Streams. Those of `generated`, `events`, `subscribe` and `saveSnapshot` take one request, their first. */
export interface StreamTypes {
  readonly generated: Exchange<Addressed<ServerStreaming<unknown, unknown>>, unknown>;
  readonly scheduler: Exchange<SchedulerRequest, SchedulerReply>;
  readonly agent: Exchange<AgentMessage, MasterMessage>;
  readonly write: Exchange<WriteRequest, WriteReply>;
  readonly read: Exchange<ReadRequest, ReadReply>;
  readonly events: Exchange<EventsRequest, OperatorEvent>;
  readonly subscribe: Exchange<EventsRequest, master.Event>;
  readonly saveSnapshot: Exchange<SaveSnapshotRequest, SnapshotData>;
}
