export { ANY_VERSION } from '../../base/primitives/index.js';
export type {
  Accept,
  AcceptExecutor,
  AcceptOperation,
  AcceptTask,
  ConvertOperation,
  RejectedStep,
} from './accept/types.js';
export type { ExecutorExit, ExecutorName, ExecutorView } from './executors/types.js';
export { CONVERSIONS_PER_COMMAND } from './conversions/apply.js';
export { RESERVERS_NAMESPACE, reservingTeams } from './conversions/share.js';
export { isVolume } from './conversions/draft.js';
export type { OperationStatusView } from './conversions/types.js';
export { recordsWriteLimits } from './records/limits.js';
export { recordBytes } from './records/records.js';
export type { RecordsWrite, RecordView, RecordWrite } from './records/types.js';
export type {
  AgentMode,
  AgentVolume,
  AgentAttach,
  AgentCommand,
  AgentDisconnect,
  AgentRegister,
  AgentRemove,
  AgentReregister,
  AgentStatus,
  AgentUnreachable,
  AgentView,
  AgentsView,
  AgentAttribute,
  StreamIdentity,
} from './agents/types.js';
export { agentName } from './agents/view.js';
export type {
  ClusterCommand,
  ClusterInit,
  ClusterStateView,
  ListenerAddresses,
  MemberForget,
  MemberInfo,
  MemberView,
  RevisionRaise,
} from './cluster/types.js';
export { NO_SPACE_BYTES, hasLowDisk, lowDiskBudget } from './cluster/low-disk.js';
export type {
  CoordinationAttach,
  CoordinationAuthenticate,
  CoordinationClose,
  CoordinationCollect,
  CoordinationCommand,
  CoordinationExpire,
  CoordinationOpen,
  CoordinationSession,
  CoordinationView,
  CoordinationWrite,
  CollectableNode,
} from './zookeeper/types.js';
export { AUTOPILOT_DEFAULTS } from './membership/table.js';
export type {
  JoinTokenIssue,
  JoinTokenRedeem,
  JoinTokenView,
  MarkView,
  MemberMark,
  MemberRetire,
  MemberRetired,
  MembershipCommand,
  MembershipView,
  RetiredView,
  AutopilotPolicy,
  AutopilotSet,
} from './membership/types.js';
export type { Command, CommandKind, PlainCommand } from './command.js';
export type { StateFlush, LoadMeta, StateDeletion, StateRecord } from './flush.js';
export {
  commandsOf,
  decodeEntry,
  encodeEntry,
  countTaskCommands,
  encodeSubBatch,
  blankOutCommands,
  peekSubBatch,
  type DecodedEntry,
  type SubBatch,
  type SubBatchHead,
} from './entry.js';
export type { StateEvent } from './events.js';
export {
  FRAMEWORK_CAPABILITY,
  type FrameworkCommand,
  type FrameworkDisconnect,
  type FrameworkFacts,
  type FrameworkFailoverRemaining,
  type FrameworkRevive,
  type FrameworkStatus,
  type FrameworkSubscribe,
  type FrameworkSuppress,
  type FrameworkTeardown,
  type FrameworkUpdate,
  type FrameworkView,
  type FrameworksView,
  type FrameworkRoleShare,
} from './frameworks/types.js';
export { DEFAULT_LIMITS, type StateLimits } from './limits.js';
export { historyOf, proposerBoot } from './proposers.js';
export type {
  AppliedEntry,
  AppliedBatch,
  ApplyObserver,
  ProposerPosition,
  StateMachineApi,
  StateUsage,
} from './state-machine-types.js';
export { StateMachine } from './state-machine.js';
export type {
  AlarmClear,
  AlarmRaise,
  AlarmView,
  CheckpointCommand,
  CheckpointDigest,
  CheckpointView,
  CheckpointsView,
  DigestVerdict,
  MemberDigest,
  OperationCommand,
} from './operations/types.js';
export {
  COMMAND_LEVEL,
  UnknownCommandError,
  commandNeed,
  decodeCommand,
  encodeWithAccount,
  encodeCommand,
  isMemberCommand,
} from './registry.js';
export { amountsOfResources, type ScalarAmounts } from './compat/scalar-amounts.js';
export type { CommandResult, ResultValue } from './results.js';
export { hasAccount } from './store/accounts.js';
export { expectKnownRecord } from './state.js';
export type { RoleCommand, RoleWeight, RolesView } from './roles/types.js';
export type {
  InSession,
  SequenceLookup,
  SessionClose,
  SessionCommand,
  SessionExpire,
  SessionOpen,
  SessionView,
  SessionsView,
} from './sessions/types.js';
export { TABLE as TABLE_NUMBERS } from './state.js';
export {
  NO_REASON,
  TASK_REASON,
  TASK_SOURCE,
  TASK_STATE,
  type LaunchTask,
  type PendingUpdate,
  type SweepKind,
  type SweepView,
  type TaskAcknowledge,
  type TaskCommand,
  type TaskExit,
  type TaskKill,
  type TaskLaunch,
  type TaskMasterUpdate,
  type TaskSource,
  type TaskStateCode,
  type TaskSweep,
  type TaskUpdate,
  type TaskBrief,
  type TaskView,
  type TasksView,
} from './tasks/types.js';
export { OWN_GRACE } from './tasks/types.js';
export { withLaunchRevision } from './tasks/codec.js';
export { isTerminal } from './tasks/states.js';
export { MAX_SEQUENCE_SUFFIX_LENGTH } from './tree/create.js';
export {
  grantedContenders,
  grantLimit,
  hasLockName,
  hasSequenceNumber,
  precedes,
  type Contender,
} from './tree/contenders.js';
export { isQuotaStatsPath } from './tree/quotas.js';
export { hasIdentity, identitiesFault } from './zookeeper/identities.js';
export { OPEN_ACL, PERMISSION } from './tree/acl.js';
export type { OpOutcome } from './tree/op-context.js';
export { allows, isSaslSuper, SASL_SUPER_IDENTITY } from './tree/schemes.js';
export { MAX_TTL_MS } from './tree/owner.js';
export { OPERATIONS_PER_TRANSACTION, provesSession, sessionLost } from './transactions/apply.js';
export { createsSequential, isContend, znodePathFault } from './transactions/operations.js';
export { lockLost } from './transactions/with-transaction.js';
export type { UnwrappedCommand, WithTransaction } from './command.js';
export type {
  DeleteAllOp,
  Fence,
  SessionProof,
  Transaction,
  TransactionOp,
  TransactionWrite,
  TreeTransaction,
} from './transactions/types.js';
export { SYSTEM } from './tree/system.js';
export {
  readConfigText,
  serverLines,
  serverNumber,
  stripConfigVersion,
  type ZooKeeperServer,
} from './zookeeper/servers.js';
export type {
  AclEntry,
  CreateMode,
  AclIdentity,
  OpValue,
  TreeOp,
  NodeStat,
  ZnodeView,
  TreeCommand,
  TreeCreate,
  TreeDelete,
  TreeSet,
  TreeView,
} from './tree/types.js';
export { STAGING_SILENCE_MS } from './restores/apply.js';
export { encodeRecords } from './restores/codec.js';
export {
  HISTORY_START,
  LARGEST_RAISE,
  MAX_RESTORED_COUNTER,
  REVISION_RAISE,
  clockRevision,
  gapWrite,
  historyStart,
  lastGap,
  wasRolledBackSince,
} from './restores/history.js';
export type {
  RestoreCommand,
  RestoredView,
  RestoresView,
  SnapshotFacts,
  StagingView,
} from './restores/types.js';
export type { Refusal } from './command-context.js';
export { membersBelow, proposalFault } from './versions.js';
export { FAILED_OVER, isReplaced } from './frameworks/instances.js';
export { ORCHESTRATOR_ID, isBuiltInFramework, isBuiltInPrincipal } from './frameworks/orchestrator.js';
export {
  DEFAULT_REQUEST_BYTES,
  LARGEST_REQUEST_BYTES,
  LONGEST_OWN_TIMEOUT_MS,
  LONGEST_PATH_BYTES,
  setTreeLimits,
  type TreeLimits,
} from './zookeeper/tree-limits.js';
export { ImportedTree, type StoredNode, type TreeSurvey } from './zookeeper/imported-tree.js';
export { decodeAclRecord, decodeZnodeRecord, type ZnodeRecord } from './zookeeper/znode-records.js';
export { readStatsTrack } from './tree/stats-track.js';
export { HOSTED_CONNECTION, isHosted } from './frameworks/hosted.js';
