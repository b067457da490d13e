export { SteadyWork, announceBulkWork } from './bulk-work.js';
export { clientSocket, lsofAddress, type AcceptedConnection, type LocalSocket } from './client-sockets.js';
export { toolCounts, type ToolCount } from './counts.js';
export { ToolError } from './error.js';
export { haproxyUser } from './haproxy-user.js';
export { KeyedMutex } from './keyed-mutex.js';
export { LocalUserGate, resolveLocalUsers } from './local-users.js';
export { findTool, toolPath } from './path.js';
export {
  demoteIfLong,
  demoteWith,
  hasRaisedSession,
  raiseCpuPriority,
  raiseSession,
  threadsOf,
} from './priority.js';
export { processExists, readProcessFile } from './process-files.js';
export { DISK_WORK, runTool, runToolSync, syncFileSystem } from './run.js';
export { Semaphore } from './semaphore.js';
export { startTool, type RunningTool, type ToolCall } from './start.js';
export { swapFile, swapFileSync, syncDirectory, syncDirectorySync } from './swap-file.js';
export { NETWORK_RUN_DIR, readReturnPaths, returnPathFile, type ReturnPath } from './return-paths.js';
