export {
  digestIdentities,
  constantTimeEquals,
  SUPER_IDENTITY,
  DigestMd5Exchange,
  addressIdentity,
  type SaslStep,
  type SaslUsers,
} from './auth/index.js';
export {
  AttachedSession,
  QUOTA_STATS_PER_MULTI,
  SessionHub,
  type ConnectingClient,
  type AttachResult,
  type ClientLink,
  type EndCause,
  type SessionHubOptions,
  type SessionKey,
} from './connections/index.js';
export {
  LOCK_LIMITS,
  LockQueue,
  LockService,
  type LeaderUpdate,
  type LockLimits,
  type LockUpdate,
} from './locks/index.js';
export {
  CoordinationService,
  toCoordinationResult,
  type CoordinationResult,
  type OpenedSession,
  type RefusedRequest,
} from './service.js';
export type { ZnodeAction, ZnodeCaller } from './caller.js';
export type { SessionUse } from './session-usage.js';
export {
  authorizeTransaction,
  describeOperation,
  transactionWorkBytes,
  type TransactionAnswer,
} from './transactions/index.js';
export type { KeepAliveStream } from './znode-sessions/index.js';
export { ACL_ENTRIES, apiAcl, visibleAcl } from './acl.js';
export { readZnode } from './read-znode.js';
export { ZnodeServices, type ZnodeServicesOptions } from './znode-services.js';
export type { SubtreePage, RecordedChange, ZnodeCopy, ZnodeWatchReply } from './history/index.js';
export type { ReplySink, ServedStream } from './sink.js';
export { StreamMonitor, type MonitoredStream, type StreamRegistration } from './stream-monitor.js';
export type { WatchNotification, WatchEvent, WatchKind } from './watches/index.js';
