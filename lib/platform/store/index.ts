/** The masters' store of files by checksum. */
export { fileFault, referenceWrites, teamFileFault } from './records.js';
