/** Runs restic for masters, agents and `tepui init --from-backup`. */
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
  type StoredBackup,
} from './layout.js';
export { Repository } from './repository.js';
export { checkStorage, sshTarget } from './storage.js';
