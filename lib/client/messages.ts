import type {
  AgentMessage,
  EventsRequest,
  MasterMessage,
  OperatorEvent,
  ReadReply,
  ReadRequest,
  SaveSnapshotRequest,
  SchedulerReply,
  SchedulerRequest,
  ServerStreaming,
  SnapshotData,
  WriteReply,
  WriteRequest,
} from '../wire/index.js';

interface Exchange<Request, Reply> {
  readonly request: Request;
  readonly reply: Reply;
}

/** The only request of a server stream, which names its method. */
interface Addressed {
  readonly method: ServerStreaming<unknown, unknown>;
  readonly request: unknown;
}

/** Streams. Those of `generated`, `events`, and `saveSnapshot` take one request, their first. */
export interface StreamTypes {
  readonly generated: Exchange<Addressed, unknown>;
  readonly scheduler: Exchange<SchedulerRequest, SchedulerReply>;
  readonly agent: Exchange<AgentMessage, MasterMessage>;
  readonly write: Exchange<WriteRequest, WriteReply>;
  readonly read: Exchange<ReadRequest, ReadReply>;
  readonly events: Exchange<EventsRequest, OperatorEvent>;
  readonly saveSnapshot: Exchange<SaveSnapshotRequest, SnapshotData>;
}
