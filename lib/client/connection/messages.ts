import type {
  WireAgentMessage,
  WireMasterMessage,
  SchedulerReply,
  SchedulerRequest,
  ServerStreaming,
  Given,
  api,
} from '../../protocol/wire/index.js';

interface Exchange<Request, Reply> {
  readonly request: Request;
  readonly reply: Reply;
}

/** The single request of a server stream, together with the method to call. */
interface Addressed {
  readonly method: ServerStreaming<unknown, unknown>;
  readonly request: unknown;
}

/**
 * The request and reply types of each bidirectional stream, by name. `generated` stands for any server-streaming
 * method.
 */
export interface StreamTypes {
  readonly generated: Exchange<Addressed, unknown>;
  readonly scheduler: Exchange<SchedulerRequest, SchedulerReply>;
  readonly schedulerWithTransactions: Exchange<SchedulerRequest, SchedulerReply>;
  readonly attach: Exchange<Given<api.AttachRequest>, api.AttachReply>;
  readonly agent: Exchange<WireAgentMessage, WireMasterMessage>;
  /** The connection joins the requests into batches. */
  readonly znodes: Exchange<Given<api.ZnodeRequest>, api.ZnodeReplies>;
  readonly keepAlive: Exchange<api.KeepAliveRequest, api.KeepAliveReply>;
}
