export { DEFAULT_DEV_DIR, recordDevCluster } from './dev-clusters.js';
export { EXIT, describeError, errorJson, exitCodeOf } from './exit.js';
export { processIo, type CliIo } from './io.js';
export { main, type AddCommands } from './program/index.js';
export { count, share, table, type Column } from './table.js';
export { joinCommand } from './commands/join-tokens.js';
export { addKeys } from './commands/keys.js';
export { addVariableFlags } from './commands/spec-flags.js';
export { withOperator } from './commands/with-operator.js';
export {
  Context,
  addClientFlags,
  addTlsFlags,
  addTokenFlag,
  asUsage,
  consistencyOf,
  read,
  tlsOptions,
  tokenOptions,
  tokenText,
  type ClientFlags,
  type ListFlags,
  type TlsFlags,
  wholeNumber,
} from './context.js';
export { lifetimeFlag, pastTimeFlag } from './durations.js';
export { followDrain } from './commands/agents-drain.js';
export { confirmIfLastOldMaster } from './last-old-master.js';
export { addUpgradeCheck } from './commands/upgrade-check.js';
export { findSkippedReleases } from './upgrade-path.js';
export { masterTrouble, upgradePlan, type UpgradePlan } from './upgrade-plan.js';
export { askOnTerminal, describeVolume, volumesWithData } from './volumes/confirm.js';
export { followMoves } from './volumes/moves.js';
export { ProgressBar } from './progress.js';
export { release } from './release.js';
export { checkContextName, readContexts, type SavedContext, writeContexts } from './saved-contexts.js';
export { printable } from './table.js';
export {
  addStorageFlags,
  checkCredentials,
  readStorageFlags,
  type StorageFlags,
} from './backups/storage-flags.js';
export { gitIgnoredOption } from './upload/flag.js';
