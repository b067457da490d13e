/** The masters' store of files by checksum: the archives of packages, and the inputs and outputs of tasks. */
export type { SoftwareConfig } from './archives/archives.js';
export type { PeerDialing } from './copies/peers.js';
export { FileStore, STORE_DIRECTORIES } from './store.js';
export type { FilesConfig } from './tasks/ledger.js';
export { checkFilesOutlive, missingFileCounts } from './tasks/missing.js';
export { fileFault, referenceWrites, teamFileFault } from './tasks/records.js';
