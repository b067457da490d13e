export { BackupSource, type Backup, type BackupOptions } from './snapshots/backup.js';
export { HALT_NOTE, decodeHalt, type Halt } from './apply/halt.js';
export { REPLICA_LIMITS, type ReplicaLimits } from './limits.js';
export { RaftReplica } from './member.js';
export type { MemberChange, MemberChangeAnswer, MemberSets } from './membership/changes.js';
export type { ChangeReply } from './membership/requests.js';
export type { ReplicaOptions } from './ports.js';
export type {
  CallHandler,
  CallMethod,
  GroupMembers,
  CallReply,
  InterruptionCounts,
  AnswerTime,
  LeadershipView,
  LeaseStatus,
  ReplicaMemberStatus,
  ProposalOutcome,
  ProposalOrder,
  Replica,
  ReplicaListeners,
  ReplicaStatus,
  UnrenewedSessions,
  StillWanted,
} from './types.js';
export { ClusterClock } from './leadership/cluster-clock.js';
export { inThisTerm } from './proposals/wanted.js';
export { requireLevel } from './required-level.js';
export { commit, currentState, encodeCharged, essentialWrite, updateRecords } from './promises.js';
export { describeHungWrite } from './status/disk-stalls.js';
export { listenersOf } from './listeners.js';
export type { Duplicate } from './peers/duplicates.js';
