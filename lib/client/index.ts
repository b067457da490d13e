/** The public SDK: everything that `import … from 'tepui'` provides. */
export {
  CATALOGUE,
  TepuiError,
  isErrorCode,
  type Certainty,
  type ErrorCode,
} from '../base/primitives/index.js';
export type { Quantities, ReadConsistency, master } from '../protocol/wire/index.js';
export type { Stat } from './tree/types.js';
export type {
  EstimatedContainer,
  Estimator,
  EstimatorInput,
  Launch,
  LaunchAdditions,
  LaunchHook,
  SortCandidate,
  Sorter,
} from '../protocol/wire/index.js';
export type { ClusterStatus } from './operator/cluster-status.js';
export type { ConnectionOptions, TlsOptions } from './connection/connection.js';
export { connectionFromEnv } from './connection/environment.js';
export type { EventHandlers } from './operator/events.js';
export type { ExecOptions, ExecOutput, ExecSession, WindowSize } from './operator/exec.js';
export type * from './files/types.js';
export { Framework, type Accepted, type CallTransaction, type KillOptions } from './framework/framework.js';
export type { FrameworkHandlers, FrameworkOptions, SubscribedEvent } from './framework/options.js';
export type {
  Attribute,
  CommandInfo,
  EventFailure,
  EventMessage,
  Filters,
  InverseOffer,
  Labels,
  Offer,
  OfferConstraints,
  OfferFilters,
  Operation,
  OperationStatus,
  Resource,
  TaskInfo,
  TaskState,
  TaskStatus,
} from './framework/mesos.js';
export { Operator } from './operator/operator.js';
export type { ListOptions, ListTasksOptions, OperatorOptions } from './operator/options.js';
export type {
  AgentSummary,
  Alarm,
  ChangeMembersReply,
  FrameworkSummary,
  Interruptions,
  ListReply,
  MemberRole,
  MemberStatus,
  NamedAmount,
  NonScalarResource,
  OperatorEvent,
  Restored,
  RestoreReply,
  SchedulerSummary,
  TaskSummary,
  TransferLeadershipReply,
  WireSnapshotFacts,
} from './operator/replies.js';
export type * from './operator/scheduled-tasks.js';
export type { ChangeMembersRequest, RestoreStep } from './operator/requests.js';
export type { SubscriptionHandlers } from './operator/subscription.js';
export type { JobInput, JobSpec, ServiceInput, ServiceSpec, Spec } from '../workloads/spec/index.js';
export type {
  ApplyOptions,
  ApplyResult,
  ListServicesOptions,
  Service,
  ServiceChange,
  ServiceChanges,
  SwitchedServices,
  Services,
  ServiceVersion,
  SpecChange,
  SpecWarning,
  SpecUpload,
  WaitingTasks,
} from './operator/services.js';
export type { DrainOptions } from './operator/sharing/drain.js';
export type { Quota, QuotaOptions, Quotas } from './operator/sharing/quotas.js';
export type {
  Reservation,
  Reservations,
  ReserveOptions,
  UnreserveOptions,
} from './operator/sharing/reservations.js';
export type { ExplainReply, RoleStatus } from './operator/sharing/roles.js';
export type { Volume, VolumeName, VolumeSpec, Volumes } from './operator/sharing/volumes.js';
export type { TrashEntry, VolumeTrash } from './operator/volume-trash.js';
export type { Weights } from './operator/sharing/weights.js';
export type { GangQueue, JobRun, Jobs, JobStatus, JobTask } from './operator/jobs.js';
export type { ForwardOptions, PortForward } from './operator/forward/port-forward.js';
export { pickInstance } from './operator/instances.js';
export type { Logs } from './operator/logs/logs.js';
export type {
  LogEvent,
  LogGap,
  LogLine,
  LogSource,
  MergeOptions,
  SearchEvent,
  SearchOptions,
} from './operator/logs/types.js';
export { Scheduler } from './scheduler/scheduler.js';
export type * from './scheduler/types.js';
export { Tree } from './tree/tree.js';
export type * from './tree/types.js';
export type { LogOptions, TaskFiles } from './operator/task-files.js';
export type { SnapshotSink } from './connection/snapshot.js';
export {
  amount,
  hasEnded,
  offeredPorts,
  scalar,
  taskInfo,
  taskInfos,
  timesFitting,
  type Demand,
  type ImageTaskSpec,
  type TaskSpec,
} from './framework/tasks.js';
export { agentFacts } from './placement/agent-facts.js';
export { constraintFault } from '../workloads/spec/constraints/index.js';
export { binPacking, spreading } from './placement/fitness.js';
export { describeWait, place } from './placement/place.js';
export type {
  Affinity,
  AgentFacts,
  AgentLoad,
  Assignment,
  Constraint,
  ConstraintOperator,
  Fitness,
  Footprint,
  PlacedTask,
  Placement,
  PlacementInput,
  PlacementRequest,
  PlacementRule,
  Spread,
  Waiting,
  WaitReason,
} from './placement/types.js';
export type {
  AccessQuestion,
  Authenticated,
  Authenticator,
  Authorizer,
  Credentials,
} from '../protocol/auth/index.js';
export type { NamedVolume, NamedVolumes } from './operator/named-volumes.js';
export type {
  FailoverPlan,
  Move,
  OrphanedVolume,
  StoredVolume,
  VolumeAddress,
  VolumeData,
} from './operator/volume-data.js';
