/** The parts of the volumes code that the backups module imports. */
export { askEach, callVolumes, type VolumeParts } from './agent-calls.js';
export {
  BACKUPS_NAMESPACE,
  CLUSTER_KEY,
  REHEARSAL_KEY,
  SETTINGS_KEY,
  backupsWrite,
  isRehearsal,
  readHistory,
  readSettings,
  volumeHistories,
  volumeKey,
  type Completed,
  type BackupHistory,
  type Retention,
  type Running,
  type BackupSettings,
} from './backups/records.js';
export {
  allVolumes,
  declarationOf,
  holderNames,
  lastMoveOf,
  moveWrite,
  sharedVolume,
  shownMoves,
  slotOf,
  volumeOwner,
  volumesOf,
  volumesUnder,
} from '../compat/stored-volumes.js';
export {
  activeSettings,
  dueMs,
  hasArchive,
  isMaintenance,
  isWanted,
  listSubjects,
  spoolOf,
  subjectStatus,
  volumeSubject,
  type BackupItem,
} from './backups/subjects.js';
export { afterAgentLoss, afterInspection, afterReport, afterStop } from './backups/archive-history.js';
export {
  NO_AGENT,
  awaitsHost,
  hasReachedSwap,
  isRestore,
  isRestoring,
  isUnderWay,
  type RestoreMove,
} from './core/move-records.js';
export { drainSpools, reportOn, spoolingVolumes } from './backups/spools.js';
export { instanceVolumeName, parseVolumeName, type HolderRef, type WorkloadVolume } from './volume.js';
export {
  DRILL_PREFIX,
  drillBegun,
  drillDoubts,
  drillEnded,
  drillKey,
  readDrill,
  type DrillOutcome,
  type DrillRecord,
} from './backups/drill-records.js';
export { mounts, nameSome, sharersIn, liveSpec } from './core/users.js';
export { canBeDrilled, drillDueMs, wantsDrills } from './backups/drill-status.js';
export { accessDeletion, accessWrite, notConfigured, type Repositories } from './backups/repositories.js';
export {
  companionHolders,
  isIntactOn,
  plannedMoves,
  restoreWrites,
  type RestoreUnit,
} from './backups/restore-writes.js';
export { otherGroupHolders } from './core/move-groups.js';
export { copySetOf, liveCopies } from './core/copies/records.js';
export { allServiceRecords, volumesOn } from './inventory.js';
export { checkNotRestoring } from './move-handlers.js';
