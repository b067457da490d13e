export { CopyGrants, type CopyRenewal } from './copy.js';
export {
  LeaderLease,
  eligibleCopies,
  isNoticeInForce,
  isSealed,
  type CopyReport,
  type DeclineReason,
  type FailoverStep,
  type LeaderRenewal,
  type LeaseRecord,
  type LeasedSet,
} from './leader.js';
export {
  asksToUnseal,
  mayStartUser,
  newerNotice,
  stageAtAnnouncement,
  remainingShutdownStage,
  type ShutdownNotice,
  type ShutdownStage,
  type WriterShutdown,
} from './shutdown.js';
export { ENFORCE_MS, OUTSTANDING_MS, RENEW_MS } from './timing.js';
export { NO_TERMS, grantEndMs, mayWrite, type LeaseTerms } from './writer.js';
