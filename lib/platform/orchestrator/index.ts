/** The built-in framework as the rest of a master uses it. */
export { DIGEST_SPEC } from './api/digest.js';
export type { ApiParts } from './api/parts.js';
export { orchestratorHandlers } from './api/handlers.js';
export { checkMayChangeSecret } from './rights/secrets.js';
export { checkRoutePasswords, checkSecretIsUnused } from './api/secret-users.js';
export { detailsFromSpec } from './api/task-specs.js';
export { readServices } from './api/service-views.js';
export { numberStoredApps } from './compat/stored-service-ports.js';
export { softwareNamedBy } from './launch/software.js';
export { softwareInUse, uploadsInUse } from './api/upload-users.js';
export { storedWarnings } from './api/warnings.js';
export { BACKUPS_NAMESPACE, isRehearsal } from './volumes/backups/records.js';
export { DRILL_PREFIX, drillDoubts, readDrill } from './volumes/backups/drill-records.js';
export { BACKUP_CONFIGURATION, Repositories } from './volumes/backups/repositories.js';
export { storedConflicts } from './claims/conflicts.js';
export { ownerOf, splitOwner, type Owner } from './engine/records.js';
export { isGone, type World } from './engine/world.js';
export { isMovedByOrchestrator } from './host/drains.js';
export { OrchestratorHost } from './host/host.js';
export { StandbyImageFeed, imageHolders } from './host/standby-images.js';
export { spawnWorker } from './host/thread.js';
export { OrchestratorView } from './host/view.js';
export { jobsHandlers } from './jobs/handlers.js';
export { desiredOf as desiredJob } from './jobs/records.js';
export { readLastRuns, type LastRun } from './jobs/last-runs.js';
export { usesClusterNetwork } from './launch/network.js';
export {
  manualOption,
  option,
  optionGiven,
  type Precondition,
  type Remedy,
  type RemedyOption,
  type RemedyStep,
} from './remedies/remedy.js';
export { cachedUnreservedDiskMb, checkDiskOfReservation, unreservedDiskMb } from './quota/disk-quota.js';
export { describeRemedy } from './remedies/text.js';
export { readVolumeFacts, type VolumeAgentState, type VolumeFacts } from './remedies/volume-facts.js';
export { seesVolume } from './volumes/named-handlers.js';
export { returnedOrphans } from './volumes/orphans.js';
export { holdingOf } from './volumes/core/reservations.js';
export { holderNames, readMove, volumesUnder } from './compat/stored-volumes.js';
export { parseVolumeName, type WorkloadVolume } from './volumes/volume.js';
export { serviceNames, serviceView, type ServiceView } from './services/view.js';
export type { Desired, WaitingRecord } from './engine/core.js';
export { NAMESPACE, decodeRecord, ownerOfKey } from './engine/records.js';
export {
  ServiceRecords,
  type DesiredService,
  type InputsRecord,
  type Slot,
  type ServiceStatusRecord,
  type VersionRecord,
} from './services/records.js';
export { visibleVolumes, volumesHandlers } from './volumes/handlers.js';
export { checkMayDestroy } from './volumes/in-move.js';
export { VolumeDriver } from './volumes/driver/driver.js';
export { instancesInTraffic } from './services/traffic.js';
export { askForLeases } from './volumes/driver/renewals.js';
export { setIndexOf } from './copies/set-index.js';
export { CopyPlanFeed } from './copies/plan.js';
export { copiedVolumes, keptWrites, lastFailovers, type CopiedVolume } from './copies/status.js';
export type { VolumeParts } from './volumes/agent-calls.js';
export type { CopySet } from './volumes/core/copies/records.js';
export { WHY_DECLINED } from './volumes/core/copies/leases.js';
export { failoverDemand } from './volumes/core/copies/capacity.js';
export { mayUseFile } from './rights/content.js';
export {
  checkMayReplaceImages,
  isDeployedByOwner,
  mayPushIn,
  repositoryRoles,
  type ContentContext,
} from './rights/repositories.js';
export { findOwnCopy } from './rights/one-off-copies.js';
export { answerShutdown } from './shutdown/answer.js';
export { keptHostName } from './services/host-names.js';
export { findService } from './api/rights.js';
export { accessLogTargets, checkAccessLogRights, setMaintenance } from './api/routes.js';
export { drillGrant } from './rights/drills.js';
export { ChangeFeed, isInUse } from './host/feed.js';
export { volumeExposureWrites } from './rights/old-versions.js';
export { checkMayRestoreOwnFiles, type OwnFiles } from './rights/own-files.js';
export { checkMayReplaceFiles } from './rights/reach.js';
export { checkDump, type DumpVerdict } from './rights/dumps.js';
export { launchedRights } from './rights/task-targets.js';
export { findSharedUsers, type SharedUser } from './rights/shared-users.js';
export { apiIdentities, authoredSpecs, hasValidApiToken, checkPolicyIsUnused } from './rights/api-access.js';
export { findInHostNetwork } from './rights/host-network.js';
