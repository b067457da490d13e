/** Moves files and directories to and from the masters' store. Clients and agents share this code. */
export { archiveContent, unpackArchive } from './archive.js';
export { bytesContent, handleContent, type FileContent } from './content.js';
export { OWN_IGNORE_FILE, type GitIgnored } from './ignore-rules.js';
export {
  MOST_ENTRIES,
  listDirectory,
  listDirectoryInTurns,
  type DirectoryEntry,
  type DirectoryListing,
} from './listing.js';
export { receiveFile, receivePath, verifiedParts } from './receive.js';
export { sendContent, sendParts, sendPath } from './send.js';
export { plainPath } from './task-path.js';
export { FILE_CALL_MS, FILE_PART_BYTES, type FileCall, type Transfer } from './transfer.js';
