/** Runs restic for masters, agents and `tepui init --from-backup`. */
export { RecoveryArchive, isBase, type DamageCheck, type RecoveryGap } from './archive/archive.js';
export { Chains } from './archive/chains.js';
export {
  ARCHIVE_WORD,
  archiveName,
  fileKey,
  fileTag,
  idleTag,
  parseSpoolName,
  type ArchiveBatch,
  type ArchivedFile,
  type IdleMark,
} from './archive/files.js';
export { resticCause } from './failures.js';
export {
  BACKUP_KINDS,
  CLUSTER_SUBJECT,
  EMPTY_MARKER,
  clusterAccess,
  probeAccess,
  roleAccess,
  type BackupKind,
  type BackupLabels,
  type BasePosition,
  type RepositoryArea,
  type StoredBackup,
} from './layout.js';
export { LOCK_EXPIRY_MS } from './locks.js';
export { waitForResticProcesses } from './process.js';
export { Repository } from './repository.js';
export { checkStorage, sshTarget } from './storage.js';
