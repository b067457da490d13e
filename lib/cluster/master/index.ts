export { DEFAULT_MINIMUM } from './allocator/allocator.js';
export type { Explanation, ExplainTarget } from './allocator/explain.js';
export { parseMinimum } from './allocator/minimum.js';
export type { SortCandidate, Sorter } from './allocator/sorter.js';
export { extraZooKeeperPorts, type ExtraZooKeeperPorts } from './cluster/zookeeper-ports.js';
export { masterPorts } from './cluster/listener-ports.js';
export {
  proposeCommand,
  withRevocation,
  type AgentOfferGate,
  type MasterContext,
  type MasterProbes,
} from './context.js';
export { LeaderTimer, whileLeading } from './leader-loop.js';
export { transferLeadership } from './leadership-transfer.js';
export { WRITES_PER_COMMAND } from './maintenance/inverse-offers.js';
export { httpAddressOf, schedulerMasters } from './master-znodes/index.js';
export { MASTER_LIMITS, type MasterLimits } from './limits.js';
export { createMaster, type Master, type MasterOptions } from './master.js';
export type { VerdictListener } from './checkpoints/checkpoints.js';
export {
  askSilentAgents,
  encodeReport,
  type AgentContact,
  type LivenessReporter,
  type LivenessSink,
} from './liveness/index.js';
export type { RequestService, Requester } from './requests/types.js';
export type { SchedulerConnection, SchedulerService, SchedulerSink } from './scheduler/types.js';
export type { MesosRefusal, MesosScheduler, MesosSink, MesosStream } from './scheduler/mesos-types.js';
export { quotaOf, quotaWrite, quotas, roleTree, type QuotaRecord, type RoleSummary } from './quota/index.js';
export { taskStateName } from './mesos/index.js';
export * from './operator/index.js';
export * from './access/index.js';
export { CALL_METHODS, PUSH_TOPICS, bootOfStream } from './numbers.js';
export { groupTasksOf } from './scheduler/task-groups.js';
export { acceptTaskOf } from './scheduler/task-specs.js';
export { voterAddresses } from './cluster/voter-addresses.js';
export { FILES_NAMESPACE, findFile, isHeldBy, unknownFile } from './access/stored-files.js';
